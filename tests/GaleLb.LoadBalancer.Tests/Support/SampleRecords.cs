using System.Collections.Concurrent;
using System.Net;
using GaleLb.DataPlane.Connections;
using GaleLb.DataPlane.Layout;
using GaleLb.State.Forwarding;

namespace GaleLb.LoadBalancer.Tests.Support;

/// <summary>Records of connections that a test puts in place of the kernel's.</summary>
internal sealed class SampleRecords : IConnectionRecords
{
    public static readonly ConnectionRecord Closed = new()
    {
        Start = new DateTimeOffset(2030, 1, 2, 3, 4, 5, 67, 800, TimeSpan.Zero),
        Duration = TimeSpan.FromSeconds(1.5),
        Protocol = Protocol.Tcp,
        ClientAddress = Address("203.0.113.9"),
        ClientPort = 51000,
        Service = "web",
        ServiceAddress = Address("192.0.2.1"),
        ServicePort = 443,
        Node = "web-1",
        NodeAddress = Address("10.0.0.11"),
        NodePort = 8443,
        SourceAddress = Address("10.0.0.1"),
        SourcePort = 20000,
        End = ConnectionEnd.ClientClosed,
    };

    private readonly ConcurrentQueue<ConnectionRecord> _waiting = new();

    public LostRecords Lost { get; set; }

    public static GaleAddress Address(string text) => GaleAddress.From(IPAddress.Parse(text));

    /// <summary>Returns records whose durations are their numbers, in milliseconds.</summary>
    public static ConnectionRecord[] Numbered(int first, int count) =>
        [.. Enumerable.Range(first, count).Select(number => Closed with { Duration = TimeSpan.FromMilliseconds(number) })];

    public void Add(int count) => Array.ForEach(Numbered(0, count), _waiting.Enqueue);

    public int Read(Span<ConnectionRecord> records)
    {
        int count = 0;
        while (count < records.Length && _waiting.TryDequeue(out records[count]))
            count++;
        return count;
    }
}
