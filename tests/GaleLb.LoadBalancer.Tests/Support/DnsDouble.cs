using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace GaleLb.LoadBalancer.Tests.Support;

/// <summary>What is wrong with the answers of a <see cref="DnsDouble"/>.</summary>
public enum DnsFault
{
    None,
    Error,
    Garbage,

    /// <summary>Answers over UDP are cut, and say so.</summary>
    Cut,

    /// <summary>The same, and there is no answer over TCP.</summary>
    CutWithoutTcp,

    /// <summary>Answers over UDP have at most 40 records, and do not say that they are cut.</summary>
    CutSilently,
    NoTcp,
    Silent,

    /// <summary>Answers have the right id, but another name.</summary>
    OtherQuestion,
    OtherType,
    OtherClass,

    /// <summary>The server has no authority and offers no recursion.</summary>
    Referral,
}

/// <summary>A name server on loopback, over UDP and TCP.</summary>
internal sealed class DnsDouble : IDisposable
{
    private const int A = 1, Alias = 5, Aaaa = 28, Srv = 33, ServerFailure = 2, NameError = 3, Refusal = 5;

    private static int _count;

    private readonly Socket _datagrams = new(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
    private readonly TcpListener _connections;
    private readonly CancellationTokenSource _stop = new();
    private readonly ConcurrentDictionary<string, byte[][]> _records = new(StringComparer.OrdinalIgnoreCase);
    private int _questions;

    public DnsDouble()
    {
        // An address of its own: at 127.0.0.1, another test may use the port for TCP.
        int number = Interlocked.Increment(ref _count);
        _datagrams.Bind(new IPEndPoint(new IPAddress([127, 53, (byte)(number >> 8), (byte)number]), 0));
        _connections = new TcpListener((IPEndPoint)_datagrams.LocalEndPoint!);
        _connections.Start();
        _ = AnswerDatagramsAsync();
        _ = AnswerConnectionsAsync();
    }

    public string Address => _datagrams.LocalEndPoint!.ToString()!;

    public DnsFault Fault { get; set; }

    /// <summary>Questions such as "AAAA db.example".</summary>
    public string[] Refused { get; set; } = [];

    /// <summary>How many questions it has answered.</summary>
    public int Questions => _questions;

    /// <summary>Answers with an alias, and with the IPv4 addresses of any names.</summary>
    public void SetAlias(string name, string canonical, params (string Name, string Address)[] records) =>
        _records[$"{A} {name}"] =
        [
            Record(Alias, Labels(canonical)),
            .. records.Select(r => (byte[])[.. Labels(r.Name), .. Record(A, IPAddress.Parse(r.Address).GetAddressBytes())[2..]]),
        ];

    public void Set(string name, params string[] addresses)
    {
        foreach (int type in (int[])[A, Aaaa])
        {
            AddressFamily family = type == A ? AddressFamily.InterNetwork : AddressFamily.InterNetworkV6;
            _records[$"{type} {name}"] = [.. addresses.Select(IPAddress.Parse).Where(a => a.AddressFamily == family)
                .Select(a => Record(type, a.GetAddressBytes()))];
        }
    }

    public void SetServices(string name, params (int Priority, int Weight, int Port, string Target)[] services) =>
        _records[$"{Srv} {name}"] = [.. services.Select(
            s => Record(Srv, [.. Number(s.Priority), .. Number(s.Weight), .. Number(s.Port), .. Labels(s.Target)]))];

    public void Dispose()
    {
        _stop.Cancel();
        _datagrams.Dispose();
        _connections.Dispose();
        _stop.Dispose();
    }

    private async Task AnswerDatagramsAsync()
    {
        byte[] buffer = new byte[512];
        while (!_stop.IsCancellationRequested)
        {
            SocketReceiveFromResult query = await _datagrams.ReceiveFromAsync(buffer, new IPEndPoint(IPAddress.Any, 0), _stop.Token);
            if (Fault != DnsFault.Silent)
                await _datagrams.SendToAsync(Answer(buffer.AsSpan(0, query.ReceivedBytes), isUdp: true), query.RemoteEndPoint, _stop.Token);
        }
    }

    private async Task AnswerConnectionsAsync()
    {
        while (!_stop.IsCancellationRequested)
            _ = AnswerAsync(await _connections.AcceptSocketAsync(_stop.Token));
    }

    private async Task AnswerAsync(Socket accepted)
    {
        using NetworkStream connection = new(accepted, ownsSocket: true);
        byte[] length = new byte[2];
        while (Fault is not (DnsFault.CutWithoutTcp or DnsFault.NoTcp)
            && await connection.ReadAtLeastAsync(length, 2, throwOnEndOfStream: false, _stop.Token) == 2)
        {
            byte[] query = new byte[BinaryPrimitives.ReadUInt16BigEndian(length)];
            await connection.ReadExactlyAsync(query, _stop.Token);
            byte[] answer = Answer(query, isUdp: false);
            await connection.WriteAsync((byte[])[.. Number(answer.Length), .. answer], _stop.Token);
        }
    }

    /// <summary>Repeats the question. Each record names it by a pointer.</summary>
    private byte[] Answer(ReadOnlySpan<byte> query, bool isUdp)
    {
        Interlocked.Increment(ref _questions);
        if (Fault == DnsFault.Garbage)
            return [.. query[..2], .. Enumerable.Repeat((byte)0x81, 600)];
        List<string> labels = [];
        int at = 12;
        for (; query[at] != 0; at += query[at] + 1)
            labels.Add(Encoding.ASCII.GetString(query.Slice(at + 1, query[at])));
        int type = BinaryPrimitives.ReadUInt16BigEndian(query[(at + 1)..]);
        string name = string.Join('.', labels);
        bool isKnown = _records.TryGetValue($"{type} {name}", out byte[][]? records);
        bool cut = isUdp && Fault is DnsFault.Cut or DnsFault.CutWithoutTcp;
        int code = Fault == DnsFault.Error ? ServerFailure
            : Refused.Contains($"{type switch { A => "A", Aaaa => "AAAA", _ => "SRV" }} {name}") ? Refusal
            : isKnown ? 0 : NameError;
        records = code != 0 || cut || Fault == DnsFault.Referral ? [] : records!;
        records = isUdp && Fault == DnsFault.CutSilently ? [.. records.Take(40)] : records;
        const int response = 0x8100, recursive = 0x80, truncated = 0x0200;
        int flags = response | (Fault == DnsFault.Referral ? 0 : recursive) | (cut ? truncated : 0) | code;
        return
        [
            .. query[..2], .. Number(flags), .. Number(1), .. Number(records.Length), 0, 0, 0, 0,
            .. Labels(Fault == DnsFault.OtherQuestion ? "other.example" : name),
            .. Number(Fault == DnsFault.OtherType ? Alias : type), .. Number(Fault == DnsFault.OtherClass ? 3 : 1),
            .. records.SelectMany(record => record),
        ];
    }

    /// <summary>A record that is valid for 30 s.</summary>
    private static byte[] Record(int type, byte[] data) =>
        [0xc0, 12, .. Number(type), .. Number(1), 0, 0, 0, 30, .. Number(data.Length), .. data];

    private static byte[] Number(int value) => [(byte)(value >> 8), (byte)value];

    private static byte[] Labels(string name) =>
        [.. name.Split('.').SelectMany(label => (byte[])[(byte)label.Length, .. Encoding.ASCII.GetBytes(label)]), 0];
}
