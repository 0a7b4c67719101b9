using System.Text.Json;
using GaleLb.Hosts.Tests.Harness;

namespace GaleLb.Hosts.Tests;

/// <summary>Tests the playbooks on hosts that are already up to date, that must change, or that are unsuitable.</summary>
[Collection(HostCollection.Name)]
public sealed class PlaybookTests(HostCluster cluster)
{
    private const string Replicas = "ansible/playbooks/lb.yml";
    private const string Nodes = "ansible/playbooks/node.yml";

    /// <summary>
    /// One setting that may differ between replicas, and one that all share. No replica may use the shared one before all have it.
    /// </summary>
    private const string Other = """
        {
          "gale_data_plane": {"on_exit": "keep", "protected_ports": [22, 2222], "timeouts": {"udp": "5m"}},
          "gale_node_health": {"checks_before_routing": 3, "checks_timeout": "2500ms", "black_list_after_fails": 5, "black_list_expiry": "5m"}
        }
        """;

    [Theory]
    [InlineData(Replicas)]
    [InlineData(Nodes)]
    public Task Playbook_RunAgain_ChangesNothing(string playbook) => cluster.ObserveAsync(
        nameof(Playbook_RunAgain_ChangesNothing), async () =>
    {
        var play = await cluster.PlayAsync(playbook);

        play.ExitCode.Should().Be(0, play.Output);
        play.Changed.Should().Be(0, play.Output);
    });

    [Fact]
    public Task Playbook_WithAnotherSharedSetting_ReloadsAndRestartsNoReplica() =>
        cluster.ObserveAsync(nameof(Playbook_WithAnotherSharedSetting_ReloadsAndRestartsNoReplica), async () =>
        {
            var (starts, timeout) = (await StartsAsync(cluster.Replicas, "gale-lb"), await ChecksTimeoutAsync());

            var play = await cluster.PlayAsync(Replicas, "-e", """{"gale_node_health": {"checks_timeout": "2600ms"}}""");
            play.ExitCode.Should().Be(0, play.Output);
            (await ChecksTimeoutAsync()).Should().Be("2600");
            play = await cluster.PlayAsync(Replicas);
            play.ExitCode.Should().Be(0, play.Output);
            await cluster.Replicas[0].RunAsync("systemctl reload gale-lb");

            (await ChecksTimeoutAsync()).Should().Be(timeout);
            (await StartsAsync(cluster.Replicas, "gale-lb")).Should().Equal(starts);
        });

    [Fact]
    public Task Playbook_WithAPortThatNoNodeHas_FailsAndUndoesItsChanges() =>
        cluster.ObserveAsync(nameof(Playbook_WithAPortThatNoNodeHas_FailsAndUndoesItsChanges), async () =>
        {
            const string Slip = """
                {
                  "gale_services": [{"name": "default", "port": 8080, "target_port": 9}],
                  "gale_node_health": {"checks_timeout": "2600ms"}
                }
                """;
            var timeout = await ChecksTimeoutAsync();
            HostCluster.PlayResult play = null!;

            var pages = await Pages.WhileAsync(cluster.Services, async () => play = await cluster.PlayAsync(Replicas, "-e", Slip));

            play.ExitCode.Should().NotBe(0, play.Output);
            play.Output.Should().Contain("no node passes the new check").And.Contain("The other changes are undone too");
            pages.Should().NotBeEmpty().And.OnlyContain(page => page.Failure == null);
            (await ChecksTimeoutAsync()).Should().Be(timeout);
            (await cluster.PlayAsync(Replicas)).Changed.Should().Be(0);
        });

    [Fact]
    public Task Playbook_WithAnotherSetting_RestartsReplicasOneByOneAndCostsNobodyAPage() =>
        cluster.ObserveAsync(nameof(Playbook_WithAnotherSetting_RestartsReplicasOneByOneAndCostsNobodyAPage), async () =>
        {
            var before = await StartsAsync(cluster.Nodes, "gale-node");
            HostCluster.PlayResult play = null!;
            var down = 0;
            var pages = await Pages.WhileAsync(cluster.Services, async () =>
            {
                var playing = cluster.PlayAsync(Replicas, "-e", Other);
                while (!playing.IsCompleted)
                {
                    down = Math.Max(down, (await Task.WhenAll(cluster.Replicas.Select(r => r.IsReadyAsync()))).Count(ready => !ready));
                    await Task.Delay(TimeSpan.FromMilliseconds(200));
                }

                play = await playing;
            });

            down.Should().BeLessThanOrEqualTo(1, "they are restarted one after the other");
            play.ExitCode.Should().Be(0, play.Output);
            play.Changed.Should().Be(
                (2 * cluster.Replicas.Length) + 1,
                "each replica's file and service, and once the announcement, nothing else: " + play.Output);
            pages.Should().HaveCountGreaterThan(300).And.OnlyContain(page => page.Failure == null);
            (await StartsAsync(cluster.Nodes, "gale-node")).Should().Equal(before, "nodes are not concerned");
            await Eventually.HoldsAsync(
                "the cluster goes by the new setting", TimeSpan.FromSeconds(10), async () => await ChecksTimeoutAsync() == "2500");

            (await cluster.PlayAsync(Replicas)).ExitCode.Should().Be(0, "the settings that other tests expect are put back");
            await Eventually.HoldsAsync(
                "the cluster goes by the former setting", TimeSpan.FromSeconds(10), async () => await ChecksTimeoutAsync() == "2000");
        });

    [Fact]
    public Task Playbook_InCheckMode_SaysWhatWouldChangeAndChangesNothing() => cluster.ObserveAsync(
        nameof(Playbook_InCheckMode_SaysWhatWouldChangeAndChangesNothing), async () =>
    {
        var (starts, files) = (await StartsAsync(cluster.Replicas, "gale-lb"), await FilesAsync());

        var play = await cluster.PlayAsync(Replicas, "--check", "-e", Other);

        play.ExitCode.Should().Be(0, play.Output);
        play.Changed.Should().BeGreaterThanOrEqualTo(cluster.Replicas.Length, "each replica's file is another: " + play.Output);
        (await StartsAsync(cluster.Replicas, "gale-lb")).Should().Equal(starts);
        (await FilesAsync()).Should().Equal(files);
        (await cluster.Replicas[0].GetAsync("/api/v1/config")).GetProperty("staged").ValueKind.Should().Be(JsonValueKind.Null);

        Task<string[]> FilesAsync() =>
            Task.WhenAll(cluster.Replicas.Select(replica => replica.RunAsync("sha256sum /etc/gale-lb/* /var/cache/gale/*")));
    });

    [Fact]
    public Task Playbook_WithAReplicaDown_LeavesTheOthersAlone() => cluster.ObserveAsync(
        nameof(Playbook_WithAReplicaDown_LeavesTheOthersAlone), async () =>
    {
        await cluster.Replicas[2].RunAsync("systemctl stop gale-lb");
        try
        {
            var before = await StartsAsync(cluster.Replicas, "gale-lb");

            // The playbook must call the other replicas on their current port, not on the new one.
            var play = await cluster.PlayAsync(Replicas, "-e", "gale_api_port=5599");

            play.ExitCode.Should().NotBe(0);
            play.Output.Should().Contain($"{cluster.Replicas[2].Name} is not ready: {cluster.Replicas[0].Name} was left as it is");
            (await StartsAsync(cluster.Replicas, "gale-lb")).Should().Equal(before);
        }
        finally
        {
            await cluster.Replicas[2].RunAsync("systemctl start gale-lb");
        }
    });

    [Fact]
    public Task Playbook_LimitedToAReplicaWhileAnotherIsDown_IsDoneWithIt() => cluster.ObserveAsync(
        nameof(Playbook_LimitedToAReplicaWhileAnotherIsDown_IsDoneWithIt), async () =>
    {
        await cluster.Replicas[2].RunAsync("systemctl stop gale-lb");
        try
        {
            var play = await cluster.PlayAsync(Replicas, "--limit", cluster.Replicas[0].Name);

            play.ExitCode.Should().Be(0, play.Output);
            play.Changed.Should().Be(0, play.Output);
        }
        finally
        {
            await cluster.Replicas[2].RunAsync("systemctl start gale-lb");
        }
    });

    [Fact]
    public Task Playbook_OfNodesWhileAReplicasHostIsDown_ChangesNothing() => cluster.ObserveAsync(
        nameof(Playbook_OfNodesWhileAReplicasHostIsDown_ChangesNothing), async () =>
    {
        await cluster.CrashAsync(cluster.Replicas[2]);
        try
        {
            var play = await cluster.PlayAsync(Nodes);

            play.ExitCode.Should().Be(0, play.Output);
            play.Changed.Should().Be(0, play.Output);
        }
        finally
        {
            await cluster.StartAsync(cluster.Replicas[2]);
        }
    });

    [Fact]
    public Task Playbook_WithAnotherSettingOfOneNode_RestartsThatOneAlone() => cluster.ObserveAsync(
        nameof(Playbook_WithAnotherSettingOfOneNode_RestartsThatOneAlone), async () =>
    {
        var weight = $$$"""{"gale_node_weight": "{{ 50 if inventory_hostname == '{{{cluster.Nodes[1].Name}}}' else 100 }}"}""";
        var before = await StartsAsync(cluster.Nodes, "gale-node");

        var check = await cluster.PlayAsync(Nodes, "--check", "-e", weight);
        check.ExitCode.Should().Be(0, check.Output);
        check.Changed.Should().BePositive(check.Output);
        (await StartsAsync(cluster.Nodes, "gale-node")).Should().Equal(before, "check mode changes nothing");

        var play = await cluster.PlayAsync(Nodes, "-e", weight);
        play.ExitCode.Should().Be(0, play.Output);
        (await StartsAsync(cluster.Nodes, "gale-node")).Zip(before, (now, then) => now != then).Should().Equal(false, true, false);

        (await cluster.PlayAsync(Nodes)).ExitCode.Should().Be(0, "the settings that other tests expect are put back");
    });

    /// <summary>The client reaches the service address by a separate route. The replica sends the whole packets to the nodes.</summary>
    [NeedsGroupFact("client", "which asks for pages at a service address")]
    public Task Playbook_OfNodesForL3_HasThemUnwrapAndAnswer() => cluster.ObserveAsync(
        nameof(Playbook_OfNodesForL3_HasThemUnwrapAndAnswer), async () =>
    {
        const string Service = "203.0.113.10";
        var (client, way) = (cluster.Clients[0], cluster.Services[0]);
        await cluster.Replicas[0].RunAsync(
            $"galectl services add tunnelled --port {way.Port} --address {Service} --forwarding l3 --node '*'");
        await client.RunAsync($"ip route add {Service} via {way.Address} src {await client.PrivateAddressAsync()}");
        try
        {
            var play = await cluster.PlayAsync(Nodes, "-e", """{"gale_node_forwarding": {"mode": "l3"}}""");

            play.ExitCode.Should().Be(0, play.Output);
            // The service has bypassed the nodes that could not yet decapsulate, until a probe passes.
            await Eventually.HoldsAsync("the ring has all nodes", async () =>
                (await cluster.Replicas[0].RunAsync("galectl ring tunnelled")) is var ring
                && cluster.Nodes.All(node => ring.Contains(node.ShortName, StringComparison.Ordinal)));
            (await client.RunAsync($"for _ in $(seq 40); do curl -s --max-time 4 http://{Service}:{way.Port}/ || echo none; done"))
                .Split('\n', StringSplitOptions.RemoveEmptyEntries).Distinct(StringComparer.Ordinal)
                .Should().BeEquivalentTo(cluster.Nodes.Select(node => node.ShortName));
        }
        finally
        {
            await client.RunAsync($"ip route del {Service}");
            await cluster.Replicas[0].RunAsync("galectl services remove tunnelled");
            (await cluster.PlayAsync(Nodes)).ExitCode.Should().Be(0, "the settings that other tests expect are put back");
        }
    });

    [Fact]
    public Task Playbook_OfAHostInBothGroups_MakesItANodeOfAllReplicas() => cluster.ObserveAsync(
        nameof(Playbook_OfAHostInBothGroups_MakesItANodeOfAllReplicas), async () =>
    {
        var host = cluster.Replicas[0];
        await File.WriteAllTextAsync(Path.Combine(Repository.Scratch("inventory"), "both.ini"), $"[node]\n{host.Name}\n");
        // With one interface, the server cannot have the port of the service.
        string[] both = ["-i", ".build/e2e/inventory/both.ini", "-e", "gale_service_port=8099"], alone = [.. both, "--limit", host.Name];
        try
        {
            (await cluster.PlayAsync(Nodes, alone)).Output.Should().Contain("is in the groups lb and node: run lb.yml first");

            foreach (var (playbook, arguments) in new[] { ("ansible/playbooks/e2e.yml", alone), (Replicas, both), (Nodes, alone) })
            {
                var play = await cluster.PlayAsync(playbook, arguments);
                play.ExitCode.Should().Be(0, play.Output);
            }

            await HostCluster.WaitForRoutableAsync(cluster.Nodes.Length + 1, TimeSpan.FromSeconds(90), cluster.Replicas);
            foreach (var service in cluster.Services)
            {
                (await Pages.ManyAsync(service, 100)).Should().OnlyContain(page => page.Failure == null)
                    .And.Contain(page => page.Node == host.ShortName);
            }

            await host.RunAsync("dpkg --purge gale-node");
            (await host.IsReadyAsync()).Should().BeTrue("the replica needs nothing of that package");
        }
        finally
        {
            await host.TryAsync($"dpkg --purge gale-node; systemctl disable --now gale-page; galectl node remove {host.ShortName}");
            (await cluster.PlayAsync(Replicas)).ExitCode.Should().Be(0, "the settings that other tests expect are put back");
        }
    });

    [NeedsGroupFact("spare", "which is to be a new replica")]
    public Task Playbook_OfANewReplica_SaysWhatAdmitsIt() => cluster.ObserveAsync(
        nameof(Playbook_OfANewReplica_SaysWhatAdmitsIt), async () =>
    {
        var spare = cluster.Spares.First();
        await File.WriteAllTextAsync(Path.Combine(Repository.Scratch("inventory"), "more.ini"), $"[lb]\n{spare.Name}\n");
        try
        {
            var play = await cluster.PlayAsync(
                Replicas, "-i", ".build/e2e/inventory/more.ini", "--limit", spare.Name, "-e", "lb_ready_seconds=10");

            play.ExitCode.Should().NotBe(0);
            play.Output.Should().Contain($"{spare.Name} is not ready: ").And.Contain("galectl cluster add ADDRESS:9090");
        }
        finally
        {
            await spare.RunAsync("DEBIAN_FRONTEND=noninteractive apt-get -y purge gale-lb galectl");
        }

        (await spare.RunAsync("ls /etc /var/lib")).Should().NotContain("gale-lb");
    });

    [Theory]
    [InlineData(Replicas, "gale-lb")]
    [InlineData(Nodes, "gale-node")]
    public Task Playbook_WithoutPackages_SaysSoBeforeAnythingIsChanged(string playbook, string package) => cluster.ObserveAsync(
        $"{nameof(Playbook_WithoutPackages_SaysSoBeforeAnythingIsChanged)}-{package}", async () =>
    {
        var play = await cluster.PlayAsync(playbook, "-e", "gale_packages=/nowhere");

        play.ExitCode.Should().NotBe(0);
        play.Output.Should().Contain($"There is no {package}_*_amd64.deb in /nowhere").And.NotContain(
            "PLAY [Install what", "the distribution's packages come after it");
    });

    [Fact]
    public async Task Playbook_WithAWrongInterface_SaysWhichThereAre()
    {
        // Sorted and joined as by Ansible. The first replica's host is the first to be checked.
        var interfaces = (await cluster.Replicas[0].RunAsync("ls /sys/class/net")).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        var named = string.Join(", ", interfaces.Where(name => name != "bonding_masters").Order(StringComparer.OrdinalIgnoreCase));
        await RefusedAsync(
            nameof(Playbook_WithAWrongInterface_SaysWhichThereAre),
            $"{cluster.Replicas[0].Name} has no interface gale-none; it has {named}.", "-e", "gale_public_interface=gale-none");
    }

    [Fact]
    public Task Playbook_OnAHostWithAClockAnHourAhead_SaysSo() => WithCommandAsync(
        "date", "expr $(/bin/date +%s) + 3600", () => RefusedAsync(
            nameof(Playbook_OnAHostWithAClockAnHourAhead_SaysSo), "s ahead of this machine's; at most 60 s are accepted."));

    [Fact]
    public Task Playbook_OnAHostWithAnOldKernel_SaysSo() => WithCommandAsync(
        "uname", "echo 4.19.0-27-amd64", () => RefusedAsync(
            nameof(Playbook_OnAHostWithAnOldKernel_SaysSo), "runs kernel 4.19.0-27-amd64; 5.10 or newer is needed."));

    /// <summary>An empty file system is mounted over the directory, to hide the kernel's files.</summary>
    [Fact]
    public Task Playbook_OnAHostWhoseKernelHasNoTypeInformation_SaysSo() => WithAsync(
        [cluster.Replicas[^1]], "mount -t tmpfs tmpfs /sys/kernel/btf", "umount /sys/kernel/btf", () => RefusedAsync(
            nameof(Playbook_OnAHostWhoseKernelHasNoTypeInformation_SaysSo),
            $"The kernel of {cluster.Replicas[^1].Name} has no BTF (/sys/kernel/btf/vmlinux is missing)"));

    [Fact]
    public Task Playbook_OfNativeProgramsOnAnInterfaceThatTakesNone_SaysSo() => WithAsync(
        cluster.Replicas, "ip link add gale-bridge type bridge && ip addr add 203.0.113.1/24 dev gale-bridge", "ip link del gale-bridge",
        () => RefusedAsync(
            nameof(Playbook_OfNativeProgramsOnAnInterfaceThatTakesNone_SaysSo), "takes no native XDP program: its driver is bridge.",
            "-e", """{"gale_public_interface": "gale-bridge", "gale_data_plane": {"on_exit": "keep", "xdp_mode": "native"}}"""));

    /// <summary>Expects that the playbook fails with this message and has not changed any host.</summary>
    private Task RefusedAsync(string test, string sentence, params string[] arguments) => cluster.ObserveAsync(test, async () =>
    {
        var before = await StartsAsync(cluster.Replicas, "gale-lb");

        var play = await cluster.PlayAsync(Replicas, arguments);

        play.ExitCode.Should().NotBe(0);
        play.Output.Should().Contain(sentence);
        play.Changed.Should().Be(0);
        (await StartsAsync(cluster.Replicas, "gale-lb")).Should().Equal(before);
    });

    /// <summary>Replaces a command on the last replica's host with a script while the test runs.</summary>
    private Task WithCommandAsync(string command, string script, Func<Task> test) => WithAsync(
        [cluster.Replicas[^1]],
        $"printf '#!/bin/sh\\n%s\\n' '{script}' >/usr/local/bin/{command}; chmod 755 /usr/local/bin/{command}",
        $"rm /usr/local/bin/{command}", test);

    /// <summary>Changes the state of hosts while the test runs.</summary>
    private static async Task WithAsync(IReadOnlyList<Host> hosts, string begin, string end, Func<Task> test)
    {
        await Task.WhenAll(hosts.Select(host => host.RunAsync(begin)));
        try
        {
            await test();
        }
        finally
        {
            await Task.WhenAll(hosts.Select(host => host.RunAsync(end)));
        }
    }

    private async Task<string?> ChecksTimeoutAsync() =>
        (await cluster.Replicas[0].GetAsync("/api/v1/config")).GetProperty("settings").GetProperty("node_health.checks_timeout")
            .GetString();

    /// <summary>Returns when the service was last started on each host.</summary>
    private static Task<string[]> StartsAsync(IEnumerable<Host> hosts, string service) =>
        Task.WhenAll(hosts.Select(host => host.RunAsync($"systemctl show -P ExecMainStartTimestampMonotonic {service}")));
}
