using System.Collections.Immutable;
using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.Consensus;
using GaleLb.Decisions.Serving;
using GaleLb.LoadBalancer.Addresses;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Findings;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.LoadBalancer.Paths;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Addresses;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using Microsoft.Extensions.Logging;

namespace GaleLb.Simulation.Tests.Serving;

/// <summary>
/// Connects the production parts of one replica that decide about serving, probes, routes, handovers and findings, as the modules of
/// gale-lb do. They run on the models of Raft, the kernel and the network.
/// </summary>
internal sealed class ModelBalancer : ILeadership, IStateSource, ITableSource
{
    private static readonly TimeSpan TransferTime = TimeSpan.FromMilliseconds(600);

    private readonly Site _site;
    private readonly LatestFitness _fitness = new();
    private readonly LatestFindings _findings;
    private readonly FindingBoard _board;
    private readonly PathWatcher? _paths;
    private readonly BgpSessionMonitor? _sessions;
    private readonly AddressAnnouncer? _announcer;
    private readonly PeriodicWork?[] _parts;

    public ModelBalancer(Site site, Machine machine)
    {
        (_site, Machine, Sources) = (site, machine, site.Layout.SourcesOf(machine.Number));
        Plane = new ModelPlane(site, machine);
        Peers = new ModelPeers(site, this);
        _findings = new LatestFindings(site.Time);
        LatestPaths verdicts = new();
        ModelPaths observer = new(site, this);
        _paths = IsWitness ? null : WatchPaths(observer, verdicts);
        if (Layout.IsRouted && !IsWitness)
        {
            _sessions = new BgpSessionMonitor(Plane, site.Time, Log<BgpSessionMonitor>());
            _announcer = new AddressAnnouncer(Plane, _fitness, Peers, TimeSpan.Zero, site.Time, Log<AddressAnnouncer>());
        }

        _board = new FindingBoard(
            Address, !IsWitness, this, this, Peers.Network, FindingSources(), verdicts,
            () => UnservedAddresses.ServedHere(Plane, Fitness), _findings, site.Time, Log<FindingBoard>());
        LeadershipHandover handover = new(this, this, _fitness, site.Time, Log<LeadershipHandover>());
        _parts = [Monitor(observer), _paths, _sessions, _announcer, _board, handover];
    }

    public Machine Machine { get; }

    public int Number => Machine.Number;

    public string Address => $"10.0.0.{Number}:9090";

    public Layout Layout => _site.Layout;

    public ImmutableArray<IPAddress> Sources { get; }

    public ModelPlane Plane { get; }

    public ModelPeers Peers { get; }

    public FitnessView Fitness => _fitness.View;

    /// <summary>What galectl health shows here.</summary>
    public FindingsView Health => _findings.View;

    /// <summary>As in AddressHolder, the log must have its source addresses first.</summary>
    public bool TakesLeases => IsReady && OwnSources.Count() == Sources.Length;

    public ClusterState State => Raft.State;

    public TableView View => _site.TableOf(State);

    public bool IsLeading => Raft.Leads;

    public ReplicaStatus Status => new(
        Machine.Id, IsLeading ? RaftRole.Leader : RaftRole.Follower, Raft.Leadership.Term, Raft.Leadership.Leader, default, default,
        default, State.AppliedIndex, default, Raft.Members, IsLeading ? [.. _site.Replicas.Select(ProgressOf)] : [], Raft.HasLeader,
        DirectoryEmpty: false, new BootstrapStatus(false, ""));

    private ModelReplica Raft => Machine.Replica!;

    private bool IsWitness => Layout.IsWitness(Number);

    private bool IsReady => _fitness.Decision is { Unready: null, ReleasesAddresses: false };

    private IEnumerable<AddressAssignment> OwnSources => State.Addresses.Values.Where(assigned => assigned.Home == Machine.Id);

    public void Start()
    {
        Peers.Start();
        _site.World.Every(ServingMonitor.Interval, AskForSources);
        foreach (PeriodicWork part in _parts.OfType<PeriodicWork>())
        {
            Task round = Task.CompletedTask;
            _site.World.Every(TimeSpan.FromMilliseconds(part.IntervalMs), () =>
            {
                if (round.Exception is { } error)
                    throw error;
                if (round.IsCompleted)
                    round = part.RunOnceAsync(CancellationToken.None).AsTask();
            });
        }
    }

    public async Task<bool> TransferLeadershipAsync(MemberId to, CancellationToken cancellation)
    {
        Raft.TransferTo(to);
        await Task.Delay(TransferTime, _site.Time, cancellation);
        return Raft is { Leads: false, HasLeader: true };
    }

    public Introduction Introduce()
    {
        Fitness fitness = FitnessCodec.Write(Fitness.Own);
        fitness.Findings = _board.Report;
        return new Introduction
        {
            MemberId = Machine.Id.Value,
            Address = Address,
            Witness = IsWitness,
            TakesFlows = !Sources.IsEmpty,
            KernelIndex = View.KernelIndex.Value,
            Fitness = fitness,
        };
    }

    public ILogger<T> Log<T>() => new TraceLogger<T>(_site.World, Machine);

    private MemberProgress ProgressOf(ModelBalancer member)
    {
        Handicaps handicaps = Peers.Network.HandicapsOf(member.Machine.Id);
        if (member.IsWitness)
            handicaps |= Handicaps.Witness;
        if (member.Peers.HasFailingCalls(Raft.Members))
            handicaps |= Handicaps.FailingCalls;
        return new(member.Machine.Id, default, default, Raft.Hears(member.Machine.Id), Snapshotting: false) { Handicaps = handicaps };
    }

    /// <summary>Does what SourceAddresses does in gale-lb.</summary>
    private void AskForSources()
    {
        if (!IsReady || Sources.IsEmpty)
            return;
        if (!TakesLeases)
            Raft.Submit(new SetSourceAddresses(Machine.Id, Sources));
        else if (OwnSources.FirstOrDefault(source => source.Holder != Machine.Id && source.Next != Machine.Id) is { } taken)
            Raft.Submit(new MoveAddress(taken.Address, Machine.Id));
    }

    private PathWatcher WatchPaths(ModelPaths observer, LatestPaths verdicts) =>
        new(this, this, observer, hasSourceNat: true, () => [], _fitness, verdicts, _site.Time, Log<PathWatcher>())
        {
            Compares = true,
            PublicSide = new PublicSide(observer, Layout.IsRouted ? AddressFailover.Bgp : AddressFailover.Arp, Machine.Id),
            OtherVerdicts = () => Health.Reports.Where(report => report.Replica != Address).SelectMany(report => report.Verdicts),
            HeldAddresses = () => Plane.HeldAddresses,
        };

    private ServingMonitor Monitor(ModelPaths observer)
    {
        ServingSetup setup = new(Machine.Id, Layout.IsRouted ? AddressMode.Routed : AddressMode.Leased)
        {
            IsWitness = IsWitness,
            HasSources = !Sources.IsEmpty,
            AnnouncesSources = Layout.Sources == SourceKind.Racks,
        };
        return new ServingMonitor(setup, this, this, this, Peers.Network, Plane, _fitness, _site.Time, Log<ServingMonitor>())
        {
            Paths = _paths,
            Public = observer,
            Floating = null,
            ReadLocal = () => new LocalFacts
            {
                Obstacle = State.Services.IsEmpty ? "the table is not in the kernel yet" : null,
                HasLink = Plane.CanHoldAddresses,
                Sources = Plane.UseOf(Sources),
                IsAnnouncing = _announcer is { IsOffering: true },
                Session = _sessions?.Session ?? BgpSession.Unread,
                Copies = Peers.Copies.Read(),
            },
        };
    }

    /// <summary>Returns the sources whose findings can follow from failed links.</summary>
    private FindingSources FindingSources()
    {
        FindingSources sources = new();
        ServiceFaults services = new(new ServiceStates(static (_, _) => default), _site.Time);
        sources.Add(() => services.Find(State, Health.HasLeader));
        sources.Add(() => _paths?.Findings ?? []);
        sources.Add(() => UnservedAddresses.Find(State, Health, hasLog: true, Raft.MayBeLeased));
        sources.Add(() => AddressFindings.Find(Fitness, State, [], configured: null));
        sources.Add(() => AddressFindings.OfRoutes(Fitness, _fitness.Decision));
        return sources;
    }
}
