using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Findings.Configuration;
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
    private Controllers _ofPeer = new();

    private ApiHarness Api => _cluster.Api;

    public async Task InitializeAsync()
    {
        _cluster = await TenantCluster.StartAsync();
        _findings = new ControllerFindings(Api.Controllers, () => Api.State, () => _withoutLeader);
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

        _ofPeer.Groups["shop"] = new ControllerReport { Follows = true };

        (await RunAsync(20, Fails)).Should().BeEmpty();
        Api.Network.OwnIntroduction("10.98.2.2:9090").Controllers.Groups["shop"].Follows.Should().BeFalse();
    }

    [Fact]
    public async Task Read_PeerThatKnewTheControllerRestarts_KeepsTheFinding()
    {
        _ofPeer.Groups["shop"] = new ControllerReport { GroupIndex = Api.State.Groups["shop"].LastChange.Value };
        await RunAsync(1);

        _ofPeer = new();

        (await RunAsync(20)).Should().ContainSingle();
    }

    [Fact]
    public async Task Read_OtherInstancesCannotBeHeard_FindsNothing()
    {
        _withoutLeader = ControllerFindings.Delay;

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

    [Theory]
    [InlineData("w-1", "still go there")]
    [InlineData("w-2", "only as a last resort")]
    public async Task Read_SilentNode_IsNamedWhileAnyInstanceReportsIt(string node, string effect)
    {
        await AddNodesAsync();

        (await RunAsync(7, $$"""{"nodes":{"{{node}}":"silent"} }""")).Should().ContainSingle().Which.Should().ContainAll(node, effect);
        Api.Controllers.Share().Groups["shop"].Nodes.Keys.Should().Equal(node);
        (await RunAsync(7)).Should().BeEmpty();

        _ofPeer.Groups["shop"] = new ControllerReport { Follows = true, Nodes = { [node] = "silent" } };
        (await RunAsync(7, Fails)).Should().ContainSingle().Which.Should().Contain(node);
        Api.Controllers.Share().Groups["shop"].Nodes.Keys.Should().BeEmpty();
    }

    [Theory]
    [InlineData("""{"nodes":{"w-1":"cordoned","w-3":"silent"}}""", 2)]
    [InlineData("""{"nodes":{"w-1":"other","w-9":"silent"}}""", 0)]
    [InlineData("""{"nodes":{"w-1":"silent"},"problem":"cut"}""", 0)]
    public async Task Read_NoUsableNodeIsKnownToBeSilent_FindsNothing(string report, int kept)
    {
        await AddNodesAsync();

        (await RunAsync(7, Works, report)).Should().BeEmpty();

        (await _cluster.SendAsync("plain", "GET", Route)).Json.GetProperty("nodes").GetPropertyCount().Should().Be(kept);
    }

    /// <summary>Adds the regular node w-1, the backup node w-2, and w-3, which has passed no check.</summary>
    private async Task AddNodesAsync()
    {
        string nodes = string.Concat(Enumerable.Range(1, 3).Select(n => TenantCluster.Node($"w-{n}", $"10.98.2.2{n}")));
        (await _cluster.PutAsync("operator", TenantCluster.Service("web", 80, "backup_nodes = ['w-2']") + nodes)).Should().BeEmpty();
        string[] names = ["w-1", "w-2"];
        foreach (string name in names)
            Api.Replica.Apply(new NodeRoutable(name, Api.State.Nodes[name].LastChange)).IsOk.Should().BeTrue();
        Api.Replica.Apply(new ServiceChecked(
            "web", Api.State.Services["web"].CheckChange, [.. names.Select(name => Api.State.Nodes[name].Place!.Index)]));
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
