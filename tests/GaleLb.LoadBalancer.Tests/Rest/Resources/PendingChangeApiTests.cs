using System.Net.Http.Headers;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Tests.Rest.Resources;

/// <summary>What requests say and do about a changed check or port that no node passes. The test decides as the leader.</summary>
public sealed class PendingChangeApiTests : IAsyncLifetime
{
    private ApiHarness _api = null!;

    private ServiceRecord Web => _api.State.Services["web"];

    public async Task InitializeAsync()
    {
        _api = await ApiHarness.StartAsync();
        _api.Replica.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
    }

    public Task DisposeAsync() => _api.DisposeAsync().AsTask();

    [Theory]
    [InlineData("config", "force")]
    [InlineData("groups/team", "force")]
    [InlineData("config", "skip_checks")]
    [InlineData("groups/team", "skip_checks")]
    public async Task Put_HeldChange_IsNamedUntilItIsForced(string path, string parameter)
    {
        await HoldAsync(path);

        (await PutAsync(path, 81)).Should().Match("200 *service web keeps its former check and port, because no node passes*");
        (await _api.GetAsync("status"))["warnings"].Should().Contain("takes effect when a node passes");
        (await _api.GetAsync("services/web")).Json.GetProperty("change_held").GetBoolean().Should().BeTrue();

        (await PutAsync($"{path}?ignore_guards=true&end_connections=true", 81)).Should().Contain("pending");
        const string warned = "200 *service web switches to its new check and port, which no node passes*";
        (await PutAsync($"{path}?dry_run=true", 81)).Should().Contain("nothing to change").And.NotMatch(warned);
        (await PutAsync($"{path}?{parameter}=true&dry_run=true", 81)).Should().Match(warned).And.NotContain("nothing to change");
        (await PutAsync($"{path}?{parameter}=true", 81)).Should().Match(warned).And.NotContain("pending");
        _api.Replica.Apply(new ServiceChecked("web", Web.CheckChange, []));
        (Web.Pending, _api.State.Nodes["w"].ForwardedPort).Should().Be((null, 81));
    }

    [Theory]
    [InlineData("config")]
    [InlineData("groups/team")]
    public async Task Put_RequiringChecks_WithdrawsOnlyCheckAndPorts(string path)
    {
        await HoldAsync(path);

        (await PutAsync($"{path}?require_checks=true", 81)).Should().Match("409 *service web. That change is withdrawn*");

        (Web.Definition.HealthCheck!.Path, _api.State.Nodes["w"].Port, Web.Definition.SlowStartMs).Should().Be(("/80", 80, 81_000));
        _api.State.Baseline.Nodes.Should().NotContain(node => node.Port == 81);
        _api.Replica.Apply(new ServiceChecked("web", Web.CheckChange, [_api.State.Nodes["w"].Place!.Index]));
        (await PutAsync($"{path}?require_checks=true", 80)).Should().StartWith("200");
    }

    [Theory]
    [InlineData("force")]
    [InlineData("skip_checks")]
    public async Task Put_RequiringChecksWithForce_IsRefused(string parameter) =>
        (await PutAsync($"config?require_checks=true&{parameter}=true", 80)).Should().Match($"4*{parameter} lets*only one of the two*");

    [Fact]
    public async Task Put_NewPortOfTheLastNode_NeedsOnlySkipChecks()
    {
        (await PutAsync("config", 80)).Should().StartWith("200");
        _api.Replica.Apply(new NodeRoutable("w", _api.State.Nodes["w"].LastChange));

        (await PutAsync("config?skip_checks=true", 81)).Should().StartWith("200").And.NotContain("pending");

        _api.Replica.Apply(new ServiceChecked("web", Web.CheckChange, []));
        (Web.Pending, _api.State.Nodes["w"].ForwardedPort).Should().Be((null, 81));
    }

    [Fact]
    public async Task Put_WithoutTheLastNode_NamesTheNarrowestParameterThatWorks()
    {
        await using ApiHarness api = await ApiHarness.StartAsync();
        (await api.SendAsync("PUT", "config", FileWith(80))).Being(200);
        api.Replica.Apply(new NodeRoutable("w", api.State.Nodes["w"].LastChange));
        string file = FileWith(80).Split("[[nodes]]")[0];

        ApiAnswer refusal = (await api.SendAsync("PUT", "config", file)).Being(409);

        $"{refusal["field"]}: {refusal["detail"]}".Should().Match("force: * set ignore_guards to do it anyway");
        (await api.SendAsync("PUT", "config?ignore_guards=true", file, key: "once")).Being(200);
    }

    [Theory]
    [InlineData(11, 200)]
    [InlineData(12, 409)]
    public async Task StageOrSet_WithoutTheLastNode_MeetTheSameGuardUnlessItIsOverridden(uint version, int status)
    {
        await using ApiHarness api = await ApiHarness.StartAsync();
        api.Replica.Apply(new RaiseStateVersion(version));
        (await api.SendAsync("PUT", "config", FileWith(80))).Being(200);
        api.Replica.Apply(new NodeRoutable("w", api.State.Nodes["w"].LastChange));
        string file = SampleOptions.Text(services: FileWith(80).Split("[[nodes]]")[0]);
        const string backup = """{"port":80,"backup_nodes":["w"]}""";

        (await api.SendAsync("PUT", "config/staged", file)).Being(status);
        (await api.SendAsync("PUT", "services/web?dry_run=true", backup)).Being(status);

        (await api.SendAsync("PUT", "config/staged?ignore_guards=true&dry_run=true", file)).Being(200)["report"].Should()
            .Contain("removed node w");
        (await api.SendAsync("PUT", "config/staged?ignore_guards=true", file)).Being(200);
        (await api.SendAsync("PUT", "services/web?force=true", backup)).Being(200);
    }

    [Fact]
    public async Task Put_RequiringChecksAgainWithTheSameKey_FailsAgain()
    {
        await HoldAsync("config");
        (await _api.SendAsync("PUT", "config?require_checks=true", FileWith(81), key: "once")).Being(409);
        _api.Replica.Apply(new ServiceChecked("web", Web.CheckChange, [_api.State.Nodes["w"].Place!.Index]));

        (await _api.SendAsync("PUT", "config?require_checks=true", FileWith(81), key: "once")).Being(409)["detail"]
            .Should().Contain("was withdrawn or replaced");
    }

    [Theory]
    [InlineData("config", "groups/team")]
    [InlineData("groups/team", "config")]
    public async Task Put_ForcedByAnotherOwner_LeavesTheChangePending(string path, string other)
    {
        await HoldAsync(path);
        using StringContent file = new("[[services]]\nname = 'db'\nport = 90\n", new MediaTypeHeaderValue("application/toml"));

        using HttpResponseMessage answer = await _api.SendRawAsync("PUT", $"/api/v1/{other}?force=true", file);

        answer.IsSuccessStatusCode.Should().BeTrue();
        Web.IsHeld.Should().BeTrue();
    }

    [Fact]
    public async Task Put_OneServiceOrNode_NamesItsPendingChange()
    {
        await HoldAsync("config");

        (await _api.SendAsync("PUT", "nodes/w", """{"address":"10.98.2.50","port":82}""")).Being(200)["pending"].Should().Contain("web");
        (await _api.SendAsync("PUT", "services/web", """{"port":80,"target_port":9}""")).Being(200)["pending"].Should().Contain("web");
    }

    private async Task HoldAsync(string path)
    {
        (await PutAsync(path, 80)).Should().StartWith("200");
        _api.Replica.Apply(new NodeRoutable("w", _api.State.Nodes["w"].LastChange));
        (await PutAsync(path, 81)).Should().Match("200 *keeps its former check and port until a node passes*");
        _api.Replica.Apply(new ServiceChecked("web", Web.CheckChange, []));
        Web.IsHeld.Should().BeTrue("a request would otherwise wait for the manual clock");
    }

    private static string FileWith(int port) =>
        $"[[services]]\nname = 'web'\nport = 80\naddresses = ['203.0.113.1']\nslow_start = '{port}s'\n"
        + $"check = {{ type = 'http', path = '/{port}' }}\n[[nodes]]\nname = 'w'\nip = '10.98.2.50'\nport = {port}\n";

    /// <summary>Returns status and body.</summary>
    private async Task<string> PutAsync(string path, int port)
    {
        using StringContent file = new(FileWith(port), new MediaTypeHeaderValue("application/toml"));
        using HttpResponseMessage answer = await _api.SendRawAsync("PUT", $"/api/v1/{path}", file);
        return $"{(int)answer.StatusCode} {await answer.Content.ReadAsStringAsync()}";
    }
}
