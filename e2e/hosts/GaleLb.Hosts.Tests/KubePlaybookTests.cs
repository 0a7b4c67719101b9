using System.Text.Json;
using GaleLb.Hosts.Tests.Harness;

namespace GaleLb.Hosts.Tests;

/// <summary>Tests the playbook, package and unit of gale-kube. These hosts have no API server, so the instance only keeps trying.</summary>
[Collection(HostCollection.Name)]
public sealed class KubePlaybookTests(HostCluster cluster)
{
    private const string Kubeconfig = """
        current-context: x
        contexts: [{name: x, context: {cluster: c, user: u} }]
        clusters: [{name: c, cluster: {server: "https://127.0.0.1:9"} }]
        users: [{name: u, user: {token: never-printed} }]
        """;

    private const string MainPid = "systemctl show --value -p MainPID gale-kube@test";

    [Fact]
    public async Task Playbook_FromInstallationToRemoval_RestartsOnlyForValidChanges()
    {
        var host = cluster.Replicas[0];
        try
        {
            (await PlayAsync(Cluster("public"))).ExitCode.Should().Be(0);
            var first = await host.RunAsync(MainPid);
            (await host.RunAsync($"grep CapEff /proc/$({MainPid})/status; ps -o user:20= $({MainPid})"))
                .Should().Match("*0000000000000000\ngale-kube\n");
            (await host.RunAsync("cd /etc/gale-kube && stat -c '%a %G' test.kubeconfig && cat test.kubeconfig"))
                .Should().Be($"640 gale-kube\n{Kubeconfig}\n");

            (await PlayAsync(Cluster("public"))).Changed.Should().Be(0);
            var refused = await PlayAsync(Cluster("public", Kubeconfig.Replace("token", "exec", StringComparison.Ordinal)));
            refused.ExitCode.Should().NotBe(0);
            refused.Output.Should().Contain("exec: is not supported");
            (await host.RunAsync(MainPid)).Should().Be(first);

            (await PlayAsync(Cluster("other"))).ExitCode.Should().Be(0);
            (await host.RunAsync(MainPid)).Should().NotBe(first).And.NotBe("0\n");

            (await PlayAsync(new { state = "absent" })).ExitCode.Should().Be(0);
            (await host.RunAsync($"{MainPid}; ls /etc/gale-kube")).Should().Be("0\nexample.toml\n");
        }
        finally
        {
            await host.RunAsync("dpkg --purge gale-kube");
        }
    }

    private static object Cluster(string pool, string kubeconfig = Kubeconfig) =>
        new { kubeconfig, settings = new { pools = new[] { pool } } };

    private async Task<HostCluster.PlayResult> PlayAsync(object test)
    {
        var play = await cluster.PlayAsync(
            "ansible/playbooks/kube.yml", "--limit", cluster.Replicas[0].Name,
            "-e", JsonSerializer.Serialize(new { gale_kube_clusters = new { test }, kube_watching_seconds = 0 }));
        play.Output.Should().NotContain("never-printed");
        return play;
    }
}
