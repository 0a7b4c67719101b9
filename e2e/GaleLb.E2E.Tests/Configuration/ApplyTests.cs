using System.Text;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Configuration;

/// <summary>Applies and reloads files with enforce_single_configuration. The replicas do not forward packets.</summary>
public sealed class ApplyTests : BareReplicaTests
{
    [RootFact]
    public async Task Files_AreAppliedAndReloaded_AndEveryMemberReturnsWithItsOwnAfterACrash()
    {
        await StartAsync();
        var file = await Replicas.WriteConfigAsync(1, Settings("2s"));
        await Eventually.HoldsAsync("the replica warns of its edited file", async () =>
            (await GalectlAsync(1, "status")).Output.Contains("node_health.checks_timeout. To apply them: systemctl reload gale-lb"));

        await Command.SucceedAsync("kill", "-HUP", $"{Replicas.Process(1).Id}");
        await Eventually.HoldsAsync(
            "SIGHUP applies it", async () => (await GalectlAsync(3, "config", "export")).Output.Contains("checks_timeout = \"2s\""));
        var applied = await GalectlAsync(2, "apply", await WriteAsync("[[services]]\nname = 'db'\nport = 5432\n"));
        applied.Output.Should().Contain("added service db, port 5432", applied.ToString());
        (await ReloadAsync(file)).Output.Should().Contain("have not changed").And.Contain("services.db");

        await File.AppendAllTextAsync(file, "port = = 1\n");
        (await ReloadAsync(file)).ExitCode.Should().Be(2);
        await Replicas.WriteConfigAsync(1, Settings("2s"));
        Replicas.KillAll();
        await StartAsync(first: "2s");

        (await GalectlAsync(1, "services")).Output.Should().Contain("db").And.NotContain("default");
    }

    /// <summary>All names in a file begin with its number. Whether an apply succeeds depends on the moment of the kill.</summary>
    [RootFact]
    [Trait("Category", "Long")]
    public async Task Apply_LargeFilesWhileLeadersAreKilled_LeavesOneOfThemWhole()
    {
        await StartAsync();
        await Replicas.Api(1).WriteAsync(HttpMethod.Put, "/api/v1/config", Encoding.UTF8.GetBytes(Large(0)));
        for (var round = 1; round < 4; round++)
        {
            var leader = (await Task.WhenAll(Cluster.AllReplicas.Select(replica => Replicas.Api(replica).StatusAsync()))).ToList()
                .FindIndex(status => status.IsLeader) + 1;
            var applying = GalectlAsync((leader % 3) + 1, "apply", await WriteAsync(Large(round)), "--force", "--timeout", "60s");
            if (leader > 0)
            {
                await Task.WhenAny(applying, Task.Delay(TimeSpan.FromMilliseconds(400 * round)));
                Replicas.Process(leader).Kill();
                await applying;
                await Replicas.RestartAsync(leader, Settings("1s"));
            }

            await applying;
            await Replicas.AgreeAsync(1, 2, 3);
            foreach (var replica in Cluster.AllReplicas)
            {
                var names = (await Replicas.Api(replica).GetTextAsync("/api/v1/config/export")).Split('\n')
                    .Where(line => line.StartsWith("name = ", StringComparison.Ordinal));
                names.Should().HaveCount(1500).And.Subject.Select(name => name.Split('-')[0]).Distinct().Should().ContainSingle();
            }
        }

        // The nodes have no check, because their services are ranges.
        static string Large(int round) => string.Concat(
            Enumerable.Range(0, 500).Select(
                i => $"[[services]]\nname = 'r{round}-s{i}'\nport = '{20000 + (2 * i)}-{20001 + (2 * i)}'\nprotocol = 'udp'\n").Concat(
                Enumerable.Range(0, 1000).Select(
                    i => $"[[nodes]]\nname = 'r{round}-n{i}'\nip = '10.98.2.{20 + (i / 5)}'\nport = {30000 + i}\nweight = 0\n"
                        + $"services = ['r{round}-s{i % 500}']\n")));
    }

    private static string[] Settings(string checksTimeout) =>
        [$"GALE_CHECKS_TIMEOUT={checksTimeout}", "GALE_ENFORCE_SINGLE_CONFIGURATION=true"];

    private static Task<CommandResult> GalectlAsync(int replica, params string[] arguments) =>
        Command.InAsync(Topology.Replica(replica), Repository.Binary("galectl"), arguments);

    private static Task<CommandResult> ReloadAsync(string file) =>
        Command.InAsync(Topology.Replica(1), Repository.Binary("gale-lb"), "--config", file, "--reload");

    private async Task<string> WriteAsync(string text)
    {
        var path = await Replicas.WriteConfigAsync(0, Settings("1s"));
        await File.WriteAllTextAsync(path, text);
        return path;
    }

    private async Task StartAsync(string first = "1s")
    {
        foreach (var replica in Cluster.AllReplicas)
        {
            await Replicas.RestartAsync(replica, Settings(replica == 1 ? first : "1s"));
        }

        await Replicas.AgreeAsync(1, 2, 3);
        await Eventually.HoldsAsync("the cluster has the newest state version", async () =>
            (await Replicas.Api(1).GetAsync("/api/v1/state")).GetProperty("state_version").GetInt32() >= 7);
    }
}
