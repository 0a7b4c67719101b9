using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using System.Threading.Channels;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Hosting;
using GaleLb.LoadBalancer.Runtime;
using Microsoft.Extensions.Logging;

namespace GaleLb.LoadBalancer.Tests.Hosting;

/// <summary>The real host of a single replica on loopback, with its log on disk, but without packet programs.</summary>
public sealed class LoadBalancerHostTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("galelb-host-").FullName;

    /// <summary>The ports are below those that the kernel gives to other tests.</summary>
    private readonly int[] _ports = [.. Enumerable.Range(20_000 + (Environment.ProcessId % 1000 * 10), 100).Except(OpenPorts()).Take(3)];

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public async Task StartAndStop_SingleReplica_KeepTheOrderOfTheParts()
    {
        using LifetimeLog log = new(_ports);

        await using (LoadBalancerHost host = await StartAsync(log))
        {
            log.Take().Should().Equal(
                "TrafficMeter", "ConnectionLog", "LocalMachine", "HistoryRepair", "InputLagMeter",
                "3 ports",
                "ConfigurationDriftMonitor", "MajorityFileRecorder", "StateVersionKeeper", "MachineSharingMonitor",
                "StateDigester", "DivergenceMonitor", "ClusterTraffic",
                "SourceFollower", "NodeChecker", "LeaderLoop", "ObservationForwarder",
                "ServingMonitor", "WithdrawalLeader", "RemovedSources",
                "UnansweredNodeMonitor", "WriterLease", "WriterFenceLeader",
                "FailedNodeMonitor", "FailedNodeMonitor", "ClosedPortMonitor", "ReplicaStatusMonitor", "NodeChangeLog",
                "LeadershipHandover",
                "FileReloader",
                "FindingBoard", "FindingLeader", "IdleCollector");
            (await host.RunAsync(Task.FromResult("SIGTERM"))).Should().Be(0);
        }

        // The leader's loop stops before the ports, since all nodes seem silent while those close. ServingMonitor uses the data
        // plane, which stops with the next two parts.
        log.Take().Should().Equal(
            "ServingMonitor", "TrafficMeter", "ConnectionLog", "IdleCollector", "LeaderLoop",
            "FileReloader",
            "LeadershipHandover", "NodeChangeLog", "ReplicaStatusMonitor", "ClosedPortMonitor", "FailedNodeMonitor", "FailedNodeMonitor",
            "WriterFenceLeader", "WriterLease",
            "0 ports",
            "WithdrawalLeader", "RemovedSources",
            "UnansweredNodeMonitor",
            "FindingLeader", "FindingBoard",
            "SourceFollower", "NodeChecker", "ObservationForwarder",
            "InputLagMeter", "HistoryRepair", "LocalMachine",
            "ClusterTraffic", "DivergenceMonitor", "StateDigester", "MachineSharingMonitor", "StateVersionKeeper", "MajorityFileRecorder",
            "ConfigurationDriftMonitor");
    }

    [Fact]
    public async Task Start_PortIsTaken_NamesItsKeyAndStartsNothing()
    {
        using LifetimeLog log = new(_ports);
        using TcpListener other = new(IPAddress.Loopback, _ports[0]);
        other.Start();

        await log.Awaiting(StartAsync).Should().ThrowAsync<StartException>().WithMessage("*private_interface.api_port*");

        log.Take().Should().BeEmpty();
    }

    private static IEnumerable<int> OpenPorts() =>
        IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpListeners().Select(listener => listener.Port);

    private async Task<LoadBalancerHost> StartAsync(LifetimeLog log)
    {
        string file = Path.Combine(_directory, "lb.toml");
        await File.WriteAllTextAsync(file, $$"""
            [private_interface]
            net_interface_private = "lo"
            api_port = {{_ports[0]}}
            node_port = {{_ports[1]}}
            load_balancer_port = {{_ports[2]}}
            [public_interface]
            net_interface_public = "lo"
            [data_plane]
            xdp_mode = "off"
            [load_balancer_quorum]
            data_directory = "{{_directory}}/data"
            addresses = [{ ip = "127.0.0.1", port = {{_ports[2]}} }]
            [[services]]
            name = "web"
            port = 80
            """);
        return await LoadBalancerHost.StartAsync(
            file, FileOnDisk.Load(file).Options!, Channel.CreateUnbounded<bool>().Reader, TimeProvider.System, log);
    }

    /// <summary>Lists the parts that start or stop, and between them each change of the number of open ports.</summary>
    private sealed class LifetimeLog(int[] ports) : ILoggerFactory, ILogger
    {
        private List<string> _steps = [];
        private int _open;

        public List<string> Take() => Interlocked.Exchange(ref _steps, []);

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (eventId.Name != PeriodicWork.Lifetime.Name)
                return;
            int open = OpenPorts().Intersect(ports).Count();
            if (open != _open)
                _steps.Add($"{open} ports");
            _open = open;
            _steps.Add(formatter(state, exception).Split(' ')[0]);
        }

        public bool IsEnabled(LogLevel logLevel) => true;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public ILogger CreateLogger(string categoryName) => this;

        public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

        public void Dispose()
        {
        }
    }
}
