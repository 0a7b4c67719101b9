using System.Collections.Immutable;
using System.ComponentModel;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace GaleLb.Harness;

/// <summary>A network namespace, identified by its name as in `ip netns`.</summary>
public sealed partial record NetworkNamespace(string Name)
{
    private const int CloneNewNet = 0x40000000;
    private const short EveryEthertype = 3;
    private const int Tcp = 6;
    private const int Repair = 19;
    private const int RepairQueue = 20;
    private const int QueueSequence = 21;
    private const int SendQueue = 2;

    public string Path => $"/run/netns/{Name}";

    /// <summary>
    /// Connects to an address from within the namespace. A socket stays in the namespace in which it was created.
    /// </summary>
    /// <param name="to">An IPv4 or IPv6 address.</param>
    /// <param name="firstSequence">The sequence number of the SYN; null to let the kernel choose it.</param>
    /// <param name="from">The local address and port; null to let the kernel choose them.</param>
    public async Task<Socket> ConnectAsync(
        IPEndPoint to, CancellationToken cancellation, int? firstSequence = null, IPEndPoint? from = null)
    {
        var socket = Within(() => new Socket(to.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true });
        try
        {
            if (firstSequence is { } first)
            {
                foreach (var (option, value) in new[] { (Repair, 1), (RepairQueue, SendQueue), (QueueSequence, first), (Repair, 0) })
                {
                    socket.SetRawSocketOption(Tcp, option, BitConverter.GetBytes(value));
                }
            }

            if (from is not null)
            {
                socket.Bind(from);
            }

            await socket.ConnectAsync(to, cancellation);
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Opens UDP sockets for an address, each with its own port.</summary>
    public ImmutableArray<Socket> OpenDatagrams(IPEndPoint to, int count) => Within(() => Enumerable.Range(0, count).Select(_ =>
    {
        var socket = new Socket(to.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
        socket.Connect(to);
        return socket;
    }).ToImmutableArray());

    /// <summary>Opens a socket that receives every frame that an interface of the namespace receives or sends.</summary>
    public Socket OpenCapture() => Within(() =>
        new Socket(AddressFamily.Packet, SocketType.Raw, (ProtocolType)IPAddress.HostToNetworkOrder(EveryEthertype)));

    /// <summary>Creates an HTTP client whose connections begin in the namespace.</summary>
    /// <param name="timeout">The timeout of each request.</param>
    /// <param name="tls">For https: the client certificate and the trusted authorities.</param>
    public HttpClient CreateHttpClient(TimeSpan timeout, SslClientAuthenticationOptions? tls = null) =>
        new(CreateHttpHandler(tls)) { Timeout = timeout };

    public SocketsHttpHandler CreateHttpHandler(SslClientAuthenticationOptions? tls = null) => new()
    {
        UseProxy = false,
        SslOptions = tls ?? new(),
        ConnectCallback = async (context, cancellation) =>
        {
            var to = new IPEndPoint(IPAddress.Parse(context.DnsEndPoint.Host), context.DnsEndPoint.Port);
            return new NetworkStream(await ConnectAsync(to, cancellation), ownsSocket: true);
        },
    };

    /// <summary>Returns the number by which the kernel knows the namespace.</summary>
    public string ReadInode() => Within(() => string.Concat(new FileInfo("/proc/thread-self/ns/net").LinkTarget!.Where(char.IsDigit)));

    /// <summary>Listens on an address of the namespace, so that no other process can use it.</summary>
    public Socket Listen(IPEndPoint at)
    {
        var socket = Bind(at, ProtocolType.Tcp);
        socket.Listen();
        return socket;
    }

    /// <summary>Opens a socket with an address and port of the namespace.</summary>
    public Socket Bind(IPEndPoint at, ProtocolType protocol) => Within(() =>
    {
        var socket = new Socket(at.AddressFamily, protocol == ProtocolType.Udp ? SocketType.Dgram : SocketType.Stream, protocol);
        socket.Bind(at);
        return socket;
    });

    /// <summary>Returns a setting below /proc/sys/net by its sysctl name.</summary>
    public async Task<string> ReadSettingAsync(string name) => (await SysctlAsync("-n", name)).Trim();

    public Task SetAsync(string name, string value) => SysctlAsync("-qw", $"{name}={value}");

    private async Task<string> SysctlAsync(params IEnumerable<string> arguments)
    {
        var result = await Command.InAsync(this, "sysctl", arguments);
        return result.ExitCode == 0
            ? result.Output
            : throw new InvalidOperationException($"sysctl {string.Join(' ', arguments)}: {result}");
    }

    /// <summary>
    /// Runs an action while this thread is in the namespace. A thread for each would delay tests with hundreds of connections per second.
    /// </summary>
    private T Within<T>(Func<T> action)
    {
        using var home = File.OpenHandle("/proc/thread-self/ns/net");
        using var there = File.OpenHandle(Path);
        Enter(there, Path);
        try
        {
            return action();
        }
        finally
        {
            Enter(home, "the former namespace of this thread");
        }
    }

    private static void Enter(SafeFileHandle place, string name)
    {
        if (SetNamespace((int)place.DangerousGetHandle(), CloneNewNet) != 0)
        {
            throw new Win32Exception(Marshal.GetLastPInvokeError(), $"Cannot enter {name}");
        }
    }

    [LibraryImport("libc", EntryPoint = "setns", SetLastError = true)]
    private static partial int SetNamespace(int descriptor, int kind);
}
