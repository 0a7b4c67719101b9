using System.Net;
using GaleLb.Decisions.Preview;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using GaleLb.State.Settings;
using GaleLb.State.Snapshots;

namespace GaleLb.State.Tests.Nodes;

public sealed class SecondAddressTests
{
    private static readonly NodeDefinition Dual =
        new("a", IPAddress.Parse("10.0.1.1"), 0, 100, []) { SecondAddress = IPAddress.Parse("fd00::1") };

    private static readonly IPAddress Reported = IPAddress.Parse("fd00::99");

    private readonly Cluster _cluster = Cluster.Bootstrapped().WithRoutable(1);
    private readonly NodePlace _second;

    public SecondAddressTests()
    {
        ApplyFile(Dual);
        _cluster.Apply(new NodeSecondAddress("a", _cluster.Seen("a"), Dual.SecondAddress, []));
        _cluster.Apply(new NodeRoutable("a", _cluster.Seen("a")));
        _second = _cluster.Node("a").SecondPlace!;
    }

    private NodeRow Row => _cluster.Table().Nodes.Single(row => row.Generation == _second.Generation);

    [Fact]
    public void Table_SecondAddress_HasARowButNoSlotAndFollowsABan()
    {
        Row.SecondOf.Should().Be(_cluster.Node("a").Place!.Index);
        _cluster.Table().Rings.Single().Slots.Contains(_second.Index).Should().BeFalse();

        _cluster.Apply(new BanNode("a", 5000, "", Force: true));

        Row.Flows.Should().Be(NodeFlows.Refuse);
    }

    [Theory]
    [InlineData(Protocol.Tcp, 0)]
    [InlineData(Protocol.Udp, 1)]
    public void Table_CheckFailsThere_MovesOnlyFlowsOfUdp(Protocol protocol, int departed)
    {
        _cluster.Apply(new ReplaceService(Cluster.Web with { Protocol = protocol }));
        string digest = _cluster.Table().Digest;

        _cluster.Apply(new NodeSecondAddress("a", _cluster.Seen("a"), Dual.SecondAddress, ["web"]));

        (Row.FailingServices.Length, Row.DepartedServices.Length).Should().Be((1, departed));
        _cluster.Table().Digest.Should().NotBe(digest);
    }

    [Fact]
    public void Apply_RenameRemovalAndRestore_KeepThePlace()
    {
        Report("node-1", Reported);
        ClusterState saved = _cluster.State;

        ApplyFile(Dual with { Name = "b" });
        _cluster.State.NodesAt(_second.Address).Single().Should().Match<NodeRecord>(n => n.Name == "b" && n.SecondPlace == _second);
        ApplyFile(Dual with { SecondAddress = null });
        (Row.IsFormer, Row.Flows, _cluster.Node("a").Phase).Should().Be((true, NodeFlows.Keep, NodePhase.Routable));
        _cluster.Apply(RestoreState.Of(saved, force: true)).IsOk.Should().BeTrue();
        _cluster.Node("a").SecondPlace.Should().Be(_second);
        ApplyFile();
        (Row.IsFormer, Row.Flows).Should().Be((true, NodeFlows.Keep));
    }

    [Fact]
    public void Apply_AddressesChangeRoles_KeepsBothPlaces()
    {
        Report("node-1", Reported);
        NodePlace first = _cluster.Node("a").Place!;

        ApplyFile(Dual with { Address = Dual.SecondAddress!, SecondAddress = Dual.Address });

        _cluster.Node("a").Places.Should().Equal(_second, first);
    }

    [Fact]
    public void Claim_AddressOfAnotherNode_IsRefused()
    {
        _cluster.Register("other", "fd00::1").Outcome.Should().Be(CommandOutcome.Conflict);
        _cluster.Apply(new NodeSecondAddress("node-1", _cluster.Seen("node-1"), Dual.SecondAddress, [])).IsOk.Should().BeFalse();
        _cluster.Apply(new DefineNode(Dual with { Name = "b", Address = IPAddress.Parse("10.0.1.2") }))
            .Message.Should().Contain("both serve 'web' at [fd00::1]:8080");
        _cluster.Apply(new DefineNode(Dual with { Address = _second.Address, SecondAddress = _cluster.Node("node-1").Place!.Address }))
            .Field.Should().Be("second_address");
    }

    [Fact]
    [Trait("Category", "Extended")]
    public void Apply_FixedMixtureOfChanges_GivesNoIndexTwiceAndSurvivesSnapshots()
    {
        Random random = new(77);
        ForwardingTableBuilder tables = new();
        ClusterState saved = _cluster.State;
        for (int step = 0; step < 1500; step++)
        {
            string name = $"n{random.Next(5)}";
            bool force = random.Next(3) == 0;
            NodeDefinition node = Define(name);
            _cluster.Wait(500).Apply(random.Next(12) switch
            {
                < 2 => new NodeRegister(name, _cluster.Seen(name), node.Describe(1), Serving: true),
                < 5 => new NodeSecondAddress(name, _cluster.Seen(name), node.SecondAddress, force ? ["web"] : []),
                5 => new DefineNode(node),
                6 => new ApplySettings(
                    _cluster.State.Baseline with { Nodes = [node, Define($"x{random.Next(2)}")] }, [], true,
                    force ? Overrides.Force : Overrides.None),
                7 => new NodeDown(name, _cluster.Seen(name), force ? DownReason.AddressLost : DownReason.Leaving),
                8 => new NodeRoutable(name, _cluster.Seen(name)),
                9 when force => RestoreState.Of(saved, force: true),
                _ => new RemoveNode(name, Force: true),
            });
            ClusterState state = _cluster.State with { Events = [] };
            saved = step % 7 == 0 ? state : saved;
            ClusterStateMachine restored = new();
            restored.Restore(state.AppliedIndex, StateSnapshotCodec.Encode(state));

            restored.Current.AddressHolders.Should().Equal(state.AddressHolders);
            restored.Current.Size.TotalBytes.Should().Be(state.Size.TotalBytes);
            tables.Next(state).Nodes.Select(row => row.Index).Should().OnlyHaveUniqueItems();
        }

        NodeDefinition Define(string name)
        {
            IPAddress[] both = [IPAddress.Parse($"10.0.1.{random.Next(1, 5)}"), IPAddress.Parse($"fd00::{random.Next(1, 5)}")];
            random.Shuffle(both);
            return new(name, both[0], (ushort)random.Next(2), 100, []) { SecondAddress = random.Next(4) == 0 ? null : both[1] };
        }
    }

    [Theory]
    [InlineData("none", false)]
    [InlineData("failing", false)]
    [InlineData("backup", false)]
    [InlineData("second", true)]
    [InlineData("separate", true)]
    public void Guard_LastWorkingSecondAddress_NeedsForceOrAnotherNode(string other, bool isAllowed)
    {
        _cluster.Route("b", other == "separate" ? "fd00::7" : "10.0.1.7");
        if (other is "failing" or "backup" or "second")
            Report("b", Reported, other == "failing" ? ["web"] : []);
        ServiceDefinition web = other == "backup" ? Cluster.Web with { BackupNodes = ["b"] } : Cluster.Web;
        _cluster.Apply(new ApplySettings(_cluster.State.Baseline with { Services = [web] }, [], Prune: false, Overrides.None));
        ApplySettings omit = new(_cluster.State.Baseline with { Nodes = [Dual with { SecondAddress = null }] }, [], false, Overrides.None);

        Command[] commands =
            [omit, new DrainNode("a", Force: false), omit with { Overrides = Overrides.Force }, new DrainNode("a", Force: true)];

        commands.Select(command => CommandPreview.Of(_cluster.State, new CommandEnvelope(command)).Answer.IsOk)
            .Should().Equal(isAllowed, isAllowed, true, true);
    }

    [Fact]
    public void Apply_NodeAtTheLastSecondAddressOfAGaleNode_TakesItWithoutForce()
    {
        Report("node-1", Reported);
        ApplyFile();

        ApplyFile(new NodeDefinition("b", Reported, 0, 100, []));

        _cluster.State.NodesAt(Reported).Single().Name.Should().Be("b");
    }

    [Fact]
    public void Table_SecondAddressVanishesOrIsRemovedWhileFailing_MovesDatagrams()
    {
        Report("node-1", Reported);
        Report("a", Dual.SecondAddress, "web");

        Report("node-1", address: null);
        ApplyFile(Dual with { SecondAddress = null });

        _cluster.Table().Nodes.Where(row => row.IsFormer).Select(row => row.Flows)
            .Should().Equal(NodeFlows.KeepConnections, NodeFlows.KeepConnections);
    }

    [Fact]
    public void Claim_SecondAddressOfAnotherGaleNode_SucceedsOnceThatIsDown()
    {
        Report("node-1", Reported);
        _cluster.Route("b", "10.0.1.7");
        Report("b", Reported).IsOk.Should().BeFalse();

        _cluster.Down("node-1");
        Report("b", Reported);

        _cluster.State.NodesAt(Reported).Single().Name.Should().Be("b");
    }

    [Theory]
    [InlineData("service")]
    [InlineData("address")]
    [InlineData("list")]
    public void Apply_ServiceBeginsToUseASecondAddress_AwaitsItsCheck(string added)
    {
        ServiceDefinition shop = Cluster.Shared("shop", 81, "192.0.2.50", "fd00::50");
        if (added != "service")
        {
            _cluster.Apply(new AddService(
                added == "list" ? shop with { Nodes = new([new("node-1")]) } : Cluster.Shared("shop", 81, "192.0.2.50")));
            _cluster.Pass("shop");
        }

        _cluster.Node("a").SecondNotServing.Should().BeEmpty();

        _cluster.Apply(added == "service" ? new AddService(shop) : (Command)new ReplaceService(shop));

        _cluster.Node("a").SecondNotServing.Should().Equal("shop");
        _cluster.State.Services["shop"].CheckChange.Should().Be(_cluster.State.AppliedIndex);
    }

    [Fact]
    public void Define_FurtherService_AwaitsItsCheckAtTheSecondAddress()
    {
        _cluster.Apply(new DefineNode(Dual with { Services = ["web"] }));
        _cluster.Apply(new AddService(Cluster.Shared("shop", 81, "fd00::50")));

        _cluster.Apply(new DefineNode(Dual));

        _cluster.Node("a").SecondNotServing.Should().Equal("shop");
    }

    [Fact]
    public void Apply_OtherKeyOfTheNodeChanges_ItsSecondAddressStaysInUse()
    {
        ApplyFile(Dual with { Weight = 50 });

        _cluster.State.Services["web"].UsesSecondOf(_cluster.Node("a")).Should().BeTrue();
    }

    [Fact]
    public void Guard_ServiceGivesUpThatIpVersion_NeedsNoForce()
    {
        ClusterSettings file = _cluster.State.Baseline with { Services = [Cluster.Service("web", 8080, "192.0.2.50")] };

        _cluster.Apply(new ApplySettings(file, [], Prune: false, Overrides.None)).IsOk.Should().BeTrue();
    }

    [Fact]
    public void Apply_RenamedServiceGetsTheNode_AwaitsItsCheckAtTheSecondAddress()
    {
        ClusterSettings file = _cluster.State.Baseline;
        ServiceDefinition shop = Cluster.Shared("shop", 81, "192.0.2.50", "fd00::50");
        _cluster.Route("early", "10.0.1.2", 100, "store", "web");
        Report("early", Reported).IsOk.Should().BeTrue();
        Add(shop);
        _cluster.Pass("shop");

        Add(shop with { Name = "store" });

        _cluster.Node("early").SecondNotServing.Should().Equal("store");

        void Add(ServiceDefinition service) => _cluster.Apply(
            new ApplySettings(file with { Services = [service, .. file.Services] }, [], Prune: false, Overrides.None))
                .IsOk.Should().BeTrue();
    }

    private CommandAnswer Report(string node, IPAddress? address, params string[] failing) =>
        _cluster.Apply(new NodeSecondAddress(node, _cluster.Seen(node), address, [.. failing]));

    private void ApplyFile(params NodeDefinition[] nodes) =>
        _cluster.Apply(new ApplySettings(_cluster.State.Baseline with { Nodes = [.. nodes] }, [], Prune: false, Overrides.None))
            .Should().Match<CommandAnswer>(answer => answer.IsOk);
}
