using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using GaleLb.State.Settings;
using GaleLb.State.Snapshots;

namespace GaleLb.State.Tests.Rules;

public sealed class DefinedNodeTests
{
    private static readonly NodeDefinition Db = Define("db-1", "10.0.0.21", "web");

    /// <summary>Another program on the same machine.</summary>
    private static readonly NodeDefinition Second = Define("db-2", "10.0.0.21", "web") with { Port = 5433 };

    [Fact]
    public void Define_UnknownNode_IsProbing()
    {
        Cluster cluster = Cluster.Bootstrapped();

        cluster.Apply(new DefineNode(Db)).IsOk.Should().BeTrue();

        cluster.Node("db-1").Phase.Should().Be(NodePhase.Probing, "its checks have not passed yet");
        cluster.Node("db-1").Definition.Should().Be(Db);
        cluster.Shares("web").Should().BeEmpty();
    }

    [Fact]
    public void Define_SameAgain_ChangesNothing()
    {
        Cluster cluster = WithRoutableDb();
        NodeRecord before = cluster.Node("db-1");

        cluster.Apply(new DefineNode(Db)).IsOk.Should().BeTrue();

        cluster.Node("db-1").Should().BeSameAs(before);
    }

    [Fact]
    public void Define_OtherWeight_StaysRoutableWithItsChecks()
    {
        Cluster cluster = WithRoutableDb();
        ulong instance = cluster.Node("db-1").Instance;

        cluster.Apply(new DefineNode(Db with { Weight = 7 })).IsOk.Should().BeTrue();

        cluster.Node("db-1").Should().Match<NodeRecord>(n => n.Phase == NodePhase.Routable && n.Weight == 7 && n.Instance == instance);
    }

    [Theory]
    [InlineData(10, true)]
    [InlineData(11, false)]
    public void Define_OtherAddress_IsCalledARestartOnlyBeforeVersion11(uint version, bool isRestart)
    {
        Cluster cluster = Cluster.BootstrappedAt(version);
        cluster.Apply(new DefineNode(Db)).IsOk.Should().BeTrue();

        cluster.Apply(new DefineNode(Define("db-1", "10.0.0.22", "web"))).IsOk.Should().BeTrue();

        string cause = cluster.State.Events.Last(one => one.Kind == Events.EventKind.NodeChanged).Cause;
        cause.Should().Contain("10.0.0.22");
        cause.Contains("process restarted", StringComparison.Ordinal).Should().Be(isRestart);
    }

    [Fact]
    public void Define_MaxConnections_ReachesTheTableWithoutNewChecks()
    {
        Cluster cluster = WithRoutableDb();
        NodeRecord before = cluster.Node("db-1");
        string digest = ForwardingTableBuilder.Derive(cluster.State).Digest;

        cluster.Apply(new DefineNode(Db with { MaxConnections = 500 })).IsOk.Should().BeTrue();

        cluster.Node("db-1").Should().Match<NodeRecord>(
            n => n.Phase == NodePhase.Routable && n.MaxConnections == 500 && n.Instance == before.Instance);
        cluster.Node("db-1").Definition.Should().Be(Db with { MaxConnections = 500 });
        ForwardingTable table = ForwardingTableBuilder.Derive(cluster.State);
        table.Nodes.Single().MaxConnections.Should().Be(500);
        table.Digest.Should().NotBe(digest);
        cluster.State.Events[^1].Text.ToString().Should().Be("max_connections 0 to 500");
    }

    /// <summary>Replicas do not see when connections with direct server return end.</summary>
    [Fact]
    public void Define_MaxConnectionsButNoServiceWithNat_IsRefused()
    {
        Cluster cluster = WithRoutableDb();
        cluster.Apply(new AddService(Cluster.Service("direct", 81, "192.0.2.1") with { Forwarding = ForwardingMode.L3 })).IsOk
            .Should().BeTrue();
        NodeDefinition node = Define("db-3", "10.0.0.23", "direct") with { MaxConnections = 1 };

        CommandAnswer answer = cluster.Apply(new DefineNode(node));

        (answer.IsOk, answer.Field).Should().Be((false, "max_connections"));
        answer.Message.Should().StartWith("max_connections has no effect, because no service of the node has forwarding \"l4\"");
        cluster.Apply(new DefineNode(node with { Services = ["direct", "web"] })).IsOk.Should().BeTrue();
    }

    [Fact]
    public void Define_AnotherService_GetsItsConnectionsOnlyAfterACheck()
    {
        Cluster cluster = WithRoutableDb();

        cluster.Apply(new DefineNode(Define("db-1", "10.0.0.21", "read", "web"))).IsOk.Should().BeTrue();

        cluster.Shares("web").Should().ContainKey("db-1");
        cluster.Shares("read").Should().BeEmpty();
    }

    [Theory]
    [InlineData("db-2", "10.0.0.22", "mail", "services", "no service is named 'mail'")]
    [InlineData("db-2", "10.0.0.30", "web", "address", "address 10.0.0.30 is held by node 'web-1'")]
    [InlineData(
        "db-2", "10.0.0.21", "web", "port",
        "nodes 'db-1' and 'db-2' would both serve 'web' at 10.0.0.21:8080; expected another port or address")]
    [InlineData("web-1", "10.0.0.31", "web", "name", "node 'web-1' sends heartbeats itself; remove it first, or use another name")]
    [InlineData("db-2", "224.0.0.1", "web", "address", "224.0.0.1 is not the address of one host")]
    public void Define_WrongNode_IsRefusedAndChangesNothing(string name, string address, string service, string field, string message)
    {
        Cluster cluster = WithRoutableDb();
        cluster.Apply(new ReplaceService(Cluster.Web with { Nodes = Cluster.AllNodes })).IsOk.Should().BeTrue();
        cluster.Route("web-1", "10.0.0.30");
        ImmutableSortedDictionary<string, NodeRecord> before = cluster.State.Nodes;

        CommandAnswer answer = cluster.Apply(new DefineNode(Define(name, address, service)));

        (answer.IsOk, answer.Field, answer.Message).Should().Be((false, field, message));
        cluster.State.Nodes.Should().BeSameAs(before);
    }

    [Fact]
    public void Define_AnotherPortAtTheSameAddress_HasItsOwnPlace()
    {
        Cluster cluster = WithRoutableDb();

        cluster.Apply(new DefineNode(Second)).IsOk.Should().BeTrue();

        ClusterState restored = StateSnapshotCodec.Decode(StateSnapshotCodec.Encode(cluster.State));
        restored.NodesAt(Db.Address).Select(n => (n.Name, n.Port)).Should().Equal(("db-1", 0), ("db-2", 5433));
        cluster.Table().Nodes.Select(n => (n.Index.Value, n.Port)).Should().Equal((1, 0), (2, 5433));
    }

    [Fact]
    public void Remove_OneOfTwoAtAnAddress_LeavesTheOther()
    {
        Cluster cluster = WithRoutableDb();
        cluster.Apply(new DefineNode(Second)).IsOk.Should().BeTrue();

        cluster.Apply(new RemoveNode("db-2", Force: false)).IsOk.Should().BeTrue();

        cluster.Shares("web").Should().ContainKey("db-1");
        cluster.Table().Nodes.Select(n => n.Name).Should().Equal("db-1");
        cluster.Apply(new RemoveNode("db-1", Force: true)).IsOk.Should().BeTrue();
        cluster.State.Retired.Values.Select(r => r.Name).Should().Equal("db-1");
    }

    public static TheoryData<string, ServiceDefinition, string> SharedPorts => new()
    {
        { "target_port", Cluster.Web with { TargetPort = 80 }, "10.0.0.21:80; without target_port, each of them can have its own port" },
        { "port", Cluster.Web with { LastPort = 8089 }, "10.0.0.21:8080; with a range of ports, every node needs an address of its own" },
        { "forwarding", Cluster.Web with
        {
            Forwarding = ForwardingMode.L3,
            Addresses = [IPAddress.Parse("203.0.113.9")],
        }, "10.0.0.21:8080; with forwarding L3, every node needs an address of its own" },
    };

    [Theory]
    [MemberData(nameof(SharedPorts))]
    public void Replace_ServiceThatWouldGiveTwoNodesOnePort_IsRefused(string field, ServiceDefinition service, string where)
    {
        Cluster cluster = WithRoutableDb();
        cluster.Apply(new DefineNode(Second)).IsOk.Should().BeTrue();

        CommandAnswer answer = cluster.Apply(new ReplaceService(service));

        (answer.IsOk, answer.Field, answer.Message)
            .Should().Be((false, field, $"nodes 'db-1' and 'db-2' would both serve 'web' at {where}"));
        cluster.State.FindService("web")!.Definition.Should().Be(Cluster.Web);
    }

    [Fact]
    public void Switch_TwoNodesThatExchangeTheirPorts_ChangesBoth()
    {
        Cluster cluster = Cluster.Bootstrapped();
        ClusterSettings file = cluster.State.Baseline;
        Switch(cluster, file with { Nodes = [Db, Second] });

        Switch(cluster, file with { Nodes = [Db with { Port = 5433 }, Second with { Port = 0 }] });

        cluster.State.Nodes.Values.Select(n => n.Port).Should().Equal(5433, 0);
    }

    [Fact]
    public void Stage_NodeAtThePortOfOneAddedAtRunTime_IsRefused()
    {
        Cluster cluster = Cluster.Bootstrapped();
        cluster.Apply(new DefineNode(Db)).IsOk.Should().BeTrue();

        CommandAnswer answer = cluster.Apply(new StageSettings(cluster.State.Baseline with { Nodes = [Second with { Port = 8080 }] }));

        (answer.IsOk, answer.Field).Should().Be((false, "nodes.db-2.port"));
    }

    [Fact]
    public void Register_NameOrAddressOfADefinedNode_IsRefused()
    {
        Cluster cluster = WithRoutableDb();
        cluster.Down("db-1");

        cluster.Register("db-1", "10.0.0.40").IsOk.Should().BeFalse();
        cluster.Register("web-1", "10.0.0.21").IsOk.Should().BeFalse("the address is defined, whether the node works or not");
    }

    [Fact]
    public void Snapshot_DefinedNodeAndCheck_AreKept()
    {
        ServiceCheck check = new() { Type = CheckType.Http, Port = 8008, Path = "/primary" };
        Cluster cluster = Cluster.Bootstrapped(null, Cluster.Web);
        cluster.Apply(new ReplaceService(Cluster.Web with { HealthCheck = check })).IsOk.Should().BeTrue();
        cluster.Apply(new DefineNode(Db)).IsOk.Should().BeTrue();

        ClusterState restored = StateSnapshotCodec.Decode(StateSnapshotCodec.Encode(cluster.State));

        restored.FindNode("db-1")!.Definition.Should().Be(Db);
        restored.FindService("web")!.Definition.HealthCheck.Should().Be(check);
    }

    [Fact]
    public void Switch_FileWithNodes_DefinesChangesAndRemovesThem()
    {
        Cluster cluster = Cluster.Bootstrapped();
        ClusterSettings file = cluster.State.Baseline;

        Switch(cluster, file with { Nodes = [Db, Define("db-2", "10.0.0.22")] });
        cluster.State.Nodes.Keys.Should().Equal("db-1", "db-2");
        cluster.Apply(new SetNodeWeight("db-2", 5, Force: true));

        Switch(cluster, file with { Nodes = [Define("db-2", "10.0.0.22")] });
        cluster.State.Nodes.Keys.Should().Equal("db-2");
        cluster.Node("db-2").WeightOverride.Should().Be(5, "the file has not changed this node");
    }

    [Fact]
    public void Switch_NodeWithTheAddressOfOneThatTheFileNoLongerHas_ReplacesIt()
    {
        Cluster cluster = Cluster.Bootstrapped();
        ClusterSettings file = cluster.State.Baseline;
        Switch(cluster, file with { Nodes = [Db] });

        Switch(cluster, file with { Nodes = [Define("db-2", "10.0.0.21")] });

        cluster.State.Nodes.Keys.Should().Equal("db-2");
    }

    [Fact]
    public void Switch_FileWithoutASource_RemovesItsNodes()
    {
        NodeSource source = new("db", "db.example", [IPEndPoint.Parse("10.0.0.53:53")], 0, 100, []);
        Cluster cluster = Cluster.Bootstrapped();
        ClusterSettings file = cluster.State.Baseline;
        Switch(cluster, file with { Sources = [source] });
        cluster.Apply(new DefineNode(source.Define(Db.Address, 5432, 100))).IsOk.Should().BeTrue();
        cluster.Apply(new DefineNode(Define("db-2", "10.0.0.22"))).IsOk.Should().BeTrue();
        cluster.State.Nodes.Keys.Should().Equal("db-10.0.0.21_5432", "db-2");

        Switch(cluster, file);

        cluster.State.Nodes.Keys.Should().Equal("db-2");
    }

    [Theory]
    [InlineData("db-1", "", "nodes.db-1.name", "another node has this name")]
    [InlineData("db", "mail", "nodes.db.services", "no service is named 'mail'")]
    public void Settings_WrongSource_SaySo(string name, string services, string field, string message)
    {
        NodeSource source = new(name, "/nodes", [], 0, 100, [.. services.Split(',', StringSplitOptions.RemoveEmptyEntries)]);

        new ClusterSettings(new NodeHealthSettings(), [Cluster.Web]) { Nodes = [Db], Sources = [source] }.Check()
            .Should().Be((field, message));
    }

    [Fact]
    public void Digest_WithoutNodesAndChecks_IsThatOfTheLastRelease() =>
        SettingsDigest.List(new ClusterSettings(new NodeHealthSettings(), [Cluster.Web])).Select(s => s.Key)
            .Should().NotContain(
                key => key.StartsWith("nodes.", StringComparison.Ordinal) || key.EndsWith(".check", StringComparison.Ordinal));

    [Fact]
    public void Settings_WithNodes_WaitForTheStateVersion()
    {
        ClusterSettings settings = new(new NodeHealthSettings(), [Cluster.Web]) { Nodes = [Db] };

        settings.StateVersionMin.Should().Be(6);
        settings.For(5).Nodes.Should().BeEmpty();
    }

    private static void Switch(Cluster cluster, ClusterSettings settings)
    {
        cluster.Apply(new StageSettings(settings)).IsOk.Should().BeTrue();
        cluster.Apply(new SwitchSettings(cluster.State.Staged!.Index)).IsOk.Should().BeTrue();
    }

    private static Cluster WithRoutableDb()
    {
        Cluster cluster = Cluster.Bootstrapped(null, Cluster.Web, Cluster.Service("read", 5433));
        cluster.Apply(new DefineNode(Db)).IsOk.Should().BeTrue();
        cluster.Apply(new NodeRoutable("db-1", cluster.Seen("db-1"))).IsOk.Should().BeTrue();
        return cluster;
    }

    private static NodeDefinition Define(string name, string address, params string[] services) =>
        new(name, IPAddress.Parse(address), 0, 100, [.. services]);
}
