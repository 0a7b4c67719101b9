using System.Runtime.InteropServices;
using System.Security.Cryptography;
using GaleLb.Configuration;
using GaleLb.Configuration.Options;
using GaleLb.Node.Forwarding;
using GaleLb.Node.Heartbeats;
using GaleLb.Node.Keeping;
using GaleLb.Platform;
using GaleLb.Rpc.Security;

namespace GaleLb.Node.Hosting;

/// <summary>Runs gale-node, from its command line to its exit code.</summary>
internal static class NodeProgram
{
    private const string Description =
        """
        Sends heartbeats of this node to one of the gale-lb replicas in the file, and to the next one if it fails.
        SIGTERM and SIGINT tell the replica that the node is leaving. SIGUSR2 ends gale-node without that, for a restart.
        Exit codes: 0 success, 1 failure, 2 wrong usage or configuration.
        """;

    private static readonly ProgramInfo Info = ProgramInfo.Of(typeof(NodeProgram));

    private const int Failed = 1;

    public static Task<int> RunAsync(IReadOnlyList<string> arguments, TextWriter output, TextWriter errors, TimeProvider time) =>
        arguments is [KeeperProcess.Argument, ..]
            ? KeeperProcess.RunAsync(arguments, output, errors, time)
            : new DaemonCommand<NodeOptions>(Info, Description, ConfigurationFile.LoadNode) { CompareWithMachine = FindFaultsOfPrograms }
                .RunAsync(arguments, output, errors, (_, _, options) => ServeAsync(options, output, errors, time));

    private static IEnumerable<string> FindFaultsOfPrograms(NodeOptions options)
    {
        if (options.HealthCheck.Exec is [var check, ..] && ProgramFormat.FindFault(check) is { } ofCheck)
            yield return $"health_check.exec: {ofCheck}";
        if (options.Load.Exec is [var load, ..] && ProgramFormat.FindFault(load) is { } ofLoad)
            yield return $"load.exec: {ofLoad}";
    }

    private static async Task<int> ServeAsync(NodeOptions options, TextWriter output, TextWriter errors, TimeProvider time)
    {
        string name = options.Node.Name ?? Environment.MachineName;
        if (!NodeIdentity.IsName(name))
        {
            await errors.WriteLineAsync(Journal.Mark(
                Journal.Error,
                $"gale-node: the host name '{name}' is not a valid node name; set node.name to 1 to 253 characters of [a-zA-Z0-9._-]"));
            return Failed;
        }
        ReplicaCredentials credentials;
        try
        {
            credentials = ReplicaCredentials.Load(options.Security, time);
        }
        catch (InvalidDataException e)
        {
            await errors.WriteLineAsync(Journal.Mark(Journal.Error, $"gale-node: {AccessAdvice.MessageOf(e)}"));
            return Failed;
        }

        NodeLog log = new(output, time);
        await using CertificateWatch? certificates = credentials.Watch(time, log);
        certificates?.Start();
        await using ITimer? tokenWatch = credentials.WatchToken(time, log);
        using SystemdNotifier? systemd = SystemdNotifier.FromEnvironment(Environment.GetEnvironmentVariable, Environment.ProcessId);
        using CancellationTokenSource stop = new();
        using PosixSignalRegistration terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Stop);
        using PosixSignalRegistration interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Stop);
        using PosixSignalRegistration hangup = PosixSignalRegistration.Create(PosixSignal.SIGHUP, context =>
        {
            context.Cancel = true;
            log.Write("SIGHUP has no effect: gale-node reads its file when it starts, and systemctl restart keeps the node in service");
        });
        NodeIdentity identity = new(name, BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong))), options.Node);
        log.Write($"node {name} starting; replicas: {string.Join(", ", options.LoadBalancers)}");
        LinuxHostNetwork network = new(time);
        using NodeServiceAddresses addresses = new(options, network, log, time);
        using TunnelDecapsulation tunnel = new(options.Forwarding, network, new KernelTunnelHost(), log);
        KeeperProcess keeper = new(name);
        HostSetup host = new(options, addresses, tunnel, log) { TakeOver = () => KeeperSocket.TakeOver(name, log) };
        await using ITimer? following = host.FollowInterfaces(time);
        PortFallback replicas = new(options.LoadBalancers, log.Warn);
        NodeAgent agent = new(options, identity, replicas, credentials, host, Random.Shared, time, log);
        string status = $"node {name}; replicas: {string.Join(", ", options.LoadBalancers)}";
        Task readiness = systemd is null
            ? Task.CompletedTask
            : new SystemdReadiness(systemd, time, log).ReportAsync(agent.NodeStart.Admitted, status, stop.Token);
        using SystemdWatchdog? watch = systemd is null ? null : new SystemdWatchdog(systemd, agent.Progress, time, log);
        watch?.Start();
        bool isNoted = await agent.RunAsync(stop.Token);
        await readiness;
        host.HandOver(OpenConnections.ExistAt, keeper.Start);
        log.Write(
            isNoted
                ? "stopped: the replicas have confirmed that this node leaves"
                : "stopped; no replica has confirmed that it sends no more packets to this node");
        return 0;

        void Stop(PosixSignalContext context)
        {
            // Ignore further signals. Leaving has a time limit, and some senders signal both the process and its group.
            context.Cancel = true;
            if (stop.IsCancellationRequested)
                return;
            log.Write("leaving");
            systemd?.Stopping();
            stop.Cancel();
        }
    }
}
