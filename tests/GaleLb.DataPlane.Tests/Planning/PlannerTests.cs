using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Planning;
using GaleLb.State.Blocks;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using static GaleLb.DataPlane.Tests.Support.Tables;

namespace GaleLb.DataPlane.Tests.Planning;

public sealed class PlannerTests
{
    private const long GraceMs = 1000;
    private static readonly IPAddress SelfOne = IPAddress.Parse("192.0.2.1");
    private static readonly IPAddress VipOne = IPAddress.Parse("198.51.100.1");
    private static readonly LocalBinding Binding = new([SelfOne]);
    private static readonly IPAddress[] Addresses = [.. Enumerable.Range(1, 40).Select(i => IPAddress.Parse($"10.0.0.{i}"))];

    private readonly MapImage _image = new();
    private long _nowMs = 10_000;

    [Fact]
    public void Plan_WithAnotherHashSeed_WritesItOnce()
    {
        ForwardingTable table = Of(1, [], [], []) with { HashSeed = 7 };
        Apply(table).Should().Equal(new WriteHashSeed(7));
        Apply(table).Should().BeEmpty();
    }

    [Fact]
    public void Plan_FirstTable_WritesRingThenNodesThenService()
    {
        Apply(Of(1, [Service(0, null, 80, 0)], [Ring(0, 0, 1)], [Node(0, Addresses[0]), Node(1, Addresses[1])]))
            .Select(o => o.GetType().Name).Should().Equal(
                nameof(WriteRing), nameof(ClearNextHop), nameof(WriteNode), nameof(ClearNextHop), nameof(WriteNode), nameof(WriteService));
    }

    [Theory]
    [InlineData(ForwardingMode.L4)]
    [InlineData(ForwardingMode.L3)]
    [InlineData(ForwardingMode.L2)]
    public void Plan_NodeIsRenamedOrReplacedButKeepsItsRow_LeavesItsEntries(ForwardingMode mode)
    {
        ServiceRow service = Service(0, VipOne, 80, 0).With(d => d with { Forwarding = mode });
        NodeRow node = Node(0, Addresses[0]), twin = Node(1, Addresses[0], generation: 2) with { Name = node.Name };
        Apply(Of(1, [service.With(d => d with { Name = "former" })], [Ring(0, 0)], [node with { Name = "former" }]));

        Apply(Of(2, [service], [Ring(0, 0)], [node])).Should().BeEmpty();
        ImmutableArray<MapOperation> plan = Apply(Of(3, [service], [Ring(0, 1)], [node, twin]));

        plan.OfType<WriteNode>().Select(write => write.Index).Should().Equal(twin.Index);
        plan.Should().NotContain(new ClearNextHop(node.Index));
    }

    [Fact]
    public void Plan_SameTableAgain_DoesNothing()
    {
        ForwardingTable table = Of(1, [Service(0, null, 80, 0), Service(1, VipOne, 80, 0)], [Ring(0, 0)], [Node(0, Addresses[0])]);
        Apply(table);
        Apply(table with { Index = new LogIndex(2) }).Should().BeEmpty();
    }

    [Fact]
    public void Plan_ServiceOfSelf_HasEveryOwnAddress()
    {
        LocalBinding two = new([SelfOne, IPAddress.Parse("2001:db8::1")]);
        ImmutableArray<MapOperation> plan = Planner.Plan(_image, Of(1, [Service(0, null, 80, null)], [], []), two, _nowMs, GraceMs);
        plan.OfType<WriteService>().Select(s => $"{s.Key.Address} {s.Key.Port} {s.Key.Protocol}")
            .Should().Equal("192.0.2.1 80 6", "2001:db8::1 80 6");
    }

    [Fact]
    public void Plan_ServiceOfExplicitAddress_AlsoAnswersPing()
    {
        ImmutableArray<MapOperation> plan = Apply(Of(1, [Service(3, VipOne, 80, null)], [], []));
        plan.OfType<WriteService>().Select(s => $"{s.Key.Address} {s.Key.Port} {s.Key.Protocol}")
            .Should().Equal("198.51.100.1 0 1", "198.51.100.1 80 6");
    }

    [Fact]
    public void Plan_ServiceWithoutRing_HasNoRing() =>
        Apply(Of(1, [Service(0, null, 80, null)], [], [])).OfType<WriteService>().Single().Value.Ring.Should().Be(GaleLimit.RingNone);

    [Fact]
    public void Plan_TwoServicesOfOneRing_WriteItOnce() =>
        Apply(Of(1, [Service(0, null, 80, 0), Service(1, null, 81, 0)], [Ring(0, 0)], [Node(0, Addresses[0])])).OfType<WriteRing>()
            .Should().HaveCount(1);

    [Fact]
    public void Plan_RingUnderAnotherIdWithSameContent_IsNotWritten()
    {
        Apply(Of(1, [Service(0, null, 80, 0)], [Ring(0, 0, 1)], [Node(0, Addresses[0]), Node(1, Addresses[1])]));
        Apply(Of(2, [Service(0, null, 80, 7)], [Ring(7, 0, 1)], [Node(0, Addresses[0]), Node(1, Addresses[1])])).Should().BeEmpty();
    }

    [Fact]
    public void Plan_RingThatNoServiceNames_IsNotWritten() =>
        Apply(Of(1, [], [Ring(0, 0)], [Node(0, Addresses[0])])).OfType<WriteRing>().Should().BeEmpty();

    [Fact]
    public void Plan_RetiredSlot_IsReusedOnlyAfterItsGrace()
    {
        RingSlot SlotOf(ImmutableArray<MapOperation> plan) => plan.OfType<WriteRing>().Single().Slot;
        NodeRow[] nodes = [Node(0, Addresses[0]), Node(1, Addresses[1]), Node(2, Addresses[2])];
        ForwardingTable Table(ulong index, params int[] ring) => Of(index, [Service(0, null, 80, 0)], [Ring(0, ring)], nodes);

        SlotOf(Apply(Table(1, 0))).Should().Be(new RingSlot(0));
        SlotOf(Apply(Table(2, 1))).Should().Be(new RingSlot(1));
        _nowMs += GraceMs - 1;
        SlotOf(Apply(Table(3, 2))).Should().Be(new RingSlot(2));
        _nowMs += 1;
        SlotOf(Apply(Table(4, 0, 1))).Should().Be(new RingSlot(0));
    }

    [Fact]
    public void Plan_SlotThatIsBeingEmptied_IsPassedOver()
    {
        _image.Retired[new RingSlot(0)] = MapImage.Releasing;
        _nowMs = 10 * GraceMs;

        Apply(Of(1, [Service(0, null, 80, 0)], [Ring(0, 0)], [Node(0, Addresses[0])])).OfType<WriteRing>().Single().Slot
            .Should().Be(new RingSlot(1));
    }

    [Fact]
    public void Plan_PlaceTakenOverBySomebodyElse_IsEmptiedWhileRingsMove()
    {
        Apply(Of(1, [Service(0, null, 80, 0)], [Ring(0, 0, 1)], [Node(0, Addresses[0]), Node(1, Addresses[1])]));
        ImmutableArray<MapOperation> plan =
            Apply(Of(2, [Service(0, null, 80, 0)], [Ring(0, 0, 0, 1)], [Node(0, Addresses[2], generation: 2), Node(1, Addresses[1])]));
        plan.Select(o => o switch { WriteNode { Value.Flags: GaleNodeFlag.None } => "empty", _ => o.GetType().Name }).Should().Equal(
            nameof(WriteRing), "empty", nameof(WriteService), nameof(ClearNextHop), nameof(WriteNode), nameof(RetireRing));
    }

    [Fact]
    public void Plan_NodeGivenUp_IsMarkedInPlace()
    {
        Apply(Of(1, [Service(0, null, 80, 0)], [Ring(0, 0)], [Node(0, Addresses[0])]));
        ImmutableArray<MapOperation> plan = Apply(
            Of(2, [Service(0, null, 80, null)], [], [Node(0, Addresses[0], flows: NodeFlows.Refuse)]));
        plan.OfType<WriteNode>().Single().Value.Flags.Should().Be(GaleNodeFlag.Valid | GaleNodeFlag.Refuse);
    }

    [Fact]
    public void Plan_NodeAboutToStop_IsMarkedOnceTheRingsHaveMoved()
    {
        Apply(Of(1, [Service(0, null, 80, 0)], [Ring(0, 0, 1)], [Node(0, Addresses[0]), Node(1, Addresses[1])]));
        ImmutableArray<MapOperation> plan = Apply(
            Of(
                2, [Service(0, null, 80, 0)], [Ring(0, 1)],
                [Node(0, Addresses[0], flows: NodeFlows.KeepConnections), Node(1, Addresses[1])]));
        plan.OfType<WriteNode>().Single().Value.Flags.Should().Be(GaleNodeFlag.Valid | GaleNodeFlag.Leaving);
        plan.Select(o => o.GetType().Name).Should().Equal(nameof(WriteRing), nameof(WriteService), nameof(WriteNode), nameof(RetireRing));
    }

    [Fact]
    public void Plan_DrainAndUndrain_KeepTheClientsWhileTheRingLacksTheirNode()
    {
        NodeRow first = Node(0, Addresses[0]), second = Node(1, Addresses[1], generation: 2);
        ForwardingTable both = Of(1, [Service(7, null, 80, 0)], [Ring(0, 0, 1)], [first, second]);
        ForwardingTable drained = both with { Rings = [Ring(0, 1)], Nodes = [first with { DrainedServices = [new ServiceId(7)] }, second] };
        Apply(both);

        Steps(Apply(drained)).Should().Equal("drains 7", "service");
        Apply(drained).Should().BeEmpty();
        Steps(Apply(both)).Should().Equal("service", "drains ");
        Apply(both).Should().BeEmpty();

        static IEnumerable<string> Steps(ImmutableArray<MapOperation> plan) => plan.Where(step => step is WriteDrains or WriteService)
            .Select(step => step is WriteDrains drains ? $"drains {string.Join(' ', drains.Services.Select(id => id.Value))}" : "service");
    }

    [Theory]
    [InlineData(true, GaleServiceExtra.Cookies)]
    [InlineData(false, GaleServiceExtra.None)]
    public void Plan_ServiceThatMayUseSynCookies_GetsThem(bool mayUse, GaleServiceExtra extras)
    {
        ServiceRow row = Service(3, IPAddress.Parse("203.0.113.1"), 80, 0).With(d => d with { Forwarding = ForwardingMode.L4 });

        Apply(Of(1, [row with { SynCookies = mayUse }], [Ring(0, 0)], [Node(0, Addresses[0])])).OfType<WriteService>()
            .Where(step => step.Key.Protocol == (byte)Protocol.Tcp).Select(step => step.Value.Extras).Distinct().Should().Equal(extras);
    }

    [Fact]
    public void Plan_SharedPersistence_JoinsOnlyServicesWithThatKeyAndTheSameAddresses()
    {
        IPAddress one = IPAddress.Parse("203.0.113.1"), other = IPAddress.Parse("203.0.113.2");
        ServiceRow[] rows = [Row(3, one, shared: false), Row(4, one, shared: true), Row(5, other, shared: true), Row(6, one, shared: true)];

        Apply(Of(1, [.. rows], [Ring(0, 0)], [Node(0, Addresses[0])])).OfType<WriteService>()
            .Where(step => step.Value.Extras != GaleServiceExtra.None).Select(step => $"{step.Value.ServiceId}:{step.Value.FirstId}")
            .Distinct().Should().BeEquivalentTo("3:3", "4:4", "5:5", "6:4");

        static ServiceRow Row(ushort id, IPAddress address, bool shared) =>
            Service(id, address, id, 0).With(d => d with { Name = $"s{id}", Persistence = new(60_000) { IsShared = shared } });
    }

    [Fact]
    public void Plan_NodeLeavesAServiceAndReturns_IsNeverDepartedWhileTheRingHasIt()
    {
        NodeRow first = Node(0, Addresses[0]), second = Node(1, Addresses[1], generation: 2);
        ForwardingTable both = Of(1, [Service(7, null, 80, 0)], [Ring(0, 0, 1)], [first, second]);
        ForwardingTable left = both with { Rings = [Ring(0, 1)], Nodes = [first with { DepartedServices = [new ServiceId(7)] }, second] };
        Apply(both);

        Steps(Apply(left)).Should().ContainInOrder(nameof(WriteService), nameof(WriteDepartures));
        Apply(left).Should().BeEmpty();
        ImmutableArray<MapOperation> back = Apply(both);

        Steps(back).Should().ContainInOrder(nameof(WriteDepartures), nameof(WriteService));
        back.OfType<WriteDepartures>().Single().Services.Should().BeEmpty();
        back.OfType<WriteNode>().Single().Value.Flags.Should().Be(GaleNodeFlag.Valid);

        static IEnumerable<string> Steps(ImmutableArray<MapOperation> plan) => plan.Select(step => step.GetType().Name);
    }

    /// <summary>A floating address is added that belongs to one service, while another service uses every address of the machine.</summary>
    [Fact]
    public void Plan_TwoServicesOfOneAddressAndPort_TheOneWithTheAddressGetsItAndIsReported()
    {
        ForwardingTable table = Of(1, [Service(0, null, 80, null), Service(1, SelfOne, 80, null)], [], []);

        ImmutableArray<MapOperation> plan = Apply(table);

        plan.OfType<WriteService>().Single(o => o.Key.Port == new Be16(80)
            && o.Key.Address == GaleAddress.From(SelfOne)).Value.ServiceId.Should().Be(1);
        Planner.Overlaps(table, Binding)
            .Should().Equal("service service-0 gets nothing at 192.0.2.1 port 80 Tcp: that is service service-1's");
    }

    [Fact]
    public void Plan_ServiceOfUnknownRing_IsRefused()
    {
        Action apply = () => Apply(Of(1, [Service(0, null, 80, 4)], [], []));
        apply.Should().Throw<PlanException>().WithMessage("service service-0 names ring 4*");
    }

    [Fact]
    public void Plan_MoreRingsThanSlots_IsRefused()
    {
        for (int i = 0; i < GaleLimit.RingsMax; i++)
            _image.Retired[new RingSlot(i)] = _nowMs;
        Action apply = () => Apply(Of(1, [Service(0, null, 80, 0)], [Ring(0, 0)], [Node(0, Addresses[0])]));
        apply.Should().Throw<PlanException>().WithMessage("no free ring*");
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    [Trait("Category", "Extended")]
    public void Plan_AnyTwoTables_NeverShowAMixture(int seed)
    {
        Random random = new(seed);
        FakeMaps maps = new();
        ForwardingTable table = RandomTable(random, 0);
        foreach (MapOperation operation in Apply(table))
            maps.Do(operation);
        for (ulong index = 1; index <= 6; index++)
        {
            _nowMs += random.Next(2) * GraceMs;
            table = RandomTable(random, index);
            Step(maps, Apply(table));
        }
    }

    /// <summary>A new process can read the rings of an earlier process only with CAP_SYS_ADMIN.</summary>
    [Theory]
    [MemberData(nameof(Seeds))]
    [Trait("Category", "Extended")]
    public void Plan_BesideRingsThatCannotBeRead_NeverShowsAMixture(int seed)
    {
        Random random = new(seed);
        FakeMaps maps = new();
        foreach (MapOperation operation in Apply(RandomTable(random, 0)))
            maps.Do(operation);
        for (ulong index = 1; index <= 6; index++)
        {
            _nowMs += GraceMs;
            foreach (RingSlot slot in _image.Rings.Keys.ToArray())
                _image.Rings[slot] = [];
            Step(maps, Apply(RandomTable(random, index)));
        }
    }

    public static TheoryData<int> Seeds() => [.. Enumerable.Range(1, 25)];

    /// <summary>
    /// Checks that, after every operation, the packets of each service follow either the old or the new table. If a node slot is
    /// reassigned, they may also be dropped.
    /// </summary>
    private static void Step(FakeMaps maps, ImmutableArray<MapOperation> plan)
    {
        FakeMaps done = maps.Copy();
        foreach (MapOperation operation in plan)
            done.Do(operation);
        GaleServiceKey[] keys = [.. maps.Services.Union(done.Services)];
        Dictionary<GaleServiceKey, (GaleNode[]? Before, GaleNode[]? After)> allowed = keys.ToDictionary(
            k => k, k => (maps.View(k), done.View(k)));
        foreach (MapOperation operation in plan)
        {
            maps.Do(operation);
            foreach (GaleServiceKey key in keys)
            {
                GaleNode[]? view = maps.View(key);
                (Agrees(view, allowed[key].Before) || Agrees(view, allowed[key].After))
                    .Should().BeTrue("after {0} {1} is neither old nor new", operation, key);
            }
        }
    }

    private static bool Agrees(GaleNode[]? view, GaleNode[]? table)
    {
        if (view is null || table is null)
            return view is null && table is null;
        if (view.Length != table.Length)
            return false;
        for (int i = 0; i < view.Length; i++)
        {
            // The node may be marked as given up or not. Only a different node would be a mixture.
            if (view[i].IsOtherThan(table[i]) && view[i] != default)
                return false;
        }

        return true;
    }

    private static ForwardingTable RandomTable(Random random, ulong index)
    {
        List<NodeRow> nodes = [];
        for (int i = 0; i < 5; i++)
        {
            if (random.Next(4) > 0)
                nodes.Add(Node(i, Addresses[random.Next(6)], (uint)random.Next(1, 3)));
        }

        List<RingRow> rings = [];
        for (uint id = 0; id < 2 && nodes.Count > 0; id++)
            rings.Add(Ring(id, [.. Enumerable.Range(0, random.Next(1, 4)).Select(_ => (int)nodes[random.Next(nodes.Count)].Index.Value)]));
        List<ServiceRow> services = [];
        for (int i = 0; i < 3; i++)
        {
            if (random.Next(4) > 0)
            {
                ServiceRow service = Service(
                    i, null, (ushort)(80 + i), rings.Count > 0 && random.Next(5) > 0 ? (uint)random.Next(rings.Count) : null);
                services.Add(service.With(d => d with { Forwarding = i == 0 ? ForwardingMode.L3 : ForwardingMode.L4 }));
            }
        }

        return Of(index, services, rings, nodes);
    }

    private ImmutableArray<MapOperation> Apply(ForwardingTable table)
    {
        ImmutableArray<MapOperation> plan = Planner.Plan(_image, table, Binding, _nowMs, GraceMs);
        foreach (MapOperation operation in plan)
            _image.Record(operation, _nowMs);
        return plan;
    }
}
