using System.Collections.Immutable;
using System.Net;
using System.Runtime.CompilerServices;
using GaleLb.Consensus;
using GaleLb.DataPlane;
using GaleLb.DataPlane.Probes;
using GaleLb.Decisions.Leases;
using GaleLb.Decisions.Serving;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.Floating;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.LoadBalancer.Paths;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.Rpc.V1;
using GaleLb.State.Addresses;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Addresses;

/// <summary>Collects the facts for <see cref="ServingState"/>, and publishes what that decides. It decides nothing itself.</summary>
internal sealed class ServingMonitor(
    ServingSetup setup, IStatusSource replica, IStateSource store, ITableSource tables, PeerNetwork network, IServiceAddresses dataPlane,
    LatestFitness latest, TimeProvider time, ILogger<ServingMonitor> log)
    : PeriodicWork(Interval, time, log, Work.Leases)
{
    public static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    private readonly ConditionalWeakTable<Introduction, ReplicaFitness> _read = [];
    private readonly long _startedAt = time.GetTimestamp();
    private ServingState _state = new(setup);
    private volatile bool _isStopping;

    /// <summary>Null if this replica watches no paths.</summary>
    public required IPathReach? Paths { get; init; }

    /// <summary>Null if the data plane is off.</summary>
    public required IPublicObserver? Public { get; init; }

    /// <summary>Null if this replica takes no floating addresses.</summary>
    public required FloatingHolder? Floating { get; init; }

    public required Func<LocalFacts> ReadLocal { get; init; }

    /// <summary>Lets the other replicas know that this one is about to stop.</summary>
    public void NoteStop() => _isStopping = true;

    protected override ValueTask RoundAsync(CancellationToken stop)
    {
        _state = _state.Next(Observe());
        latest.Publish(_state.View);
        latest.Publish(_state.Decision);
        network.OwnRank = _state.Decision.Rank;
        return ValueTask.CompletedTask;
    }

    private ServingFacts Observe()
    {
        ReplicaStatus status = replica.Status;
        PublicNetworks? networks = dataPlane.ReadPublicNetworks(_state.View.Networks.AreSeveral);
        return new ServingFacts(Time.GetElapsedTime(_startedAt), store.State, status.Membership)
        {
            HasLeader = status.LeaderContact,
            RulesOutAnotherQuorum = network.RulesOutAnotherQuorum(status),
            IsStopping = _isStopping,
            HasDiskFailed = status.DiskFailure is not null,
            TableIndex = tables.View.KernelIndex,
            Local = ReadLocal(),
            Paths = Paths is null ? new PathFacts() : ReadPaths(Paths),
            Others = PeerReports.Read(network).ToImmutableSortedDictionary(report => new MemberId(report.MemberId), Decode),
            Calls = [.. PeerReports.FindCalled(network)],
            OwnNetworks = networks,
            Networks = CollectNetworks(status, networks),
            Floating = Floating?.Offers ?? FloatingOffer.None,
        };
    }

    private ReplicaFitness Decode(Introduction report) => _read.GetValue(report, FitnessCodec.Read);

    private PathFacts ReadPaths(IPathReach paths) => new()
    {
        Services = paths.ReadReach(),
        Addresses = paths.Access ?? ReplicaFitness.Unknown.Addresses,
        HearsNoNode = paths.HearsNoNode,
        Unprobed = [.. paths.Unprobed],
        FindUnrouted = FindUnrouted,
        HasGateway = HasGateway,
    };

    private IPAddress? FindUnrouted(IPAddress address)
    {
        IPAddress client = IPublicObserver.Elsewhere(address.AddressFamily);
        return Public?.HasRoute(address, client) == false ? client : null;
    }

    private bool HasGateway(IPAddress address) =>
        (Public?.ReadNeighbours() ?? []).SelectMany(link => link.Gateways).Any(gateway => gateway.AddressFamily == address.AddressFamily);

    private ClusterNetworks CollectNetworks(ReplicaStatus status, PublicNetworks? own)
    {
        ImmutableDictionary<MemberId, PublicNetworks> all = ImmutableDictionary<MemberId, PublicNetworks>.Empty;
        foreach (Member member in status.Membership.Members)
        {
            if ((member.Id == status.Self ? own : LastOf(member.Id)) is { } networks)
                all = all.Add(member.Id, networks);
        }

        return all.IsEmpty ? ClusterNetworks.None : ClusterNetworks.None.With(all);

        PublicNetworks? LastOf(MemberId member) => network.Directory.Find(member)?.Introduction is { } last ? Decode(last).Networks : null;
    }
}
