using System.Runtime.InteropServices;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using static GaleLb.LoadBalancer.Tests.Support.TenantCluster;

namespace GaleLb.LoadBalancer.Tests.Rest.Guards;

/// <summary>
/// The group shop sends random requests, in random order with the leader's commands for its nodes. Any proposal can be committed late.
/// The services, nodes and forwarding of the operator and of the group blog must stay the same.
/// </summary>
public sealed class GroupIsolationTests
{
    [Theory]
    [InlineData(7, 1)]
    [InlineData(8, 1)]
    [InlineData(8, 2)]
    [InlineData(8, 3)]
    [Trait("Category", "Extended")]
    public async Task RequestsOfAGroup_InAnyOrderWithTheLeadersCommands_LeaveOtherOwnersAlone(uint version, int seed)
    {
        await using TenantCluster cluster = await StartAsync(version);
        History history = new(cluster, new Random(seed));
        await history.AddOtherOwnersAsync();
        string[] others = history.DescribeOthers();
        HashSet<string> reached = [];

        for (int step = 0; step < 250; step++)
        {
            string action = await history.StepAsync();
            history.DescribeOthers().Should().Equal(others, "step {0} was {1}", step, action);
            history.FindOwnPorts().Should().BeEmpty("step {0} was {1}", step, action);
            reached.UnionWith(cluster.State.Nodes.Values.Where(node => node.Group == "shop")
                .Select(node => $"{(node.Name.StartsWith("db-", StringComparison.Ordinal) ? "found" : "listed")} {node.Phase}"));
        }

        reached.Should().Contain(["found Routable", "listed Routable"], "the group is to be in use");
    }

    private sealed class History(TenantCluster cluster, Random random)
    {
        private static readonly string[] Addresses = ["10.98.5.1", "10.98.5.2", "10.98.5.3", "10.98.5.4", "10.98.2.101", Witness, Second];
        private static readonly string[] ServiceNames = ["shop", "cart", "shop", "cart", "default", "blog"];
        private static readonly string[] NodeNames = ["s-1", "s-2", "s-3", "node-1", "b-1", "db-10.98.5.1", "web-10.98.5.2"];
        private static readonly string[] Paths =
            ["groups/blog", "groups/blog/addresses", "config", "services/default", "nodes/node-1", "nodes/b-1/weight", "blocks"];

        private readonly ForwardingTableBuilder _tables = new();
        private readonly List<CommandEnvelope> _late = [];

        private ClusterState State => cluster.State;

        /// <summary>Both owners get a source, and a node whose name fits the source "db" that shop will use.</summary>
        public async Task AddOtherOwnersAsync()
        {
            cluster.Api.WithRoutable(1);
            cluster.Dns.Set("web.example", "10.98.5.2");
            cluster.Dns.Set("feed.example", "10.98.5.3");
            string file = Service("default", 8080) + Node("db-10.98.5.1", "10.98.5.1") + cluster.Source("web");
            (await cluster.SendAsync("operator", "PUT", "config?force=true", file)).Being(200);
            file = Service("blog", 82) + Node("b-1", "10.98.5.1") + Node("db-10.98.5.4", "10.98.5.4") + cluster.Source("feed");
            (await cluster.PutAsync("blog", file, "blog")).Should().BeEmpty();
            await cluster.FollowAsync();
            foreach (NodeRecord node in State.Nodes.Values)
                cluster.Api.Replica.Apply(new NodeRoutable(node.Name, node.LastChange));
            State.Tally.InRing.Should().Be(6);
        }

        /// <summary>Returns what it has done.</summary>
        public async Task<string> StepAsync()
        {
            if (_late.Count > 0 && random.Next(4) == 0)
            {
                CommandEnvelope envelope = Pick(_late);
                _late.Remove(envelope);
                cluster.Api.Replica.Apply(envelope);
                return $"the late {envelope}";
            }

            Func<Task<string>> act = Pick<Func<Task<string>>>([RequestAsync, FollowAsync, DecideAsync]);
            if (random.Next(4) > 0)
                return await act();
            _late.AddRange((await cluster.DelayAsync(act)).OrderBy(envelope => envelope.Origin.Source, StringComparer.Ordinal));
            return "a delayed proposal";
        }

        public string[] DescribeOthers()
        {
            ForwardingTable table = _tables.Next(State);
            ServiceRow[] rows = [.. table.Services.Where(row => State.Services[row.Name].Definition.Group != "shop")];
            return
            [
                .. State.Services.Values.Where(s => s.Definition.Group != "shop").Select(s => $"{s.Forwarded} {s.LastChange}"),
                .. State.Nodes.Values.Where(n => n.Group != "shop").Select(n => $"{n.Name} '{n.Group}' {n.Place} {n.LastChange}"),
                .. State.OwnedSources.Where(owned => owned.Group != "shop").Select(owned => $"{owned}"),
                .. table.Nodes.Where(row => State.FindNode(row.Name) is { Group: not "shop" }).Select(row => $"{row}"),
                .. rows.Select(row => $"{row.Name} {row.Id} {HashRing(table, row)}, hidden by [{string.Join(' ', Hiding(table, row))}]"),
            ];
        }

        /// <summary>Returns the services of shop that forward to the replica port of a member, or check it.</summary>
        public IEnumerable<string> FindOwnPorts() =>
            from node in State.Nodes.Values
            where $"{node.Place?.Address}" is Witness or Second
            from service in State.ServicesOf(node)
            where service.Forwarded.PortOn(node.Port) == 9090 || service.Definition.HealthCheck?.Port == 9090
            select $"{service.Name} at {node.Name}";

        private static int HashRing(ForwardingTable table, ServiceRow row)
        {
            HashCode slots = default;
            slots.AddBytes(MemoryMarshal.AsBytes(table.Rings.Single(r => r.Id == row.Ring).Slots.AsSpan()));
            return slots.ToHashCode();
        }

        /// <summary>At a replica's own address, a service that names it takes precedence.</summary>
        private static IEnumerable<string> Hiding(ForwardingTable table, ServiceRow row) => table.Services
            .Where(other => other.Name != row.Name && other.Has(row.Port) && $"{other.Address}" is "" or Public)
            .Select(other => other.Name);

        private async Task<string> RequestAsync()
        {
            (string method, string path, string? body) = random.Next(10) switch
            {
                0 => ("DELETE", "groups/shop?force=true", null),
                1 => (Pick(["PUT", "DELETE", "POST"]), Pick(Paths), Group()),
                2 => ("PUT", "groups/shop", Group()),
                _ => ("PUT", "groups/shop?force=true", Group()),
            };
            ApiAnswer answer = await cluster.SendAsync(Pick(["local", "local", "narrow", "plain"]), method, path, body);
            answer.Status.Should().NotBe(500);
            return $"{method} {path}\n{body}";
        }

        private string Group() => string.Concat(
        [
            .. Some(ServiceNames).Select(name => Service(
                name, Pick([81, 83, 84, 82, 8080]),
                Pick(["", "", $"addresses = ['{Public}']\n", "addresses = ['10.98.1.50']\n"])
                + Pick(["", "", "", "target_port = 9090", "check = { port = 9090 }", "nodes = ['*']"]))),
            .. Some(NodeNames).Select(name => Node(name, Pick(Addresses), Pick(["", "", "port = 9090", "weight = 7"]))),
            .. Pick<string[]>([["db"], ["db"], ["db"], ["db", "web"], ["feed"], []]).Select(name => cluster.Source(name)),
        ]);

        private async Task<string> FollowAsync()
        {
            string[] addresses = Some(Addresses, most: 4);
            cluster.Dns.Set("db.example", addresses);
            await cluster.FollowAsync();
            return $"a round of sources with {string.Join(' ', addresses)}";
        }

        /// <summary>Proposes what the leader decides from the checks of shop's nodes, and when times expire.</summary>
        private async Task<string> DecideAsync()
        {
            NodeRecord[] nodes = [.. State.Nodes.Values.Where(node => node.Group == "shop")];
            Command[] commands =
            [
                .. nodes.Select(node => Pick<Command>(
                [
                    new NodeRoutable(node.Name, node.LastChange), new NodeRoutable(node.Name, node.LastChange),
                    new NodeDown(node.Name, node.LastChange, DownReason.Timeout), new NodeFailureConfirmed(node.Name, node.LastChange),
                    new NodeFlowsRefused(node.Name, node.LastChange), new DeparturesExpired(node.Name),
                ])),
                .. State.Services.Values.Where(service => service is { Definition.Group: "shop", Pending: not null })
                    .Select(service => new ServiceChecked(service.Name, service.CheckChange, [.. nodes.Select(node => node.Place!.Index)])),
                .. State.Retired.Values.Select(retired => new PlaceReleased(retired.Place.Index, retired.Place.Generation)),
                .. State.Blacklist.Values.Select(entry => new BlacklistExpired(entry.Node, entry.LastChange)),
            ];
            CommandEnvelope batch = new(new Batch([.. commands])) { LogTime = new LogTime(cluster.Api.Store.LogTimeMs) };
            await cluster.Api.Replica.ProposeAsync(CommandCodec.Encode(batch, cluster.Api.State.StateVersion), CancellationToken.None);
            return string.Join(", ", commands.AsEnumerable());
        }

        private T Pick<T>(IReadOnlyList<T> choices) => choices[random.Next(choices.Count)];

        private string[] Some(string[] choices, int most = 3) =>
            [.. Enumerable.Range(0, random.Next(most + 1)).Select(_ => Pick(choices)).Distinct()];
    }
}
