using System.CommandLine;
using System.Runtime.InteropServices;
using GaleLb.Configuration;
using GaleLb.Configuration.Options;
using GaleLb.Kube.Connecting;
using GaleLb.Kube.Mirroring;
using GaleLb.Kube.Model;
using GaleLb.Kube.Reconciling;
using GaleLb.Platform;

namespace GaleLb.Kube.Hosting;

/// <summary>Runs gale-kube, from its command line to its exit code.</summary>
internal static class KubeProgram
{
    private const string Description =
        """
        Serves the Services of type LoadBalancer of one Kubernetes cluster with GaleLB. Run it beside each replica.
        SIGTERM and SIGINT end it; the Services keep their addresses and their traffic.
        Exit codes: 0 success, 1 failure, 2 wrong usage or configuration.
        """;

    private static readonly ProgramInfo Info = ProgramInfo.Of(typeof(KubeProgram));

    public static Task<int> RunAsync(IReadOnlyList<string> arguments, TextWriter output, TextWriter errors, TimeProvider time)
    {
        Option<bool> check = new("--check") { Description = "Like --check-config, and also check the files that the file names" };
        Option<bool> plan = PlanCommand.CreateOption();
        Option<string[]> prepare = ReplicaFile.CreateOption(), follow = ConfigMapFollower.CreateOption();
        return new DaemonCommand<KubeOptions>(Info, Description, ConfigurationFile.LoadKube, check, plan, prepare, follow).RunAsync(
            arguments, output, errors, async (parsed, file, options) =>
            {
                if (parsed.GetValue(prepare) is [var template, var written])
                    return ReplicaFile.Write(template, written, Environment.GetEnvironmentVariable, errors);
                ServerAccess cluster, replica;
                try
                {
                    cluster = options.Kubeconfig is null
                        ? ServiceAccount.Load(Environment.GetEnvironmentVariable)
                        : Kubeconfig.Load(options.Kubeconfig, options.Context);
                    replica = ServerAccess.OfReplica(options);
                }
                catch (InvalidDataException e)
                {
                    await errors.WriteLineAsync(Journal.Mark(Journal.Error, PrintableText.Of($"gale-kube: {e.Message}")));
                    return ProgramCommandLine.BadUsage;
                }

                if (cluster.IsUnverified)
                {
                    await errors.WriteLineAsync(Journal.Mark(
                        Journal.Warning, "warning: with insecure-skip-tls-verify, anybody on the path can pose as the API server"));
                }
                if (parsed.GetValue(check))
                    await output.WriteLineAsync($"{file}: ok");
                else if (parsed.GetValue(plan))
                    return await new PlanCommand(options, output, errors, time).RunAsync(cluster, replica);
                else
                    await ServeAsync(options, cluster, replica, parsed.GetValue(follow), new LineLog(output, time), time);
                return 0;
            });
    }

    private static async Task ServeAsync(
        KubeOptions options, ServerAccess cluster, ServerAccess replica, string[]? follow, LineLog log, TimeProvider time)
    {
        using SystemdNotifier? systemd = SystemdNotifier.FromEnvironment(Environment.GetEnvironmentVariable, Environment.ProcessId);
        using CancellationTokenSource stop = new();
        using PosixSignalRegistration terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Stop);
        using PosixSignalRegistration interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Stop);
        using PosixSignalRegistration hangup = PosixSignalRegistration.Create(PosixSignal.SIGHUP, context =>
        {
            context.Cancel = true;
            log.Write("SIGHUP has no effect: gale-kube reads its file when it starts, and a restart does not affect traffic");
        });
        using HttpClient clusterClient = cluster.CreateClient(), replicaClient = replica.CreateClient();
        KubeApi api = new(clusterClient, time);
        using ClusterMirror mirror = new(api, log, time);
        ServiceWriter writer = new(api, Environment.MachineName, time);
        using NodePortProbe probe = new(time);
        Reconciler reconciler = new(options, mirror, writer, replicaClient, log, time, probe.AnswersAsync);
        ConfigMapFollower? follower = follow is [var template, var file, var space, var name]
            ? new(api, space, name, end => ReplicaFile.TryWrite(template, end, file, Environment.GetEnvironmentVariable), log, time)
            : null;
        Reporter reporter = reconciler.CreateReporter(() => mirror.Problem ?? follower?.Problem);

        string purpose = $"group {options.Group}, API server {cluster.Address.Authority}";
        log.Write($"gale-kube {Info.Version} starting; {purpose}, replica {replica.Address.Authority}");
        // Ready at once: the API server may itself be a service of GaleLB, or be away for long.
        if (systemd?.Ready(purpose) is { } unheard)
            log.Warn(unheard);
        List<Func<CancellationToken, Task>> loops = [mirror.RunAsync, reconciler.RunAsync, reporter.RunAsync, ShowStatusAsync];
        if (follower is not null)
            loops.Add(follower.RunAsync);
        await Loops.RunAsync(stop.Token, [.. loops]);
        log.Write("stopped");

        async Task ShowStatusAsync(CancellationToken cancellation)
        {
            for (bool? shown = null; ;)
            {
                ClusterSnapshot? seen = mirror.Current;
                if (shown != seen is not null)
                    systemd?.Status($"{purpose}: {(seen is null ? "not watching; see the journal" : "watching")}");
                shown = seen is not null;
                await mirror.WaitForChangeAsync(seen, cancellation);
            }
        }

        void Stop(PosixSignalContext context)
        {
            context.Cancel = true;
            if (stop.IsCancellationRequested)
                return;
            systemd?.Stopping();
            stop.Cancel();
        }
    }
}
