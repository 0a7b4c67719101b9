using GaleLb.Decisions.Preview;
using GaleLb.State.Commands;

namespace GaleLb.State.Tests.Preview;

public sealed class NewServicesTests
{
    private readonly Cluster _cluster = Cluster.Bootstrapped();

    [Fact]
    public void Describe_NoNodeListsTheService_SaysSoOnlyInADryRun()
    {
        _cluster.Route("a", "10.0.0.1", 100, "web");
        ClusterState before = _cluster.State;

        _cluster.Apply(new AddService(Cluster.Service("db", 5432))).IsOk.Should().BeTrue();

        ChangeOutcome.Describe(before, _cluster.State, isDryRun: true).Should().ContainSingle().Which.Should().Contain("db has no node");
        ChangeOutcome.Describe(before, _cluster.State, isDryRun: false).Should().BeEmpty();
    }

    [Theory]
    [InlineData(8, "node-8")]
    [InlineData(9, "node-8 and 1 more")]
    public void Describe_ManyNodes_NamesEightAndCountsTheOthers(int nodes, string end)
    {
        ClusterState before = _cluster.WithRoutable(nodes).State;

        _cluster.Apply(new AddService(Cluster.Shared("db", 5432))).IsOk.Should().BeTrue();

        NewServices.Describe(before, _cluster.State).First().Should().EndWith(end);
    }

    [Theory]
    [InlineData(20, 20)]
    [InlineData(25, 21)]
    public void Describe_ManyServices_NamesTwentyAndHasOneLineForTheOthers(int services, int lines)
    {
        ClusterState before = _cluster.State;

        _cluster.Apply(new Batch([.. Enumerable.Range(1, services).Select(n => new AddService(Cluster.Service($"s{n}", (ushort)n)))]));

        NewServices.Describe(before, _cluster.State, notesEmpty: true).Should().HaveCount(lines);
    }
}
