using System.Threading.Channels;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Floating;
using GaleLb.LoadBalancer.Rest.Guards;
using GaleLb.Platform;

namespace GaleLb.LoadBalancer.Hosting;

/// <summary>Brings changes of the configuration file into effect: reloads and, with auto_join, the list of replicas.</summary>
internal sealed class ReloadModule : IAsyncDisposable
{
    private readonly FileReloader _reloader;
    private readonly ReloadRequests _requests;
    private readonly ReloadRequests _checkedRequests;
    private readonly AutoJoin? _autoJoin;

    /// <param name="floating">Null if this replica takes no floating addresses.</param>
    public ReloadModule(ReplicaContext context, SecurityModule security, ClusterModule cluster, RestModule rest, FloatingHolder? floating)
    {
        ReloadGuard guard = new(rest.Obstacles, context.PlaneOptions, context.DataPlane);
        _reloader = new FileReloader(
            context.OnDisk, context.File, context.Store, context.Replica, cluster.Proposer, cluster.Files, rest.Pending, guard, security,
            context.Facts.CatchUp, context.Time, context.Log<FileReloader>());
        if (floating is not null)
            _reloader.Reloaded += floating.ReloadPrograms;

        ILogger log = context.Logging.CreateLogger("gale-lb");
        _requests = new ReloadRequests(context.OnDisk.Path, _reloader.ReloadAsync, PeerUser.Of, log);
        _checkedRequests = new ReloadRequests(context.OnDisk.Path, _reloader.ReloadIfChecksPassAsync, PeerUser.Of, log);
        if (context.File.Started.Quorum.AutoJoin)
        {
            InvitedReplicas? invited =
                context.Identity.IsMachineOnly ? new(context.Store, cluster.Proposer, context.Log<InvitedReplicas>()) : null;
            _autoJoin = new AutoJoin(
                context.Replica, context.Network, cluster.Members, context.OnDisk, invited, security.Tls, context.Time,
                context.Log<AutoJoin>());
        }

        Removed = _autoJoin?.Removed ?? new TaskCompletionSource().Task;
        context.Facts.Sources.AddWarnings(() => _reloader.Findings);
    }

    /// <summary>Completes when the cluster has removed this replica. Without auto_join, it never does.</summary>
    public Task Removed { get; }

    /// <param name="hangups">Has an item when SIGHUP has arrived.</param>
    public void Start(ChannelReader<bool> hangups)
    {
        _reloader.Start();
        _requests.Start(hangups);
        _checkedRequests.StartRequiringChecks();
        _autoJoin?.Start();
    }

    public async ValueTask DisposeAsync()
    {
        if (_autoJoin is not null)
            await _autoJoin.DisposeAsync();
        await _checkedRequests.DisposeAsync();
        await _requests.DisposeAsync();
        await _reloader.DisposeAsync();
    }
}
