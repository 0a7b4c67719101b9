using System.Net;
using GaleLb.Checks;
using GaleLb.DataPlane;
using GaleLb.Decisions.Health;
using GaleLb.LoadBalancer.Access;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.LoadBalancer.Hosting;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Nodes.Checks;
using GaleLb.LoadBalancer.Nodes.Discovery;
using GaleLb.LoadBalancer.Nodes.Heartbeats;
using GaleLb.LoadBalancer.Nodes.Leader;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Traffic;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using Microsoft.Extensions.Logging.Abstractions;
using NodeService = GaleLb.LoadBalancer.Nodes.Heartbeats.NodeService;
using ServingStatus = GaleLb.Decisions.Health.ServingStatus;

namespace GaleLb.LoadBalancer.Tests.Support;

/// <summary>
/// The components of one replica that handle nodes, from the heartbeat to the proposal. A test controls the clock, and nothing runs in the
/// background.
/// </summary>
internal sealed class NodeSide : IAsyncDisposable
{
    /// <summary>Long enough for a very busy machine.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    /// <summary>Never advances, so that no call has a deadline, and no introduction is repeated.</summary>
    private readonly ManualTime _networkTime = new();
    private readonly DataPlaneModule _plane;
    private readonly ClusterModule _cluster;
    private readonly NodesModule _nodes;

    public NodeSide(bool founded = true, string checksTimeout = "5s", string services = "", bool isWitness = false)
        : this(founded, checksTimeout, services, isWitness, peers: [])
    {
    }

    private NodeSide(bool founded, string checksTimeout, string services, bool isWitness, PeerDouble[] peers)
    {
        Store = new StateStore(new LogClock(Time));
        Store.Clock.Run(true);
        Replica = new SoleReplica(Store);
        Engine = new ControlledReplica(Replica);
        DataPlaneOptions options = new() { MemberId = "m", PublicInterface = "pub", PrivateInterface = "priv" };
        _plane = new DataPlaneModule(new MemoryDataPlane(options, Time), options, Store, Time, NullLoggerFactory.Instance);
        ReplicaIdentity identity = new(
            IPEndPoint.Parse(SoleReplica.Address), [SoleReplica.Address, .. peers.Select(p => p.Address)], "10.98.2.1:5555", "1.0")
        {
            IsWitness = isWitness,
        };
        PeerNetwork network = new(identity, new PeerDirectory(), tls: null, _networkTime, NullLogger<PeerNetwork>.Instance)
        {
            ConnectionTimeout = Patience,
        };
        FileSettings file = new(SampleOptions.Of(checksTimeout: checksTimeout, services: services));
        _cluster = new ClusterModule(
            identity, file, Store, Engine, network, _plane, () => MachineView.None, Time, NullLoggerFactory.Instance)
        {
            Applied = new AppliedWait(
                () => Replica.Membership,
                member => member.Id == SoleReplica.Id ? KernelIndex ?? Store.AppliedIndex : network.KernelIndexOf(member.Id, Replica),
                (_, _) => Task.CompletedTask, Time),
        };
        _nodes = new NodesModule(
            _cluster, _plane, new NodeAccess(null, null, new Refusals(Time, NullLogger<Refusals>.Instance)),
            new CheckSecrets("/nonexistent"), () => Lag, Time, new LoggerFactoryOf<LeaderLoop>(Told));
        Contact.Set(true, TimeSpan.Zero);
        _cluster.Connect(new(_cluster, _plane.DataPlane, fitness: () => null, findings: () => null, access: () => null));
        if (founded)
            Replica.Apply(new Bootstrap(new ClusterId(0xC1), 42, File.Cluster)).IsOk.Should().BeTrue();
    }

    /// <summary>
    /// Creates a replica whose cluster also contains the given replicas, and waits for their introductions. A late one would replace what a
    /// test has stored.
    /// </summary>
    public static async Task<NodeSide> LinkedToAsync(params PeerDouble[] peers)
    {
        NodeSide side = new(founded: true, checksTimeout: "5s", services: "", isWitness: false, peers);
        // A link sets a timer after each introduction.
        await side._networkTime.UntilAsync(() => peers.All(peer => side.Directory.Find(peer.Id) is not null)).WaitAsync(Patience);
        return side;
    }

    public ManualTime Time { get; } = new();

    /// <summary>The delay with which the replica processes its input.</summary>
    public TimeSpan Lag { get; set; }
    public ToldLogger<LeaderLoop> Told { get; } = new();
    public PeerDirectory Directory => Network.Directory;
    public StateStore Store { get; }
    public SoleReplica Replica { get; }
    public ControlledReplica Engine { get; }
    public ClusterModule Cluster => _cluster;
    public DataPlaneModule Plane => _plane;
    public NodesModule Nodes => _nodes;
    public StateVersionKeeper Versions => _cluster.Versions;
    public FileSettings File => _cluster.File;
    public PeerNetwork Network => _cluster.Network;
    public SynchronizedHealthEvaluator Health => _nodes.Health;
    public HeartbeatRegistry Registry => _nodes.Registry;
    public NodeChecker Checker => _nodes.Checker;
    public LeaderLoop LeaderLoop => _nodes.LeaderLoop;
    public SourceFollower Sources => _nodes.Sources;
    public NodeUseSurveyor NodeUse => _nodes.NodeUse;
    public TableReconciler Tables => _plane.Tables;
    public NodeAccess Access => _nodes.Access;
    public ObservationForwarder Forwarder => _nodes.Forwarder;
    public TrafficMeter Traffic => _plane.Traffic;
    public LeaderHeartbeats Heartbeats => _nodes.Heartbeats;
    public LeaderContact Contact => _nodes.Contact;

    /// <summary>The index of the state that this replica's kernel uses, if it is older than the replicated state.</summary>
    public LogIndex? KernelIndex { get; set; }

    public NodeService Service => _nodes.Service;
    public ClusterState State => Store.State;

    public NodeRecord Node(string name) => State.FindNode(name) ?? throw new InvalidOperationException($"no node {name}");

    /// <summary>Stores the data of another replica, as a handshake does.</summary>
    public void Meet(Introduction said) =>
        Directory.Update(said.Address, r => r with { Introduction = said, IntroducedAt = Time.GetTimestamp() });

    /// <summary>Adds a member without opening a link to it.</summary>
    public void AddMember(MemberId id, string address, MemberRole role = MemberRole.Voter, bool isVacant = false) =>
        Replica.Membership = Replica.Membership.With(new Member(id, address, role, isVacant));

    /// <summary>Applies a command that must succeed.</summary>
    public void Apply(Command command)
    {
        CommandAnswer answer = Replica.Apply(command);
        answer.IsOk.Should().BeTrue("{0}", answer.Message);
    }

    public static Heartbeat Heartbeat(string node, string address, string detail = "") =>
        new(node, new NodeDescription(1, IPAddress.Parse(address), 0, 100, []), ServingStatus.Serving, [], detail);

    public void Hear(string node, string address, string detail = "") => Registry.Hear(Heartbeat(node, address, detail));

    public Task RoundAsync() => LeaderLoop.RunOnceAsync(CancellationToken.None).AsTask();

    /// <summary>Runs a round every 100 ms. The given nodes send a heartbeat once per second.</summary>
    public async Task RunAsync(double seconds, params (string Name, string Address)[] beating)
    {
        for (int tenth = 0; tenth < seconds * 10; tenth++)
        {
            if (tenth % 10 == 0)
            {
                foreach ((string name, string address) in beating)
                    Hear(name, address);
            }

            await RoundAsync();
            Time.Advance(TimeSpan.FromMilliseconds(100));
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _nodes.DisposeAsync();
        await _cluster.DisposeAsync();
        await _plane.DisposeAsync();
    }
}
