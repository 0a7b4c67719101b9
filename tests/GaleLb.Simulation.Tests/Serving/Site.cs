using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.State;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;

namespace GaleLb.Simulation.Tests.Serving;

/// <summary>The networks around the replicas: where routers send the clients, and where nodes send their answers.</summary>
internal sealed class Site(World world, Layout layout, ServingBug bug)
{
    private readonly ForwardingTableBuilder _builder = new();
    private readonly ConditionalWeakTable<ClusterState, TableView> _tables = [];

    /// <summary>The machine that the nodes have last heard for each source address.</summary>
    private readonly Dictionary<IPAddress, Machine> _announced = [];

    public World World => world;

    public Layout Layout => layout;

    public ServingBug Bug => bug;

    public SimulatedTime Time { get; } = new(world);

    public bool HasClients { get; set; } = true;

    public Clients Clients { get; init; }

    public IEnumerable<ModelBalancer> Replicas => world.Machines.Select(machine => machine.Balancer!);

    /// <summary>All machines share the tables of their states, because rings take long to build.</summary>
    public TableView TableOf(ClusterState state) =>
        _tables.GetValue(state, _ => new TableView(_builder.Next(state), state.IsBootstrapped, Error: null));

    /// <summary>Lets each holder of a source address claim it, as far as its links work.</summary>
    public void AnnounceSources()
    {
        foreach (ModelBalancer holder in Replicas)
        {
            foreach (IPAddress source in holder.Plane.Leased.Except(layout.Addresses))
            {
                if (world.Links.ReachesNodes(holder.Number))
                    _announced[source] = holder.Machine;
                foreach (ModelBalancer other in Replicas.Where(other => other != holder && HearsClaims(holder, other)))
                    other.Plane.HearClaim(source);
            }
        }
    }

    /// <summary>Returns the replicas to which clients of an address come.</summary>
    public IEnumerable<ModelBalancer> ReceiversOf(IPAddress address) => Replicas.Where(
        replica => layout.IsRouted ? world.Links.HasSession(replica.Number) && replica.Plane.Has(address) : replica.Plane.Has(address));

    public bool AreClientsServed() => layout.Addresses.All(
        address => ReceiversOf(address).ToArray() is { Length: > 0 } receivers && Array.TrueForAll(receivers, one => Serves(one, address)));

    /// <summary>Whether a new client of an address gets an answer through a replica.</summary>
    public bool Serves(ModelBalancer replica, IPAddress address) =>
        world.Links.CarriesClients(replica.Number, Clients) && Forwards(replica, address);

    /// <summary>Whether the nodes answer the packets that a replica gets from the clients of an address.</summary>
    public bool Forwards(ModelBalancer replica, IPAddress address)
    {
        bool hasSource = replica.Sources.IsEmpty || GetsAnswersFor(replica, replica.Sources[layout.Addresses.IndexOf(address)]);
        return world.Links.ReachesNodes(replica.Number) && hasSource && NodesFor(replica.State, address).Any();
    }

    /// <summary>Returns the nodes of the ring for the clients of an address.</summary>
    public static IEnumerable<NodeRecord> NodesFor(ClusterState state, IPAddress address) =>
        from web in state.Services.Values
        from node in state.Nodes.Values
        where web.HasInRing(node) && (address.AddressFamily == AddressFamily.InterNetwork || web.UsesSecondOf(node))
        select node;

    /// <summary>Whether all packets of the nodes for a source address come to a replica that uses it.</summary>
    public bool GetsAnswersFor(ModelBalancer replica, IPAddress source)
    {
        if (layout.Sources == SourceKind.Racks)
            return HasRoute(replica, source) && !Replicas.Any(other => other != replica && HasRoute(other, source));
        // Nodes ask again for an address whose machine no longer answers.
        bool isElsewhere = _announced.GetValueOrDefault(source) is { } last && last != replica.Machine && IsAnswering(last);
        return replica.Plane.Has(source) && !isElsewhere;

        bool IsAnswering(Machine machine) => machine.Balancer!.Plane.Has(source) && world.Links.ReachesNodes(machine.Number);
    }

    /// <summary>Whether routers know that a replica has a source address. If several have it, each gets some of its packets.</summary>
    public bool HasRoute(ModelBalancer replica, IPAddress source) =>
        layout.Sources == SourceKind.Racks && replica.Plane.Routes(source) && world.Links.HasSession(replica.Number);

    private bool HearsClaims(ModelBalancer of, ModelBalancer other) =>
        layout.Sources == SourceKind.Sources && world.Links.CanCall(of.Number, other.Number);
}
