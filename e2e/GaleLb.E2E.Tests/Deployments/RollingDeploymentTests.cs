using System.Net.Sockets;

namespace GaleLb.E2E.Tests.Deployments;

/// <summary>Follows docs/operations/maintenance.md with two nodes, so that one must be back before the other leaves.</summary>
[Trait("Category", "Long")]
public sealed class RollingDeploymentTests
{
    private static readonly string[] Both = ["web-1", "web-2"];

    [RootFact]
    public async Task Script_OneServerStartsMoreSlowlyThanGaleNodeWaits_LosesNothing()
    {
        await using var cluster = new ReadmeCluster("script", new(ProtocolType.Tcp));
        var machines = await cluster.StartAsync(nodes: 2);
        machines[0].Preparation = "sleep 12";

        await cluster.Clients.UnnoticedAsync(Both, () => DeploymentScript.SucceedAsync(machines));

        (await cluster.NodesAsync()).Should().OnlyContain(node => node.State == "routable" && node.Fails == 0);
    }

    [RootFact]
    public async Task Script_ServerDoesNotStart_SparesTheOtherNodeAndCanRunAgain()
    {
        await using var cluster = new ReadmeCluster("broken-server", new(ProtocolType.Tcp));
        var machines = await cluster.StartAsync(nodes: 2);
        var impatient = DeploymentScript.For(machines).Replace("--until-routable 2m", "--until-routable 3s", StringComparison.Ordinal);

        await cluster.Clients.UnnoticedAsync(Both, async () =>
        {
            machines[0].Preparation = "false";
            var result = await DeploymentScript.RunAsync(impatient, machines);
            result.ExitCode.Should().Be(1);
            $"{result}".Should().Match("*gave up after 3s*node web-1 is down*refused*").And.NotContain("web-2");

            machines[0].Preparation = "true";
            await DeploymentScript.SucceedAsync(machines);
        });
    }

    [RootFact]
    public async Task Restarts_EachWaitsOnlyForTheReadinessOfGaleNode_LoseNothing()
    {
        await using var cluster = new ReadmeCluster("readiness", new(ProtocolType.Tcp));
        var machines = await cluster.StartAsync(nodes: 2);

        await cluster.Clients.UnnoticedAsync(Both, async () =>
        {
            foreach (var machine in machines)
            {
                await machine.StopAgentAsync();
                await machine.StopServerAsync();
                await machine.StartServerAsync();
                await machine.StartAgentAsync();
            }
        });
    }
}
