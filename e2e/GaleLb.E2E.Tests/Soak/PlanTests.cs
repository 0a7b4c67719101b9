using System.Collections.Immutable;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Soak;

/// <summary>Tests what seeds choose, without a cluster.</summary>
public sealed class PlanTests
{
    /// <summary>The keys and values of lb.toml that no seed has, by reason. A name that ends with a dot stands for its section.</summary>
    private static readonly Dictionary<string, string> LeftOut = new(StringComparer.Ordinal)
    {
        ["they are other spellings of drawn keys, or have no effect"] = "local. public_interface.clients_port public_interface.addresses "
            + "public_interface.forwarding public_interface.protocols services.target_port_set "
            + "nodes.services nodes.other_services",
        ["they are drawn in the list of replicas, or follow from failover_time"] = "load_balancer_quorum.role data_plane.source_addresses "
            + "load_balancer_quorum.election_timeout load_balancer_quorum.heartbeat_interval",
        ["they are added at run time, for TLS, a new key and growth"] = "security.ca security.certificate security.key "
            + "security.api_token_file security.node_token_file security.cluster_key security.former_cluster_key security.accept_plain "
            + "load_balancer_quorum.join_only",
        ["it does what the events do by commands; the cases of the Helm chart have it under load"] = "load_balancer_quorum.auto_reload",
        ["the events edit and reload files with services; JoinTests has a cluster without them"] = "load_balancer_quorum.machine_only",
        ["clients cannot notice them"] = "private_interface.node_port private_interface.api_port private_interface.load_balancer_port "
            + "data_plane.protected_ports connection_log.format connection_log.recent_records node_health.forget_after "
            + "connection_log.output=auto connection_log.output=journal connection_log.output=stdout services.note",
        ["they ask for outages that the oracle has no rule for"] = "data_plane.xdp_mode=off data_plane.on_exit=detach "
            + "node_health.min_routable data_plane.dead_man data_plane.timeouts. services.withdraw_after services.announce_after",
        ["they need routers between replicas and nodes"] =
            "data_plane.source_nat data_plane.announce_source_addresses security.allowed_nodes",
        ["the servers speak neither TLS, DNS nor SQL; the guides have real ones"] = "security.secrets_directory services.check.verify "
            + "services.check.query services.check.query_type services.check.user services.check.database services.check.tls "
            + "services.check.login services.check.password_file services.check.ca_file services.check.cert_file services.check.key_file "
            + "services.check.type=https services.check.type=tls services.check.type=dns services.check.type=mysql "
            + "services.check.type=postgresql",
        ["the servers do not speak HTTP/2"] = "services.check.type=grpc services.check.service",
        ["they are for the root process; FloatingTests and the guide for keepalived have it"] = "floating.unit floating.process "
            + "floating.exec floating.on_hold floating.on_release floating.programs floating.program_timeout floating.start_time "
            + "floating.wait_after_failure",
        ["the services of one address have different servers; the guide for FTP has it"] = "services.persistence_shared",
        ["no event changes only the answer to a check"] =
            "services.check.drain_status services.check.fallback_port services.check.refusal_grace services.check.port_optional",
        ["no event changes a source of nodes or a group"] =
            "nodes.host nodes.dns nodes.name_servers nodes.family nodes.hold nodes.file pools.",
    };

    private static readonly ImmutableArray<Plan> Plans = [.. Enumerable.Range(1, 90).Select(seed => Plan.Draw(seed))];

    [Fact]
    public void KeysAndValues_OfTheReference_AreDrawnOrLeftOutForAReason()
    {
        var leftOut = LeftOut.Values.SelectMany(keys => keys.Split(' ')).ToList();

        var undrawn = ReferenceKey.All.SelectMany(Undrawn)
            .Select(key => leftOut.Find(name => name == key[..(key.LastIndexOf('.') + 1)]) ?? key);

        undrawn.Except(leftOut).Should().BeEmpty("a plan must draw each key and value, or LeftOut must say why not");
        leftOut.Except(undrawn).Should().BeEmpty("plans draw these, or they do not exist");
    }

    [Fact]
    public void Draw_ManySeeds_GivesEachEventAndProtection()
    {
        Plans.SelectMany(plan => plan.Steps, (_, step) => step.Kind).Should().Contain(Step.Kinds);
        Plans.Select(plan => plan.SetUp.Protection).Should().Contain(Enum.GetValues<Protection>());
    }

    [Fact]
    public void Draw_SeedsThatBeginWithTheLastRelease_OmitNoKeyWhoseDefaultHasChanged()
    {
        var failbacks = Plans.SelectMany(plan => plan.Definitions.Catalog.Where(each => each.HasWriter), (plan, writer) => (plan, writer))
            .ToLookup(one => one.plan.StartsReleased, one => one.writer.Keys["failback"] ?? "omitted");

        failbacks[true].Should().NotBeEmpty().And.NotContain("omitted");
        failbacks[false].Should().Contain("omitted");
    }

    [Fact]
    public async Task Files_OfSeeds_AreValid()
    {
        var directory = Repository.Scratch(Path.Combine(Lane.Directory, "plans"));
        foreach (var plan in Plans)
        {
            var path = Path.Combine(directory, $"{plan.Title}.toml");
            var keys = plan.SetUp.ReplicaKeys(1, plan.SetUp.Replicas, "/data")
                .With("security.cluster_key", plan.SetUp.Protection == Protection.None ? null : "'/cluster.key'");
            await File.WriteAllTextAsync(path, keys.Toml + plan.Definitions.Toml);
            var result = await Command.RunAsync(Repository.Binary("gale-lb"), "--config", path, "--check-config");
            result.ExitCode.Should().Be(0, "{0}", result);
        }
    }

    [Fact]
    public void Draw_TheSameSeed_GivesTheSamePlan()
    {
        Plan.Draw(1).Steps.Should().Equal(Plans[0].Steps).And.NotEqual(Plans[1].Steps);
        Plan.Draw(1).Definitions.Toml.Should().Be(Plans[0].Definitions.Toml);
    }

    [Theory]
    [InlineData("ip a\n\nip a\nip b\n\nip b\nip b\n\nip b\n", 0)]
    [InlineData("ip a\nip b\n\nip b\nip a\n\nip a\nip b\n", 1)]
    public void HeldTwice_AnswersOfTwoMachines_CountUnlessTheAddressMoves(string probe, int count) =>
        Oracle.HeldTwice(probe).Should().HaveCount(count);

    /// <summary>Returns the name of a key that no seed sets, or else KEY=VALUE for each of its words that no seed has.</summary>
    private static IEnumerable<string> Undrawn(ReferenceKey key)
    {
        var drawn = Plans.SelectMany(plan => ValuesOf(key.Name, plan.Definitions)).ToList();
        return drawn.TrueForAll(value => value is null)
            ? [key.Name]
            : key.Words.Except(drawn.Select(value => value ?? key.Default)).Select(word => $"{key.Name}={word}");
    }

    private static IEnumerable<string?> ValuesOf(string name, Definitions definitions) => name.Split('.', 2) switch
    {
        ["services", var key] => definitions.Services.Select(service => service.AllKeys[key]),
        ["floating", var key] => definitions.Floating.Select(floating => floating.FloatingKeys[key]),
        ["nodes", var key] => definitions.Nodes.Values.Select(node => node.KeysIn(definitions.SetUp)[key]),
        _ => [definitions.SetUp.ReplicaKeys(1, 1, "/data")[name]],
    };
}
