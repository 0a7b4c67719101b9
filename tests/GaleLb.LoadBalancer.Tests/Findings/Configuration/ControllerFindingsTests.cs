using GaleLb.LoadBalancer.Findings.Configuration;
using GaleLb.LoadBalancer.Problems;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Commands;

namespace GaleLb.LoadBalancer.Tests.Findings.Configuration;

public sealed class ControllerFindingsTests : IAsyncLifetime
{
    private const string Route = "groups/shop/controller", Works = "{}", Fails = """{"problem":"revoked\n"}""";

    private TenantCluster _cluster = null!;
    private ControllerFindings _findings = null!;
    private LastingFindings _lasting = null!;
    private TimeSpan _withoutLeader;
    private Controllers? _ofPeer = new();

    private ApiHarness Api => _cluster.Api;

    public async Task InitializeAsync()
    {
        _cluster = await TenantCluster.StartAsync();
        _findings = new ControllerFindings(Api.Controllers, () => _withoutLeader);
        _lasting = new LastingFindings(Api.Time);
        await ChangeGroupAsync(80);
    }

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task Read_ControllerFailsStopsAndReturns_FollowsItWithoutLogEntries()
    {
        ClusterState before = Api.State;
        (await RunAsync(20)).Should().BeEmpty();
        (await StateAsync()).Should().Be("unknown");
        (await RunAsync(20, Works)).Should().BeEmpty();
        (await StateAsync()).Should().Be("following");
        (await RunAsync(10, Fails)).Should().BeEmpty();
        (await RunAsync(10, Fails)).Should().ContainSingle().Which.Should().Contain("group shop").And.Contain(@"reports: revoked\n.");
        (await StateAsync()).Should().Be("failing");
        (await RunAsync(7)).Should().ContainSingle().Which.Should().Contain("No instance reports");
        (await StateAsync()).Should().Be("silent");
        (await RunAsync(1, Works)).Should().BeEmpty();
        Api.State.AppliedIndex.Should().Be(before.AppliedIndex);
    }

    [Fact]
    public async Task Read_AnotherInstanceWorks_FindsNothingAndDoesNotPassOnThatOfAPeer()
    {
        (await RunAsync(20, Works, Fails)).Should().BeEmpty();

        _ofPeer!.Groups["shop"] = new ControllerReport { Follows = true };

        (await RunAsync(20, Fails)).Should().BeEmpty();
        Api.Network.OwnIntroduction("10.98.2.2:9090").Controllers.Groups["shop"].Follows.Should().BeFalse();
    }

    [Fact]
    public async Task Read_PeerThatKnewTheControllerRestarts_KeepsTheFinding()
    {
        _ofPeer!.Groups["shop"] = new ControllerReport { GroupIndex = Api.State.Groups["shop"].LastChange.Value };
        await RunAsync(1);

        _ofPeer = new();

        (await RunAsync(20)).Should().ContainSingle();
    }

    [Fact]
    public async Task Read_OtherInstancesCannotBeHeard_FindsNothing()
    {
        _ofPeer = null;
        (await RunAsync(20, Fails)).Should().BeEmpty();

        (_ofPeer, _withoutLeader) = (new(), ControllerFindings.Delay);
        (await RunAsync(20, Fails)).Should().BeEmpty();
    }

    [Fact]
    public async Task Read_GroupChanges_ForgetsTheControllerOnlyIfItWasSilent()
    {
        await RunAsync(1, Works);
        await ChangeGroupAsync(81);
        (await RunAsync(20)).Should().ContainSingle();

        await ChangeGroupAsync(82);

        (await RunAsync(1)).Should().BeEmpty();
        Api.Controllers.Share().Groups.Should().BeEmpty();
    }

    [Theory]
    [InlineData("blog", Route, 1, 403)]
    [InlineData("blog", "groups/blog/controller", 1, 404)]
    [InlineData("plain", Route + "?dry_run=true", 1, 400)]
    [InlineData("plain", Route, 0, 422)]
    [InlineData("plain", Route, 301, 422)]
    public async Task Report_WrongRequest_IsNotKept(string token, string path, int length, int status)
    {
        (await _cluster.SendAsync(token, "PUT", path, $$"""{"problem":"{{new string('x', length)}}"}""")).Being(status);

        Api.Controllers.Share().Groups.Should().BeEmpty();
    }

    [Fact]
    public async Task Report_ToAWitness_DoesNotCount()
    {
        await using ApiHarness witness = await ApiHarness.StartAsync(new ReplicaSetup(IsWitness: true));
        witness.Replica.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        (await witness.SendAsync("PUT", "groups/shop", """{"services":[{"name":"web","port":80}]}""")).Being(200);

        (await witness.SendAsync("PUT", Route, Works)).Being(200)["state"].Should().Be("unknown");
    }

    private async Task ChangeGroupAsync(int port) =>
        (await _cluster.PutAsync("operator", TenantCluster.Service("web", port))).Should().BeEmpty();

    private async Task<string?> StateAsync() => (await _cluster.SendAsync("plain", "GET", Route)).Being(200)["state"];

    /// <summary>Sends these reports every second, and returns the messages of the last findings.</summary>
    private async Task<string[]> RunAsync(int seconds, params string[] reports)
    {
        string[] messages = [];
        for (int i = 0; i < seconds; i++)
        {
            Api.Time.Advance(TimeSpan.FromSeconds(1));
            Api.Meet(new Introduction { Address = "10.98.2.2:9090", Controllers = _ofPeer });
            foreach (string report in reports)
                (await _cluster.SendAsync("plain", "PUT", Route, report)).Being(200);
            messages = [.. _lasting.Of(_findings.Read()).Select(finding => finding.Message)];
        }

        return messages;
    }
}
