using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.State.Tests.Services;

/// <summary>With persistence_during_drain, the table names the services whose clients stay with a drained node.</summary>
public sealed class PersistentDrainTests
{
    private static readonly ServiceDefinition Web = Cluster.Web with { Persistence = new(60_000) { DuringDrain = true } };

    private readonly Cluster _cluster = Cluster.Bootstrapped(null, Cluster.Web, Cluster.Service("other", 81)).WithRoutable(3);

    public PersistentDrainTests()
    {
        _cluster.Apply(new ReplaceService(Web)).IsOk.Should().BeTrue();
        _cluster.Apply(new ReplaceService(Cluster.Service("other", 81) with { Persistence = new(60_000) })).IsOk.Should().BeTrue();
    }

    [Theory]
    [InlineData("drain")]
    [InlineData("weight 0")]
    [InlineData("listed weight 0")]
    [InlineData("asks for a drain")]
    public void Table_DrainedNode_KeepsOnlyTheClientsOfServicesWithTheKey(string how)
    {
        Kept().Should().BeEmpty();

        Apply(how);

        Kept().Should().Equal("node-1 web");
    }

    [Theory]
    [InlineData("undrain")]
    [InlineData("fails the check")]
    [InlineData("down")]
    [InlineData("ban")]
    [InlineData("not listed")]
    [InlineData("needless backup")]
    public void Table_DrainedNodeThatIsOutForAnotherReasonOrBack_KeepsNoClients(string how)
    {
        Apply("drain");

        Apply(how);

        Kept().Should().BeEmpty();
    }

    [Fact]
    public void Table_BypassedNodeThatIsDrained_KeepsNoClients()
    {
        Apply("bypass");

        Apply("drain");

        Kept().Should().BeEmpty();
    }

    [Fact]
    public void Digest_WithADrainedNode_DependsOnTheKey()
    {
        Apply("drain");
        string digest = _cluster.Table().Digest;

        _cluster.Apply(new ReplaceService(Web with { Persistence = new(60_000) })).IsOk.Should().BeTrue();

        _cluster.Table().Digest.Should().NotBe(digest);
    }

    [Fact]
    public void ReplaceService_BeforeTheStateVersion_CannotBeWritten() =>
        Cluster.BootstrappedAt(StateVersions.PersistentSessions - 1).Invoking(cluster => cluster.Apply(new ReplaceService(Web)))
            .Should().Throw<ArgumentException>().WithMessage("*cannot store the key persistence_during_drain*");

    [Fact]
    public void Table_ServiceWaitsForItsFirstChecks_KeepsNoClients()
    {
        Apply("drain");

        _cluster.Apply(new AddService(Web with { Name = "new", Port = 82, Nodes = Cluster.AllNodes })).IsOk.Should().BeTrue();

        Kept().Should().Equal("node-1 web");
    }

    private void Apply(string how) => _cluster.Apply(how switch
    {
        "drain" => new DrainNode("node-1", Force: false),
        "undrain" => new UndrainNode("node-1"),
        "weight 0" => new SetNodeWeight("node-1", 0, Force: false),
        "listed weight 0" => new ReplaceService(Web with { Nodes = NodeListTests.List("node-1=0", "node-2") }),
        "not listed" => new ReplaceService(Web with { Nodes = NodeListTests.List("node-2") }),
        "needless backup" => new ReplaceService(Web with { BackupNodes = ["node-1"] }),
        "asks for a drain" => new NodeDrainRequests("node-1", _cluster.Seen("node-1"), ["web"], ["web"]),
        "fails the check" => new NodeServiceHealth("node-1", _cluster.Seen("node-1"), ["web"]),
        "down" => new NodeDown("node-1", _cluster.Seen("node-1"), DownReason.Timeout),
        "ban" => new BanNode("node-1", DurationMs: null, "broken", Force: false),
        _ => (Command)new SetBypass("node-1", "web", IsBypassed: true),
    }).IsOk.Should().BeTrue();

    private IEnumerable<string> Kept()
    {
        ForwardingTable table = _cluster.Table();
        return table.Nodes.SelectMany(
            node => node.DrainedServices, (node, id) => $"{node.Name} {table.Services.Single(s => s.Id == id).Name}");
    }
}
