using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.LoadBalancer.Access;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Peers;
using GaleLb.State;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using GaleLb.State.Settings;
using Microsoft.Extensions.Logging.Abstractions;

namespace GaleLb.LoadBalancer.Tests.Support;

/// <summary>The file of one member, and the process that reloads it. Several of these can share the state of a cluster.</summary>
internal sealed class ReplicaFile(StateStore store, Membership members, MemberId id) : IAsyncDisposable
{
    private readonly ManualTime _time = new();
    private readonly Stack<IAsyncDisposable> _parts = [];
    private DateTime _written = DateTime.UnixEpoch;
    private string _services = "";
    private FileReloader _reloader = null!;

    public string Path { get; } = System.IO.Path.GetTempFileName();

    public SoleReplica Replica { get; } = new(store) { Self = id, Membership = members };

    public bool Enforces { get; set; }

    public IReadOnlyList<Finding> Findings => _reloader.Findings;

    public static ClusterSettings SettingsOf(string services) => SampleOptions.Of(services: services).ToClusterSettings();

    public void Write(string services)
    {
        File.WriteAllText(Path, SampleOptions.Text(enforce: Enforces, services: _services = services));
        File.SetLastWriteTimeUtc(Path, _written = _written.AddSeconds(1));
    }

    /// <summary>Runs one round of the watcher.</summary>
    public async Task WatchAsync() => await _reloader.RunOnceAsync(CancellationToken.None);

    public Task<ReloadResult> ReloadAsync() => _reloader.ReloadAsync(CancellationToken.None);

    public Task<ReloadResult> ReloadIfChecksPassAsync() => _reloader.ReloadIfChecksPassAsync(CancellationToken.None);

    /// <summary>Starts a process with the present file, and runs its first round.</summary>
    public async Task RestartAsync()
    {
        await StopAsync();
        ReplicaIdentity identity = new(IPEndPoint.Parse(SoleReplica.Address), [SoleReplica.Address], "10.98.2.1:5555", "1.0");
        PeerNetwork network = new(identity, new PeerDirectory(), tls: null, _time, NullLogger<PeerNetwork>.Instance);
        TableView view = new(ForwardingTableBuilder.Derive(ClusterState.Empty), InKernel: false, Error: null);
        LoadBalancerOptions options = SampleOptions.Of(enforce: Enforces, services: _services);
        FileSettings running = new(options);
        PeerHandshake handshake = new(identity, running, Replica, store, Given.View(() => view), Given.Heard(() => []));
        MemberDigests digests = new(Replica, store, running, network.Directory, handshake);
        CommandProposer proposer = new(Replica, network, store, _time);
        PendingChanges pending = new(store, Replica, proposer, digests, _ => null, _time) { UsualTimeout = TimeSpan.Zero };
        Machine machine = new(options.Security);
        _reloader = new FileReloader(
            new FileOnDisk(Path, options), running, store, Replica, proposer, digests, pending, machine, machine, Given.CaughtUp(), _time,
            NullLogger<FileReloader>.Instance);
        _parts.Push(network);
        _parts.Push(_reloader);
        await WatchAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        File.Delete(Path);
    }

    private async Task StopAsync()
    {
        while (_parts.TryPop(out IAsyncDisposable? part))
            await part.DisposeAsync();
    }

    private sealed class Machine(LoadBalancerSecurityOptions started) : IReloadGuard, IRunningSecurity
    {
        public string? FindObstacle(ClusterSettings edited) => null;

        public string? FindConflict(ClusterSettings whole) => null;

        public IEnumerable<IPAddress> ReadOwnAddresses() => [];

        public IEnumerable<Finding> CompareKeys() => [];

        public LoadBalancerSecurityOptions NoteFile(LoadBalancerSecurityOptions onDisk) => started;
    }
}
