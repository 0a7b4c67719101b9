using System.Net;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Tests.Rest.Resources;

/// <summary>Ends the surplus of a service with three nodes, of which the third is new.</summary>
public sealed class SurplusRequestTests : IAsyncLifetime
{
    private const string Request = "connections?service=default&surplus=true";

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(7);

    private ApiHarness _api = null!;

    private long Ended => _api.DataPlane.EndedOldest.Sum(quota => quota.Count);

    public async Task InitializeAsync()
    {
        _api = (await ApiHarness.StartAsync()).WithRoutable(3);
        Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        Change(service => service with { Scheduler = Scheduler.LeastConnections });
        Open(12, 12, 0);
    }

    public Task DisposeAsync() => _api.DisposeAsync().AsTask();

    [Theory]
    [InlineData(12, 12, 0, 100, 0, "8 8 8", "4 4 0")]
    [InlineData(13, 12, 0, 100, 0, "9 9 9", "4 3 0")]
    [InlineData(1, 1, 0, 100, 0, "1 1 1", "0 0 0")]
    [InlineData(0, 0, 0, 100, 0, "0 0 0", "0 0 0")]
    [InlineData(12, 12, 0, 200, 0, "6 6 12", "6 6 0")]
    [InlineData(12, 12, 0, 100, 2, "11 11 2", "1 1 0")]
    [InlineData(20, 4, 9, 0, 0, "12 12", "8 0")]
    public async Task DryRun_WeightAndLimitOfTheThirdNode_DecideTheShares(
        int first, int second, int third, ushort weight, uint limit, string shares, string surplus)
    {
        NodeDescription description = new(2, IPAddress.Parse("10.98.2.103"), 0, weight, []) { MaxConnections = limit };
        Apply(new NodeRegister("node-3", _api.State.FindNode("node-3")!.LastChange, description, Serving: true));
        if (_api.State.FindNode("node-3") is { Phase: not NodePhase.Routable } probing)
            Apply(new NodeRoutable("node-3", probing.LastChange));
        Open(first, second, third);

        ApiAnswer answer = (await _api.SendAsync("DELETE", $"{Request}&dry_run=true")).Being(200);

        (Column(answer, "share"), Column(answer, "ended"), Ended).Should().Be((shares, surplus, 0));
    }

    [Fact]
    public async Task DryRun_DrainedNodeAndAHash_AreNoted()
    {
        Change(service => service with { Scheduler = Scheduler.Maglev });
        Apply(new DrainNode("node-1", Force: true));

        ApiAnswer answer = (await _api.SendAsync("DELETE", $"{Request}&dry_run=true")).Being(200);

        (answer["connections"], Column(answer, "open")).Should().Be(("6", "12 0"));
        answer["note"].Should().Match("maglev spreads *; nodes that get no new connections* keep their 12");
    }

    [Fact]
    public async Task DryRun_UnusedBackupNode_HasNoShare()
    {
        Change(service => service with { BackupNodes = ["node-3"] });

        (await _api.SendAsync("DELETE", $"{Request}&dry_run=true")).Being(200)["connections"].Should().Be("0");
    }

    [Fact]
    public async Task End_ClientsDoNotReturn_EndsTheFirstSurplusInEvenSteps()
    {
        Task<ApiAnswer> request = _api.SendAsync("DELETE", $"{Request}&over=56s");

        for (int step = 1; step < 8; step++)
        {
            await _api.Time.UntilDueAsync(Pause);
            Ended.Should().Be(step);
            Open(12 - EndedOf("node-1"), 12 - EndedOf("node-2"), 0);
            _api.Time.Advance(Pause);
        }

        ApiAnswer answer = (await request).Being(200);
        (answer["connections"], Column(answer, "ended"), answer["stopped"], answer["note"]).Should().Be(("8", "4 4 0", null, "null"));
        (EndedOf("node-1"), EndedOf("node-2")).Should().Be((4, 4));
        _api.DataPlane.AskedFor!.Services.Should().Equal(_api.Tables.View.Table.Services.Single().Id);
    }

    [Theory]
    [InlineData("balanced", null)]
    [InlineData("down", "node node-3 no longer gets new connections")]
    [InlineData("persistence", "with persistence, clients would return to their nodes")]
    [InlineData("replica", "replica 10.98.2.2:9090 does not answer")]
    public async Task End_SomethingChangesMeanwhile_EndsNoMore(string change, string? stopped)
    {
        Task<ApiAnswer> request = _api.SendAsync("DELETE", $"{Request}&over=56s");
        await _api.Time.UntilDueAsync(Pause);
        Dictionary<string, Action> changes = new()
        {
            ["balanced"] = () => Open(8, 8, 8),
            ["down"] = () => Apply(new NodeDown("node-3", _api.State.FindNode("node-3")!.LastChange, DownReason.Leaving)),
            ["persistence"] = () => Change(service => service with { Persistence = Persistence.None with { TimeMs = 60_000 } }),
            ["replica"] = () => _api.Replica.Membership = new Membership(
                [.. _api.Replica.Membership.Members, new Member(new MemberId(0x22), "10.98.2.2:9090", MemberRole.Voter)]),
        };

        changes[change]();
        _api.Time.Advance(Pause);

        ApiAnswer answer = (await request).Being(200);
        (answer["connections"], answer["stopped"], Ended).Should().Be(("1", stopped, 1));
    }

    [Fact]
    public async Task End_CallerGoesAway_Stops()
    {
        using CancellationTokenSource interrupt = new();
        using HttpClient caller = new(new SocketsHttpHandler { UseProxy = false });
        caller.DefaultRequestHeaders.Authorization = new("Bearer", WithoutKey.Local);
        Task request = caller.DeleteAsync(new Uri(_api.Address, $"/api/v1/{Request}&over=56s"), interrupt.Token);
        await _api.Time.UntilDueAsync(Pause);

        await interrupt.CancelAsync();

        await request.Awaiting(task => task).Should().ThrowAsync<OperationCanceledException>();
        await _api.Time.UntilAsync(() => _api.Threads.Writes.Waiting == 0);
        Ended.Should().Be(1);
    }

    [Theory]
    [InlineData("first")]
    [InlineData("source")]
    [InlineData("persistence")]
    [InlineData("UDP")]
    [InlineData("l4")]
    public async Task End_ClientsWouldNotMove_IsRefused(string reason)
    {
        Change(service => reason switch
        {
            "first" => service with { Scheduler = Scheduler.First },
            "source" => service with { Scheduler = Scheduler.Maglev, Hash = HashPolicy.Source },
            "persistence" => service with { Persistence = Persistence.None with { TimeMs = 60_000 } },
            "UDP" => service with { Protocol = Protocol.Udp },
            _ => service with { Scheduler = Scheduler.Maglev, Forwarding = ForwardingMode.L3, Addresses = [IPAddress.Parse("192.0.2.1")] },
        });

        (await _api.SendAsync("DELETE", $"{Request}&over=0s")).Being(409)["detail"].Should().Contain(reason);

        Ended.Should().Be(0);
    }

    [Theory]
    [InlineData("connections?surplus=true")]
    [InlineData("connections?surplus=true&node=node-1")]
    [InlineData("connections?service=default&surplus=yes")]
    [InlineData("connections?service=default&over=1m")]
    [InlineData("connections?service=default&surplus=false&over=1m")]
    [InlineData(Request + "&node=node-1")]
    [InlineData(Request + "&over=soon")]
    [InlineData(Request + "&over=2h")]
    public async Task End_UnclearRequest_EndsNothing(string request)
    {
        (await _api.SendAsync("DELETE", request)).Being(422);

        (Ended, _api.DataPlane.Ended.Count).Should().Be((0, 0));
    }

    private static string Column(ApiAnswer answer, string field) =>
        string.Join(' ', answer.Json.GetProperty("nodes").EnumerateArray().Select(node => node.GetProperty(field).GetInt64()));

    private long EndedOf(string node) =>
        _api.DataPlane.EndedOldest.Where(quota => quota.Places.Contains(_api.State.FindNode(node)!.Place!.Index)).Sum(one => one.Count);

    private void Open(params long[] counts) => _api.Open([.. counts.Select((count, i) => ("default", $"node-{i + 1}", count))]);

    private void Apply(Command command) => _api.Replica.Apply(command).IsOk.Should().BeTrue($"{command}");

    private void Change(Func<ServiceDefinition, ServiceDefinition> change) =>
        Apply(new ReplaceService(change(_api.State.FindService("default")!.Definition)));
}
