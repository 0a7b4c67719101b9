using System.Net;
using GaleLb.Decisions.Preview;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;
using GaleLb.State.Settings;
using GaleLb.State.Snapshots;

namespace GaleLb.State.Tests.Settings;

/// <summary>A cluster whose owner edits a file with the routable nodes a, b and c. Each state passes through a snapshot.</summary>
internal sealed class EditedCluster
{
    public static readonly ServiceDefinition Web = Cluster.Service("web", 80, "192.0.2.1");
    public static readonly ServiceDefinition Db = Cluster.Service("db", 81, "192.0.2.1") with
    {
        Scheduler = Scheduler.First,
        Failback = false,
    };

    public static readonly NodeDefinition A = Node("a", 1), B = Node("b", 2), C = Node("c", 3);

    private readonly string _way;

    /// <param name="way">How edits reach the cluster: "apply", "stage" or "group".</param>
    public EditedCluster(ServiceDefinition[] services, string way = "apply", uint version = ClusterState.StateVersionMax)
    {
        (_way, Services, Cluster) = (way, services, Cluster.BootstrappedAt(version, null, Cluster.Service("unused", 1)));
        Edit([A, B, C]);
        Do(new Batch([.. State.Nodes.Values.Select(node => new NodeRoutable(node.Name, node.LastChange))]));
    }

    public Cluster Cluster { get; }

    public ClusterState State => Cluster.State;

    /// <summary>The state before the last command.</summary>
    public ClusterState Before { get; private set; } = ClusterState.Empty;

    /// <summary>The services of the next edit.</summary>
    public ServiceDefinition[] Services { get; set; }

    public IEnumerable<string> Notes => ChangeOutcome.Describe(Before, State, isDryRun: true);

    public static NodeDefinition Node(string name, int host) =>
        new(name, new IPAddress([10, 0, (byte)(host >> 8), (byte)host]), 0, 100, []);

    public static NodeList List(params string[] names) => new([.. names.Select(name => new ListedNode(name))]);

    public void Edit(NodeDefinition[] nodes, bool force = false)
    {
        ClusterSettings file = new(new NodeHealthSettings(), [.. Services]) { Nodes = [.. nodes] };
        Do(_way switch
        {
            "stage" => new SwitchSettings(Cluster.Apply(new StageSettings(file)).Index),
            "group" => ChangeGroup.To(file, new HashSet<string>(), State, "shop", request: 0, force ? Overrides.Force : Overrides.None),
            _ => new ApplySettings(file, [], Prune: false, force ? Overrides.Force : Overrides.None),
        });
    }

    public void Do(Command command)
    {
        Before = State;
        CommandAnswer answer = Cluster.Apply(command);
        answer.IsOk.Should().BeTrue(answer.Message);
        Cluster.Machine.Restore(State.AppliedIndex, StateSnapshotCodec.Encode(State));
    }

    public void Fail(string node, params string[] services) => Do(new NodeServiceHealth(node, Cluster.Seen(node), [.. services]));

    /// <summary>Returns the services and nodes whose connections the last command ends, as "web a".</summary>
    public string[] Ending()
    {
        EndingConnections ending = new(Before, State);
        ForwardingTable table = ForwardingTableBuilder.Derive(Before);
        IEnumerable<(string, string)?> flows =
            from service in table.Services
            where service is { Forwarding: ForwardingMode.L4, Address: not null }
            from node in table.Nodes
            select ending.Find(service.Protocol, IPAddress.Parse("198.51.100.1"), new(service.Address!, service.Port), node.Index);
        return
        [
            .. flows.OfType<(string Service, string Node)>().Concat(ending.FindDirect(new HashSet<string>()))
                .Select(pair => $"{pair.Service} {pair.Node}").Order(StringComparer.Ordinal),
        ];
    }
}
