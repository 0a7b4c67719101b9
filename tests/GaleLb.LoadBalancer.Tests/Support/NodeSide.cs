using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.DataPlane;
using GaleLb.Decisions.Health;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.LoadBalancer.Hosting;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Nodes.Checks;
using GaleLb.LoadBalancer.Nodes.Discovery;
using GaleLb.LoadBalancer.Nodes.Heartbeats;
using GaleLb.LoadBalancer.Nodes.Leader;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.LoadBalancer.Traffic;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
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
    /// <summary>Lets a service take the nodes of others, and registered nodes beside static ones.</summary>
    public static readonly NodeList AllNodes = new([new("*")]);

    /// <summary>Long enough for a very busy machine.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    /// <summary>Advances only on request, so that no call has a deadline, and no introduction is repeated.</summary>
    private readonly ManualTime _networkTime = new();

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
        ReplicaIdentity identity = new(
            IPEndPoint.Parse(SoleReplica.Address), [SoleReplica.Address, .. peers.Select(p => p.Address)], "10.98.2.1:5555", "1.0")
        {
            IsWitness = isWitness,
        };
        PeerNetwork network = new(identity, new PeerDirectory(), tls: null, _networkTime, NullLogger<PeerNetwork>.Instance)
        {
            ConnectionTimeout = Patience,
        };
        LoadBalancerOptions file = SampleOptions.Of(checksTimeout: checksTimeout, services: services);
        file = file with { ConnectionLog = file.ConnectionLog with { Output = RecordOutput.None } };
        Environment = new ScriptedEnvironment(Engine, network, Time);
        Context = new ReplicaContext
        {
            Identity = identity,
            File = new FileSettings(file),
            OnDisk = new FileOnDisk("/nonexistent", file),
            Facts = new ReplicaFacts(Store, Time),
            Replica = Engine,
            Network = network,
            DataPlane = new MemoryDataPlane(options, Time),
            PlaneOptions = options,
            Environment = Environment,
            Time = Time,
            Logging = new LoggerFactoryOf<LeaderLoop>(Told),
        };
        SecurityModule security = WithoutKey.Module(identity, Facts);
        security.Nodes.Allowed = null;
        RestOptions rest = new()
        {
            Listeners = [],
            Access = security.Api,
            Refusals = security.Refusals,
            Certificate = () => null,
            IsOpenedByKey = false,
            ChecksTimeout = TimeSpan.Zero,
        };
        Modules = new ReplicaModules(Context, security, rest);
        Facts.CatchUp.Publish(LogIndex.Zero);
        Contact.Set(true, TimeSpan.Zero);
        Cluster.Connect(Modules.Report);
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

    public ReplicaContext Context { get; }

    public ReplicaFacts Facts => Context.Facts;

    public ScriptedEnvironment Environment { get; }

    public ReplicaModules Modules { get; }

    public ToldLogger<LeaderLoop> Told { get; } = new();
    public PeerDirectory Directory => Network.Directory;
    public StateStore Store { get; }
    public SoleReplica Replica { get; }
    public ControlledReplica Engine { get; }
    public ClusterModule Cluster => Modules.Cluster;
    public DataPlaneModule Plane => Modules.Plane;
    public NodesModule Nodes => Modules.Nodes;
    public StateVersionKeeper Versions => Modules.Cluster.Versions;
    public FileSettings File => Context.File;
    public PeerNetwork Network => Context.Network;
    public SynchronizedHealthEvaluator Health => Modules.Nodes.Health;
    public HeartbeatRegistry Registry => Modules.Nodes.Registry;
    public ScriptedChecks Checks => Environment.Checks;

    public NodeChecker Checker => Modules.Nodes.Checker;
    public LeaderLoop LeaderLoop => Modules.Nodes.LeaderLoop;
    public SourceFollower Sources => Modules.Nodes.Sources;
    public NodeUseSurveyor NodeUse => Modules.Nodes.NodeUse;
    public TableReconciler Tables => Modules.Plane.Tables;
    public NodeAccess Access => Modules.Nodes.Access;
    public ObservationForwarder Forwarder => Modules.Nodes.Forwarder;
    public TrafficMeter Traffic => Modules.Plane.Traffic;
    public LeaderHeartbeats Heartbeats => Modules.Nodes.Heartbeats;
    public LeaderContact Contact => Modules.Nodes.Contact;

    public NodeService Service => Modules.Nodes.Service;
    public ClusterState State => Store.State;

    public NodeRecord Node(string name) => State.FindNode(name) ?? throw new InvalidOperationException($"no node {name}");

    /// <summary>Stores the data of another replica, as a handshake does.</summary>
    public void Meet(Introduction said) =>
        Directory.Update(said.Address, r => r with { Introduction = said, IntroducedAt = Time.GetTimestamp() });

    /// <summary>Lets time pass in which no peer is heard.</summary>
    public void AdvanceWithoutPeers(TimeSpan time)
    {
        Time.Advance(time);
        _networkTime.Advance(time);
    }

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
        await Modules.DisposeAsync();
        Context.DataPlane.Dispose();
    }
}
