using System.Net.Sockets;
using System.Text;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Deployments;

/// <summary>A machine with a server and gale-node, which this class starts and stops as systemd does.</summary>
public sealed class NodeMachine(string name, string address, ProtocolType protocol, string directory) : IDisposable
{
    private const string Port = "8080";
    private readonly NetworkNamespace _space = PageMachines.Space(name);
    private Daemon? _server;
    private Daemon? _agent;

    public string Name => name;

    public string Config => Path.Combine(directory, $"{name}.toml");

    /// <summary>The shell command that runs before a restarted server listens. If it fails, the server does not start.</summary>
    public string Preparation { get; set; } = "true";

    /// <summary>Starts the server, and waits until it listens.</summary>
    public async Task StartServerAsync()
    {
        LaunchServer("true");
        await Eventually.HoldsAsync($"{name} listens", async () => (await RunAsync("ss", "-Hlntu", $"sport = {Port}")).Length > 0);
    }

    /// <summary>Starts gale-node, and waits until it reports readiness.</summary>
    public async Task StartAgentAsync()
    {
        // An abstract socket would not reach into the namespace, and a path below the repository may be too long.
        var path = Path.Combine(Path.GetTempPath(), $"gale-notify-{Guid.NewGuid():N}");
        using var systemd = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        systemd.Bind(new UnixDomainSocketEndPoint(path));
        _agent?.Dispose();
        _agent = Start("gale-node", "env", "-C", directory, $"NOTIFY_SOCKET={path}", Repository.Binary("gale-node"), "--config", Config);
        var datagram = new byte[4096];
        var length = await systemd.ReceiveAsync(datagram).WaitAsync(Eventually.Patience);
        Encoding.UTF8.GetString(datagram, 0, length).Should().StartWith("READY=1\n");
    }

    public async Task StopAgentAsync() => (await _agent!.TerminateAsync()).Should().Be(0, "{0}", _agent.Log);

    /// <summary>Ends the server's connections, and returns before the new server listens, as with a unit of Type=simple.</summary>
    public async Task RestartServerAsync()
    {
        await _server!.TerminateAsync();
        LaunchServer(Preparation);
    }

    /// <summary>Stops the server as a graceful one does, after its last connection.</summary>
    public async Task StopServerAsync()
    {
        await Eventually.HoldsAsync($"{name} is idle", async () => (await RunAsync("ss", "-Hnt", $"sport = {Port}")).Length == 0);
        await _server!.TerminateAsync();
    }

    public void KillServer() => _server!.Kill();

    public void KillProcesses() => Daemon.KillTogether(_agent!, _server!);

    /// <summary>Takes the machine away without a last packet.</summary>
    public async Task VanishAsync()
    {
        await RunAsync("ip", "link", "delete", "eth0");
        KillProcesses();
    }

    public Task BlockHeartbeatsAsync() => RunAsync(
        "nft", $"table inet silence {{ chain output {{ type filter hook output priority 0; tcp dport {Topology.NodePort} drop; }}; }}");

    public void Dispose()
    {
        _agent?.Dispose();
        _server?.Dispose();
    }

    private void LaunchServer(string preparation)
    {
        string[] server = protocol == ProtocolType.Udp
            ? [Repository.Script("servers/udp_node.py"), name, Port, address]
            : [Repository.Script("servers/http_node.py"), name, address.Contains(':', StringComparison.Ordinal) ? "::" : "0.0.0.0", Port];
        _server?.Dispose();
        _server = Start("server", "sh", ["-c", $"{preparation} && exec \"$0\" \"$@\"", .. server]);
    }

    private Daemon Start(string unit, string file, params string[] arguments) =>
        Daemon.Start(_space, Path.Combine(directory, $"{name}-{unit}.log"), file, arguments);

    private Task<string> RunAsync(params string[] command) => Command.SucceedAsync("nsenter", [$"--net={_space.Path}", .. command]);
}
