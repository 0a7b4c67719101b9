using GaleLb.Hosts.Tests.Harness;

namespace GaleLb.Hosts.Tests;

/// <summary>Changes the security of the running cluster with the playbooks, and makes the slips that would shut out its nodes.</summary>
[Collection(HostCollection.Name)]
public sealed class KeyPlaybookTests(HostCluster cluster)
{
    private const string NoKey = "gale_cluster_key_file: ''", Plain = "gale_security: {accept_plain: true}";
    private const string OtherKey = "gale_cluster_key_file: /repository/.build/hosts/cluster-2.key";
    private const string FromOtherKey = "gale_former_cluster_key_file: /repository/.build/hosts/cluster-2.key";

    [NeedsNewHostsFact]
    public Task Key_RemovedAddedAndReplaced_LosesNoNode() => cluster.ObserveAsync(
        nameof(Key_RemovedAddedAndReplaced_LosesNoNode), async () =>
    {
        const string losses = "galectl events -o json | grep -oE 'node_down|node_suspect' | wc -l";
        var before = await cluster.Replicas[0].RunAsync(losses);
        await IsRefusedAsync("gale_cluster_key_file is not set", "lb", NoKey);
        await IsRefusedAsync("gale_node_drops_token", "node", NoKey);
        await PlayAsync("lb", Plain);
        await PlayAsync("node", NoKey, "gale_node_drops_token: true");
        await PlayAsync("lb", NoKey, Plain);

        await IsRefusedAsync("accept_plain: true", "lb", OtherKey);
        await PlayAsync("lb", OtherKey, Plain);
        await IsRefusedAsync("run galectl security finish", "lb", OtherKey);
        await PlayAsync("node", OtherKey);
        await FinishAsync();

        await IsRefusedAsync("gale_former_cluster_key_file", "lb");
        await PlayAsync("lb", FromOtherKey);
        await PlayAsync("node");
        await FinishAsync();
        await PlayAsync("lb");
        (await cluster.Replicas[0].RunAsync(losses)).Should().Be(before);
    });

    private Task<string> FinishAsync() =>
        cluster.Replicas[0].RunAsync("for _ in $(seq 40); do galectl security finish --wait && exit; sleep 1; done; false");

    private async Task PlayAsync(string playbook, params string[] variables)
    {
        var play = await TryAsync(playbook, variables);
        play.ExitCode.Should().Be(0, "{0}", play.Output);
    }

    private async Task IsRefusedAsync(string remedy, string playbook, params string[] variables)
    {
        var play = await TryAsync(playbook, variables);
        play.Output.Should().Contain("was left as it is").And.Contain(remedy);
        play.Changed.Should().Be(0, "{0}", play.Output);
    }

    private Task<HostCluster.PlayResult> TryAsync(string playbook, string[] variables) =>
        cluster.PlayAsync($"ansible/playbooks/{playbook}.yml", "-e", $"{{{string.Join(", ", variables)}}}");
}
