using GaleLb.Api;
using GaleLb.Kube.Model;
using GaleLb.Kube.Planning;
using GaleLb.Kube.Reconciling;

namespace GaleLb.Kube.Tests.Reconciling;

public sealed class OutageTests : IDisposable
{
    private const string Web = "prod.default.web.80-tcp", Address = "203.0.113.1";

    private readonly ReconcilerFixture _fixture = new();

    private Service Service => _fixture.Cluster.Snapshot.Services.Values.Single(service => service.Metadata.Name == "web");

    private string? Reason => ServiceStatusPatch.FindCondition(Service)?.Reason;

    public void Dispose() => _fixture.Dispose();

    [Theory]
    [InlineData("source_blocked", Web, null, null, true)]
    [InlineData("source_blocked", "prod.default.other.80-tcp", Address, null, false)]
    [InlineData("address_on_other_interface", "prod.default.other.80-tcp", Address, null, true)]
    [InlineData("no_nodes", Web, null, null, false)]
    [InlineData("address_unserved", null, Address, null, true)]
    [InlineData("address_unserved", null, "203.0.113.2", null, false)]
    [InlineData("address_unserved", null, null, null, true)]
    [InlineData("not_forwarding", null, null, "holder", true)]
    [InlineData("not_forwarding", null, null, "another", false)]
    public async Task Finding_BeginsAndEnds_IsInTheConditionOfTheServicesThatItHits(
        string code, string? service, string? subject, string? replica, bool hits)
    {
        await _fixture.ServeAsync();

        await RunAsync(Outage(code) with { Service = service, Subject = subject, Replica = replica });
        (Reason, Service.Status.LoadBalancer.Ingress.Single().Ip).Should().Be((hits ? "Outage" : "Served", Address));

        await RunAsync();
        Reason.Should().Be("Served");
    }

    [Theory]
    [InlineData("outage", "203.0.113.1", "Outage")]
    [InlineData("outage", "203.0.113.10", "Served")]
    [InlineData("risk", "203.0.113.1", "Served")]
    public async Task Conflict_ThatNamesAnAddress_CountsAsAnOutageOfThatOne(string severity, string address, string reason)
    {
        await _fixture.ServeAsync();

        await RunAsync(Outage("address_conflict") with { Severity = severity, Subjects = [address] });

        Reason.Should().Be(reason);
    }

    [Theory]
    [InlineData(Web, "Outage")]
    [InlineData("prod.default.other.80-tcp", "Served")]
    public async Task Holder_ReachesNoNodeOfTwoServices_MarksOnlyThose(string second, string reason)
    {
        await _fixture.ServeAsync();

        await RunAsync(Outage("nodes_unreached") with { Replica = "holder", Subjects = ["db", second] });

        Reason.Should().Be(reason);
    }

    [Theory]
    [InlineData("nodes_unreached", Web, "Outage")]
    [InlineData("nodes_unreached", "f", "Served")]
    [InlineData("address_conflict", Address, "Outage")]
    public async Task Finding_WithASixthSubject_HitsItsService(string code, string sixth, string reason)
    {
        await _fixture.ServeAsync();

        await RunAsync(Outage(code) with { Subjects = ["a", "b", "c", "d", "e", sixth], Message = "a, b, c, d, e and 1 more" });

        Reason.Should().Be(reason);
    }

    [Fact]
    public async Task Message_Changes_IsWrittenAgainOnlyAfterAMinute()
    {
        await _fixture.ServeAsync();
        FindingDocument finding = Outage("port_closed") with { Service = Web, Node = "w1" };
        await RunAsync(finding);

        (await RunAsync(finding with { Message = "open it" })).Should().BeEmpty();
        await _fixture.RunAsync(Outages.MessageTime.TotalSeconds);

        ServiceStatusPatch.FindCondition(Service)!.Message.Should().Match("Clients fail (port_closed, w1): open it. * with L4.");
    }

    [Fact]
    public async Task Replica_WithoutALeader_TellsEachServiceOnce()
    {
        await _fixture.ServeAsync();
        IReadOnlyList<Condition> served = Service.Status.Conditions;
        (_fixture.Balancer.IsLeader, _fixture.Balancer.HasLeader) = (false, false);

        await RunAsync(Outage("address_unserved"));
        Reason.Should().Be("Served");
        await _fixture.RunAsync(20);
        Reason.Should().Be("Outage");

        Service.Status.Conditions = served;
        (await RunAsync(Outage("address_unserved"))).Should().BeEmpty("an instance with a leader has said that it is served");
        Reason.Should().Be("Served");
    }

    private static FindingDocument Outage(string code) => new() { Code = code, Severity = "outage", Message = "a remedy" };

    private Task<string[]> RunAsync(params FindingDocument[] findings)
    {
        _fixture.Balancer.Findings = findings;
        return _fixture.RunAsync(3);
    }
}
