using System.Net;
using GaleLb.DataPlane;
using GaleLb.Decisions.Serving;
using GaleLb.LoadBalancer.Addresses;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.Floating;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Peers;
using GaleLb.State;
using GaleLb.State.Addresses;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using GaleLb.State.Services;
using GaleLb.State.Settings;
using Microsoft.Extensions.Logging.Abstractions;

namespace GaleLb.LoadBalancer.Tests.Support;

/// <summary>The only replica of a cluster, with one service, whose address it takes. A test controls the clock.</summary>
internal sealed class HolderSide : IAsyncDisposable
{
    public static readonly IPAddress Vip = IPAddress.Parse("192.0.2.1");

    private readonly LatestFitness _fitness = new();
    private readonly PeerNetwork _network;

    /// <param name="sources">The NAT source addresses in its configuration.</param>
    public HolderSide(params IPAddress[] sources)
        : this(onlySources: false, sources)
    {
    }

    public HolderSide(bool onlySources, params IPAddress[] sources)
    {
        Store = new StateStore(new LogClock(Time));
        Replica = new SoleReplica(Store);
        DataPlane = new MemoryDataPlane(new DataPlaneOptions { MemberId = "m", PublicInterface = "pub", PrivateInterface = "priv" }, Time);
        ReplicaIdentity identity = new(IPEndPoint.Parse(SoleReplica.Address), [SoleReplica.Address], "10.98.2.1:5555", "1.0");
        _network = new PeerNetwork(identity, new PeerDirectory(), tls: null, Time, NullLogger<PeerNetwork>.Instance);
        CommandProposer proposer = new(Replica, _network, Store, Time);
        IsReady = true;
        Leader = new(Replica, Store, proposer, _fitness, Time, NullLogger<AddressLeader>.Instance);
        Floating = new(identity.Endpoint.Address, Store, () => DataPlane.LeaseClock, HolderLog);
        Holder = new AddressHolder(
            Replica, Store, Leader, new LeaseHeartbeats(Leader, () => DataPlane.LeaseClock), _network, DataPlane, _fitness,
            new ScriptedFlusher(), FailoverTime.Default, Time, HolderLog)
        {
            OnlySources = onlySources,
            Floating = Floating,
            Sources = new SourceAddresses(SoleReplica.Id, [.. sources], IsMember, proposer, Time, Log),
            IsWitness = false,
            MachineToken = 0,
        };
        ServiceDefinition service = new("vip", [Vip], 80, Protocol.Tcp, ForwardingMode.L4, HashPolicy.FiveTuple, 80);
        Replica.Apply(new Bootstrap(new ClusterId(7), 42, new ClusterSettings(new NodeHealthSettings(), [service])));
        Replica.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
    }

    public ManualTime Time { get; } = new();

    public StateStore Store { get; }

    public SoleReplica Replica { get; }

    public MemoryDataPlane DataPlane { get; }

    public AddressLeader Leader { get; }

    public FloatingHolder Floating { get; }

    public AddressHolder Holder { get; }

    public ToldLogger<SourceAddresses> Log { get; } = new();

    public ToldLogger<AddressHolder> HolderLog { get; } = new();

    public bool IsReady
    {
        get => _fitness.Decision.Unready is null;
        set => _fitness.Publish(value ? new ServingDecision() : ServingDecision.Starting);
    }

    /// <summary>Replicas that have left the cluster.</summary>
    public HashSet<MemberId> Gone { get; } = [];

    /// <summary>Renews the leases every 50 ms.</summary>
    public async Task RenewForAsync(TimeSpan time, Action? check = null)
    {
        for (TimeSpan passed = TimeSpan.Zero; passed < time; passed += TimeSpan.FromMilliseconds(50))
        {
            await Holder.RenewAsync(CancellationToken.None);
            check?.Invoke();
            Time.Advance(TimeSpan.FromMilliseconds(50));
        }
    }

    public async ValueTask DisposeAsync()
    {
        await Holder.DisposeAsync();
        await _network.DisposeAsync();
    }

    private bool IsMember(MemberId replica) => !Gone.Contains(replica);
}
