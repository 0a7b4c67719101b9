using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Planning;
using GaleLb.State.Forwarding;
using static GaleLb.DataPlane.Tests.Support.Tables;

namespace GaleLb.DataPlane.Tests.Planning;

/// <summary>Tests services with a port range. They have one service entry, and port blocks that refer to it.</summary>
public sealed class RangePlanTests
{
    private static readonly IPAddress Self = IPAddress.Parse("192.0.2.1");
    private static readonly LocalBinding Binding = new([Self]);

    private readonly MapImage _image = new();

    [Fact]
    public void Plan_NewRange_WritesItsEntryThenItsPortsThenTheSwitch()
    {
        ImmutableArray<MapOperation> plan = Apply(Of(1, [Range(1, null, 10000, 10999)], [], []));

        plan[0].Should().BeOfType<WriteService>().Which.Key.Range.Should().Be(1);
        plan[1..^1].Should().AllBeOfType<WriteRange>().And.HaveCount(GaleRangeKey.Cover(default, 6, 10000, 10999).Count());
        plan[^1].Should().Be(new LookIntoRanges(true));
        Apply(Of(2, [Range(1, null, 10000, 10999)], [], [])).Should().BeEmpty();
    }

    [Fact]
    public void Plan_RangeWhoseNodesChange_IsASingleWrite()
    {
        NodeRow[] nodes = [Node(0, IPAddress.Parse("10.0.0.1")), Node(1, IPAddress.Parse("10.0.0.2"))];
        Apply(Of(1, [Range(1, null, 10000, 10999, ring: 1)], [Ring(1, 0)], nodes));

        Apply(Of(2, [Range(1, null, 10000, 10999, ring: 2)], [Ring(2, 0, 1)], nodes))
            .Select(o => o.GetType().Name).Should().Equal(nameof(WriteRing), nameof(WriteService), nameof(RetireRing));
    }

    [Fact]
    public void Plan_RangeThatIsNoMore_IsSwitchedOffFirst()
    {
        Apply(Of(1, [Range(1, null, 10000, 10001)], [], []));

        Apply(Of(2, [], [], [])).Select(o => o.GetType().Name).Should().Equal(
            nameof(LookIntoRanges), nameof(RemoveRange), nameof(RemoveServiceEntry));
        (_image.Ranges.Count, _image.Services.Count, _image.RangesLookedInto).Should().Be((0, 0, false));
    }

    /// <summary>
    /// Only a replica knows the addresses that "self" stands for. For each port, a service with an explicit address takes precedence there.
    /// </summary>
    [Fact]
    public void Plan_ServiceOfAnOwnAddressWithinARangeOfSelf_HasItsPortAlone()
    {
        ForwardingTable table = Of(1, [Range(1, null, 100, 200), Service(2, Self, 150, null), Range(3, Self, 190, 210)], [], []);

        Apply(table);

        (Holder(99), Holder(100), Holder(149), Holder(150), Holder(151), Holder(189), Holder(190), Holder(210), Holder(211))
            .Should().Be((null, 1, 1, 2, 1, 1, 3, 3, null));
        Planner.Overlaps(table, Binding).Should().Equal(
            "service service-1 gets nothing at 192.0.2.1 port 150 Tcp: that is service service-2's",
            "service service-1 gets nothing at 192.0.2.1 port 190-200 Tcp: that is service service-3's");
    }

    [Fact]
    public void Plan_PortOfSelfWithinARangeOfAnOwnAddress_GetsNothing()
    {
        Apply(Of(1, [Service(1, null, 150, null), Range(2, Self, 100, 200)], [], []));

        Holder(150).Should().Be(2);
    }

    [Fact]
    public void Plan_RangesThatBeginWithTheSamePort_EachHaveTheirOwnPorts()
    {
        Apply(Of(1, [Range(1, null, 100, 300), Range(2, Self, 100, 200)], [], []));

        (Holder(100), Holder(200), Holder(201), Holder(300), Holder(301)).Should().Be((2, 2, 1, 1, null));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Plan_AnyRanges_LeadEveryPortToItsService(int seed)
    {
        Random random = new(seed);
        for (ulong index = 1; index <= 5; index++)
        {
            List<ServiceRow> rows = [];
            for (int port = random.Next(1, 500), id = 1; port < 65_536; port += random.Next(1, 9000), id++)
            {
                int last = Math.Min(65_535, port + (random.Next(3) == 0 ? 0 : random.Next(1, 9000)));
                rows.Add(Range(id, null, (ushort)port, (ushort)last));
                port = last + 1;
            }

            Apply(Of(index, rows, [], []));

            // Testing every port would take too long. This tests both ends, where errors are most likely, and the ports around them.
            foreach (int port in rows.SelectMany(
                r => new[] { r.Port - 1, r.Port, (r.Port + r.Ports.Last) / 2, r.Ports.Last, r.Ports.Last + 1 })
                .Where(p => p is > 0 and < 65_536))
            {
                Holder((ushort)port).Should().Be(rows.Find(r => r.Has(port))?.Id.Value, $"port {port}, seed {seed}");
            }
        }
    }

    /// <summary>If the map is full, the other services must still follow changes of their nodes.</summary>
    [Fact]
    public void Plan_MoreAddressesThanTheMapHolds_LeavesOutTheRestAndSaysSo()
    {
        LocalBinding many = new([.. Enumerable.Range(1, 9).Select(i => IPAddress.Parse($"192.0.2.{i}"))]);
        ForwardingTable table = Of(1, Enumerable.Range(1, 512).Select(i => Service(i, null, (ushort)i, null)), [], []);

        Planner.Plan(_image, table, many, 0, 0).OfType<WriteService>().Should().HaveCount(GaleLimit.ServicesMax);

        Planner.Overlaps(table, many).Should().Equal(
            $"{(9 * 512) - GaleLimit.ServicesMax} addresses of services get nothing here: the kernel's maps hold {GaleLimit.ServicesMax} "
            + "addresses with their ports");
    }

    [Fact]
    public void Plan_List_HasOneEntryForItsPortsAndLeavesThoseBetween()
    {
        Apply(Of(1, [List(1, null, 443, 80, 8443), Service(2, null, 100, null)], [], []));

        (Holder(79), Holder(80), Holder(81), Holder(100), Holder(443), Holder(444), Holder(8443))
            .Should().Be((null, 1, null, 2, 1, null, 1));
        _image.Services.Should().HaveCount(2);
    }

    [Theory]
    [InlineData(80, false, 0, GaleServiceFlag.Range)]
    [InlineData(80, true, 80, GaleServiceFlag.TargetPort)]
    [InlineData(8080, true, 8080, GaleServiceFlag.TargetPort)]
    [InlineData(8080, false, 8080, GaleServiceFlag.None)]
    public void Plan_List_KeepsThePortsUnlessItHasATargetPort(ushort target, bool isSet, ushort stored, GaleServiceFlag flag)
    {
        Apply(Of(1, [List(1, null, 80, 443).With(d => d with { TargetPort = target, TargetPortSet = isSet })], [], []));

        GaleService entry = _image.Services.Values.Single();
        (entry.TargetPort.Host, entry.Flags & (GaleServiceFlag.Range | GaleServiceFlag.TargetPort)).Should().Be((stored, flag));
    }

    [Fact]
    public void Plan_ListOfSelfBesideARangeOfAnOwnAddress_KeepsItsOtherPorts()
    {
        ForwardingTable table = Of(1, [List(1, null, 150, 80), Range(2, Self, 100, 200)], [], []);

        Apply(table);

        (Holder(80), Holder(150)).Should().Be((1, 2));
        Planner.Overlaps(table, Binding).Should()
            .Equal("service service-1 gets nothing at 192.0.2.1 port 150 Tcp: that is service service-2's");
    }

    [Fact]
    public void Plan_FromOnePortToListsAndBack_NeverLosesThatPort()
    {
        Apply(Of(1, [Service(1, null, 80, null)], [], []));
        ushort[][] steps = [[80, 443], [443, 80], [80]];

        foreach (ushort[] ports in steps)
        {
            foreach (MapOperation operation in Planner.Plan(_image, Of(2, [List(1, null, ports)], [], []), Binding, 0, 0))
            {
                _image.Record(operation, 0);
                Holder(80).Should().Be(1, $"after {operation}");
            }
        }

        Holder(443).Should().BeNull();
    }

    private static ServiceRow List(int id, IPAddress? address, params ushort[] ports) =>
        Service(id, address, ports[0], null, ports[0]).With(d => d with { FurtherPorts = [.. ports[1..]], TargetPortSet = false });

    private static ServiceRow Range(int id, IPAddress? address, ushort first, ushort last, uint? ring = null) =>
        Service(id, address, first, ring, first).With(d => d with { LastPort = last });

    private ImmutableArray<MapOperation> Apply(ForwardingTable table)
    {
        ImmutableArray<MapOperation> plan = Planner.Plan(_image, table, Binding, 0, 0);
        foreach (MapOperation operation in plan)
            _image.Record(operation, 0);
        return plan;
    }

    /// <summary>Looks up a port as the programs do: first the exact port, then the longest block that contains it.</summary>
    private int? Holder(ushort port)
    {
        GaleServiceKey exact = new() { Address = GaleAddress.From(Self), Port = new Be16(port), Protocol = 6 };
        if (_image.Services.TryGetValue(exact, out GaleService service))
            return service.ServiceId;
        for (int bits = 16; bits >= 0; bits--)
        {
            GaleRangeKey block = new()
            {
                PrefixLength = 144 + (uint)bits,
                Address = exact.Address,
                Protocol = 6,
                Port = new Be16((ushort)(port >> (16 - bits) << (16 - bits))),
            };
            if (_image.Ranges.TryGetValue(block, out ushort first))
                return _image.Services[exact with { Port = new Be16(first), Range = 1 }].ServiceId;
        }

        return null;
    }
}
