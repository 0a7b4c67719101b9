using GaleLb.LoadBalancer.Rest;
using GaleLb.LoadBalancer.Tests.Rest.Resources;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Commands;
using Microsoft.AspNetCore.Http;

namespace GaleLb.LoadBalancer.Tests.Rest;

public sealed class CommandRunnerTests
{
    [Theory]
    [InlineData("")]
    [InlineData("?dry_run=true")]
    public async Task CarryOut_KeyOfALaterStateVersion_IsRefusedUntilTheVersionIsRaised(string query)
    {
        await using ApiHarness api = await ApiHarness.StartAsync();
        StageSettings command = new(ReplicaFile.SettingsOf("[[services]]\nname = 'web'\nport = [80, 443]\n"));
        DefaultHttpContext context = new() { Request = { QueryString = new(query) } };
        CommandRunner runner = api.Modules.Rest.Runner;

        Problem refusal = Assert.IsType<Problem>(await runner.CarryOutAsync(context.Request, _ => command));

        (refusal.Status, refusal.Document.Field).Should().Be((409, "port"));
        api.State.Staged.Should().BeNull();

        api.Replica.Apply(new RaiseStateVersion(StateVersions.PortLists));
        (await runner.CarryOutAsync(context.Request, _ => command)).Should().NotBeOfType<Problem>();
    }

    [Fact]
    public async Task CarryOut_EntryIsNotYetApplied_CatchesUpForTheReport()
    {
        await using ApiHarness api = await StartWithAGroupAsync();
        api.Replica.AppliesLate = true;

        ApiAnswer answer = (await api.SendAsync("DELETE", "groups/prod")).Being(200);

        ApplyApiTests.Changes(answer).Should().Equal("removed service shop, port 81");
    }

    [Fact]
    public async Task CarryOut_EntryIsApplied_DoesNotWaitForLaterOnes()
    {
        await using ApiHarness api = await StartWithAGroupAsync();
        api.Replica.NotYetApplied.Enqueue(new CommandEnvelope(new RaiseStateVersion(ClusterState.StateVersionMax)));

        (await api.SendAsync("DELETE", "groups/prod")).Being(200);

        api.Replica.NotYetApplied.Should().ContainSingle();
    }

    private static async Task<ApiHarness> StartWithAGroupAsync()
    {
        ApiHarness api = await ApiHarness.StartAsync();
        api.Replica.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        (await api.SendAsync("PUT", "groups/prod", """{"services":[{"name":"shop","port":81}],"nodes":[]}""")).Being(200);
        return api;
    }
}
