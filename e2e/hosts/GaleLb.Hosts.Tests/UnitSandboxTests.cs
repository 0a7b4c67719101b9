using GaleLb.Hosts.Tests.Harness;

namespace GaleLb.Hosts.Tests;

/// <summary>Tests what a replica needs from its host, and what the restrictions of the packaged unit could deny.</summary>
[Collection(HostCollection.Name)]
public sealed class UnitSandboxTests(HostCluster cluster)
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    [Fact]
    public Task LocalToken_OfAReplicaWithAKey_IsOnlyForRootAndItsGroup() => cluster.ObserveAsync(
        nameof(LocalToken_OfAReplicaWithAKey_IsOnlyForRootAndItsGroup), async () =>
    {
        var replica = cluster.Replicas[0];
        var hasKey = (await replica.TryAsync("grep -q ^cluster_key /etc/gale-lb/lb.toml")).ExitCode == 0;

        (await TryAsync("nogroup")).ExitCode.Should().Be(hasKey ? 1 : 0);
        (await TryAsync("gale-admin")).ExitCode.Should().Be(0);
        (await replica.RunAsync("galectl report /tmp/report.json; rm /tmp/report.json")).Should().Contain("3 replicas");

        Task<CommandResult> TryAsync(string group) =>
            replica.TryAsync($"setpriv --reuid=nobody --regid=nogroup --groups={group} galectl block 192.0.2.1 --dry-run");
    });

    [Fact]
    public Task Records_OfAServiceWithLogging_AreInTheJournalApartFromMessages() => cluster.ObserveAsync(
        nameof(Records_OfAServiceWithLogging_AreInTheJournalApartFromMessages), async () =>
    {
        const int connections = 60;
        var replica = cluster.Replicas[0];
        var since = $"--since @{(await replica.RunAsync("date +%s")).Trim()}";
        await replica.RunAsync("galectl services set default --log-connections on --wait 30s");
        try
        {
            (await Pages.ManyAsync(cluster.Services[0], connections)).Should().OnlyContain(page => page.Failure == null);

            await Eventually.HoldsAsync("the journal has one record for each connection", Limit, async () =>
                (await replica.RunAsync($"journalctl -q {since} -t gale-lb-connections | wc -l")).Trim() == $"{connections}");
            (await replica.RunAsync($"journalctl {since} -u gale-lb")).Should().Contain("service=default");
            (await replica.RunAsync($"journalctl {since} -u gale-lb -p info")).Should().NotContain("service=default");
        }
        finally
        {
            await replica.RunAsync("galectl services set default --log-connections off");
        }
    });

    [NeedsGroupFact("spare", "which is to be a new node")]
    public Task HostName_ThatIsAddedToEtcHosts_GivesTheNodeOfItsAddress() => cluster.ObserveAsync(
        nameof(HostName_ThatIsAddedToEtcHosts_GivesTheNodeOfItsAddress), async () =>
    {
        const string name = "gale-e2e-db", file = "/run/gale-e2e-host.toml";
        var replica = cluster.Replicas[0];
        await replica.RunAsync($"""(cat /etc/gale-lb/lb.toml; printf '\n[[nodes]]\nname = "db"\nhost = "{name}"\nport = 9\n') >{file}""");
        try
        {
            await replica.RunAsync($"galectl apply {file}");
            var address = await cluster.Spares[0].PrivateAddressAsync();
            await Task.WhenAll(cluster.Replicas.Select(r => r.RunAsync($"sed -i '$a {address} {name}' /etc/hosts")));

            await Eventually.HoldsAsync($"{name} is the node at {address}", Limit, async () =>
                (await replica.RunAsync("galectl nodes")).Contains($"db-{address}", StringComparison.Ordinal));
        }
        finally
        {
            await replica.RunAsync($"rm {file}; galectl apply /etc/gale-lb/lb.toml");
            await Task.WhenAll(cluster.Replicas.Select(r => r.RunAsync($"sed -i '/ {name}$/d' /etc/hosts")));
        }
    });
}
