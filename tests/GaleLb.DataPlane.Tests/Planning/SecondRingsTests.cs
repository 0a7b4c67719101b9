using System.Net;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Planning;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.State.Forwarding;
using GaleLb.State.Scheduling;

namespace GaleLb.DataPlane.Tests.Planning;

/// <summary>Nodes 1 and 2 have the second addresses 11 and 12. Node 3 has none.</summary>
public sealed class SecondRingsTests
{
    private static readonly LocalBinding Self = new([IPAddress.Parse("192.0.2.1"), IPAddress.Parse("2001:db8::1")]);

    private static readonly NodeRow[] Nodes =
    [
        .. Enumerable.Range(1, 3).Select(n => Tables.Node(n, IPAddress.Parse($"10.0.0.{n}"))),
        Tables.Node(11, IPAddress.Parse("fd00::1")) with { SecondOf = new(1) },
        Tables.Node(12, IPAddress.Parse("fd00::2")) with { SecondOf = new(2), FailingServices = [new(2)] },
    ];

    [Theory]
    [InlineData(1, ForwardingMode.L4, new[] { 11, 12, 3 })]
    [InlineData(2, ForwardingMode.L4, new[] { 11, 2, 3 })]
    [InlineData(1, ForwardingMode.L3, new[] { 1, 2, 3 })]
    [InlineData(1, ForwardingMode.L2, new[] { 1, 2, 3 })]
    public void Plan_ServiceOfBothVersions_GivesWorkingSecondAddressesTheSlotsOfTheirNodes(int id, ForwardingMode mode, int[] ofSix)
    {
        MapImage image = new();
        ForwardingTable table =
            Tables.Of(1, [Tables.Service(id, null, 80, 1).With(d => d with { Forwarding = mode })], [Tables.Ring(1, 1, 2, 3)], Nodes);

        foreach (MapOperation step in Planner.Plan(image, table, Self, 0, 0))
            image.Record(step, 0);

        image.Services.Should().HaveCount(2).And.AllSatisfy(service => image.Rings[new((int)service.Value.Ring)]
            .SequenceEqual(Tables.Ring(1, service.Key.Address.IsIPv4 ? [1, 2, 3] : ofSix).Slots).Should().BeTrue());
        Planner.Plan(image, table, Self, 0, 0).Should().BeEmpty();
    }

    [Fact]
    public void Plan_Persistence_HasThePrefixOfEachVersion()
    {
        ServiceRow row = Tables.Service(7, null, 80, 1)
            .With(d => d with { Scheduler = Scheduler.RoundRobin, Persistence = new(60_000, 24, 64) });
        const GaleServiceExtra extras = GaleServiceExtra.Turns | GaleServiceExtra.Persistence;

        Planner.Plan(new(), Tables.Of(1, [row], [Tables.Ring(1, 1, 3)], Nodes), Self, 0, 0).OfType<WriteService>()
            .Select(s => $"{s.Key.Address.IsIPv4} {s.Value.ClientBits} {s.Value.Persistence} {s.Value.FirstId} {s.Value.Extras}")
            .Should().BeEquivalentTo($"True 120 60 7 {extras}", $"False 64 60 7 {extras}");
    }

    [Fact]
    public void Plan_LeastConnections_NamesBothAddressesOfAMember()
    {
        RingRow ring = Tables.Ring(1, 1, 3) with { Weights = [new(new(1), 100), new(new(3), 100)] };
        ForwardingTable table = Tables.Of(
            1, [Tables.Service(1, null, 80, 1).With(d => d with { Scheduler = Scheduler.LeastConnections })], [ring], Nodes);

        Planner.Plan(new(), table, Self, 0, 0).OfType<WriteMember>().Select(step => step.Value.NodeIndex).Should().Equal(0xB0001u, 3u);
    }

    [Fact]
    public void Rings_MoreThanTheMapHolds_AreLeftOutWithAWarning()
    {
        RingRow ring = Tables.Ring(1, 1);
        int[] ids = [.. Enumerable.Range(1, 300)];
        ForwardingTable table = Tables.Of(
            1, ids.Select(n => Tables.Service(n, null, (ushort)n, (uint)n)), ids.Select(n => ring with { Id = new((uint)n) }), Nodes);

        SecondRings seconds = new(table, Self);

        seconds.Rings.Count.Should().Be(212);
        seconds.Warnings.Single().Should().StartWith("88 services");
    }
}
