using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;

namespace GaleLb.State.Tests.Scheduling;

/// <summary>Tests what holds for every scheduler.</summary>
public sealed class SchedulersTests
{
    public static TheoryData<Scheduler> Values => [.. Enum.GetValues<Scheduler>()];

    [Fact]
    public void All_HasTheClassOfEachValue_InTheOrderOfTheirVersions()
    {
        Schedulers.All.Select(kind => kind.GetType().Name).Should().Equal(Enum.GetNames<Scheduler>().Select(name => $"{name}Scheduler"));
        Schedulers.All.Select(kind => kind.StateVersionMin).Should().BeInAscendingOrder();
        Schedulers.All.Select(kind => kind.Name).Should().OnlyHaveUniqueItems();
    }

    [Theory]
    [MemberData(nameof(Values))]
    public void Ring_OfAnyScheduler_IsFullOfNodesThatCanServe(Scheduler scheduler)
    {
        Cluster cluster = Cluster.Bootstrapped().WithRoutable(3);
        cluster.Apply(new AddService(Service(scheduler))).IsOk.Should().BeTrue();
        cluster.Pass("db");
        cluster.Apply(new DrainNode("node-1", Force: true)).IsOk.Should().BeTrue();

        cluster.Shares("db").Keys.Should().BeSubsetOf(["node-2", "node-3"]);
        cluster.Shares("db").Values.Sum().Should().Be(ForwardingTable.RingSlots);
    }

    /// <summary>Without the weights, the packet programs would choose by a hash.</summary>
    [Theory]
    [MemberData(nameof(Values))]
    public void Ring_OfAnyScheduler_HasWeightsExactlyForTheFewestConnections(Scheduler scheduler)
    {
        Cluster cluster = Cluster.Bootstrapped().WithRoutable(3);
        cluster.Apply(new AddService(Service(scheduler))).IsOk.Should().BeTrue();
        cluster.Pass("db");

        ForwardingTable table = cluster.Table();
        ServiceRow row = table.Services.Single(service => service.Name == "db");

        table.Rings.Single(ring => ring.Id == row.Ring).Weights.Should().HaveCount(row.Lookup == RingLookup.FewestConnections ? 3 : 0);
    }

    [Theory]
    [MemberData(nameof(Values))]
    public void CheckPolicy_KeysThatDoNotFitTheLookup_AreRefused(Scheduler scheduler)
    {
        ServiceDefinition service = Service(scheduler);
        RingLookup lookup = scheduler.Implementation().Lookup;

        if (lookup != RingLookup.Hash)
            RefusedKey(service with { Hash = HashPolicy.Source }).Should().Be("hash");
        if (lookup == RingLookup.FewestConnections)
        {
            RefusedKey(service with { Forwarding = ForwardingMode.L2 }).Should().Be("scheduler");
            RefusedKey(service with { Forwarding = ForwardingMode.L3, Hash = HashPolicy.Source }).Should().Be("scheduler");
            RefusedKey(service with { Protocol = Protocol.Udp, PerDatagram = true }).Should().Be("per_datagram");
        }

        RefusedKey(service).Should().BeNull();

        static string? RefusedKey(ServiceDefinition changed) => changed.CheckPolicy()?.Field;
    }

    [Theory]
    [InlineData(Scheduler.LeastConnections, "\"least_connections\" does not keep a client with one node; expected another scheduler")]
    [InlineData(Scheduler.RoundRobin, "\"round_robin\" uses no hash; expected persistence to keep clients with their node")]
    public void CheckPolicy_HashOfTheSource_NamesTheScheduler(Scheduler scheduler, string message) =>
        (Service(scheduler) with { Hash = HashPolicy.Source }).CheckPolicy()!.Value.Message.Should().StartWith(message);

    [Fact]
    public void CheckPolicy_PerDatagram_NamesTheSchedulersThatAllowIt()
    {
        string message = CheckDatagrams(Scheduler.First)!;

        message.Should().MatchRegex("expected the scheduler \"round_robin\", (\"\\w+\", )*\"maglev\"(, \"\\w+\")* or \"\\w+\"$");
        message.Split('"').Where((_, part) => part % 2 == 1).Should().BeEquivalentTo(
            Enum.GetValues<Scheduler>().Where(one => CheckDatagrams(one) is null).Select(one => one.Implementation().Name));

        static string? CheckDatagrams(Scheduler scheduler) =>
            (Service(scheduler) with { Protocol = Protocol.Udp, PerDatagram = true }).CheckPolicy()?.Message;
    }

    [Fact]
    public void Explanation_OfAnyScheduler_IsMissingOnlyForAHash() =>
        Schedulers.All.Should().OnlyContain(kind => (kind.Explanation == null) == (kind.Lookup == RingLookup.Hash));

    private static ServiceDefinition Service(Scheduler scheduler) => Cluster.Shared("db", 5432) with { Scheduler = scheduler };
}
