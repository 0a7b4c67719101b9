using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.State.Blocks;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;

namespace GaleLb.Configuration.Tests;

/// <summary>The keys of a service that say which nodes it uses, how long connections last, and how many a client gets.</summary>
public sealed class ServicePolicyTests
{
    private const string Start = """
        [private_interface]
        net_interface_private = "eth1"
        [public_interface]
        net_interface_public = "eth0"
        [load_balancer_quorum]
        addresses = [{ ip = "10.0.0.1", port = 9090 }]
        [[nodes]]
        name = "db-1"
        ip = "10.0.0.21"
        services = ["other"]
        [[nodes]]
        name = "db-2"
        ip = "10.0.0.22"
        [[nodes]]
        name = "pool"
        file = "/etc/gale-lb/pool"
        [[services]]
        name = "other"
        port = 81
        [[services]]
        name = "db"
        port = 5432

        """;

    [Fact]
    public void Read_EveryKey_IsKept()
    {
        ConfigurationResult<LoadBalancerOptions> result = Read("""
            scheduler = "first"
            nodes = ["db-2", { name = "pool-*", weight = 0 }]
            failback = false
            backup_nodes = ["a", "b"]
            backup_use = "first"
            flow_grace = "forever"
            idle_timeout = "90s"
            client_limits = { connections = 10, per_second = 5, except = ["10.0.0.0/8"] }
            """);

        result.Errors.Should().BeEmpty();
        result.Options!.Services[1].Should().Be(result.Options.Services[0] with
        {
            Name = "db",
            Port = 5432,
            LastPort = 5432,
            TargetPort = 5432,
            Scheduler = Scheduler.First,
            Nodes = new NodeList([new("db-2"), new("pool-*", 0)]),
            Failback = false,
            BackupNodes = ["a", "b"],
            BackupUse = BackupUse.First,
            FlowGraceMs = ServiceDefinition.Forever,
            IdleTimeoutMs = 90_000,
            ClientLimits = new(10, 5) { Except = [new ClientPrefix(IPAddress.Parse("10.0.0.0"), 8)] },
        });
    }

    [Fact]
    public void Read_NoKey_LeavesTheDigestAsItWas() => Read("").Options!.Services[1].Policy.Should().BeEmpty();

    [Fact]
    public void Read_GraceOfZero_DiffersFromNone() => Read("flow_grace = \"0s\"").Options!.Services[1].FlowGraceMs.Should().Be(0);

    [Theory]
    [InlineData("nodes = \"db-2\"", "services[1].nodes: *expected a list of nodes*")]
    [InlineData("nodes = [5]", "services[1].nodes[0]: *expected a name, or a table*")]
    [InlineData("nodes = [{ weight = 5 }]", "services[1].nodes[0].name: is missing*")]
    [InlineData("nodes = [{ name = \"a\", wieght = 5 }]", "services[1].nodes[0].wieght: unknown key*weight*")]
    [InlineData("nodes = [{ name = \"a\", weight = 1001 }]", "services[1].nodes[0].weight: *from 0 to 1000*")]
    [InlineData("nodes = [\"a\", { name = \"a\", weight = 1 }]", "services[1].nodes: 'a' is listed twice*")]
    [InlineData("failback = false", "services[1].failback: it is for the scheduler \"first\"*")]
    [InlineData("flow_grace = \"never\"", "services[1].flow_grace: *\"forever\"*")]
    [InlineData("scheduler = \"least_connections\"\nhash = \"source\"", "services[1].hash: *")]
    [InlineData("scheduler = 'round_robin'\nhash = 'source'", "services[1].hash: *persistence*")]
    [InlineData("scheduler = 'first'\npersistence = '1m'", "services[1].persistence: *first*")]
    [InlineData("persistence = '8d'", "services[1].persistence: *out of range*")]
    [InlineData("persistence_prefix = 24", "services[1].persistence_prefix: there is no persistence*")]
    [InlineData("persistence_prefix6 = 64", "services[1].persistence_prefix6: there is no persistence*")]
    [InlineData("persistence_during_drain = true", "services[1].persistence_during_drain: there is no persistence*")]
    [InlineData("persistence_shared = true", "services[1].persistence_shared: there is no persistence*")]
    [InlineData("syn_cookies = true\nprotocol = 'udp'", "services[1].syn_cookies: *only for TCP*")]
    [InlineData("per_datagram = true", "services[1].per_datagram: TCP *")]
    [InlineData("per_datagram = true\nprotocol = 'udp'\npersistence = '1m'", "services[1].per_datagram: *persistence*")]
    [InlineData("per_datagram = true\nprotocol = 'udp'\nscheduler = 'first'", "services[1].per_datagram: *scheduler*")]
    [InlineData("client_limits = 5", "services[1].client_limits: *connections = 1000*")]
    [InlineData("client_limits = { except = [\"10.0.0.0/8\"] }", "services[1].client_limits.connections: no limit is given*")]
    [InlineData("client_limits = { connections = 0 }", "services[1].client_limits.connections: 0 is out of range*")]
    [InlineData("client_limits = { per_second = -1 }", "services[1].client_limits.per_second: -1 is out of range*")]
    [InlineData("client_limits = { per_second = 1, except = [\"x\"] }", "services[1].client_limits.except[0]: *")]
    [InlineData("protocol = \"udp\"\nclient_limits = { connections = 1 }", "services[1].client_limits: *only of TCP*")]
    public void Read_WrongValue_HasOneErrorWithItsKey(string keys, string message) =>
        Read(keys).Errors.Should().ContainSingle().Which.ToString().Should().Match($"*{message}");

    [Theory]
    [InlineData("nodes = [\"db-1\"]", "services[1].nodes[0]: node \"db-1\" has a list of services without \"db\"*")]
    [InlineData("nodes = [\"pool\"]", "services[1].nodes[0]: *expected \"pool-*\"*")]
    public void Read_ListedNodeThatCannotServe_Warns(string keys, string message) =>
        Read(keys).Warnings.Should().ContainSingle().Which.ToString().Should().Match($"*{message}");

    [Fact]
    public void Read_LeastLoadWithDefinedNodes_Warns()
    {
        Read("scheduler = \"least_load\"").Warnings.Should().ContainSingle().Which.ToString().Should().Contain("has no effect");
        Read("scheduler = \"least_load\"\nnodes = [\"agent-*\"]").Warnings.Should().BeEmpty();
    }

    [Theory]
    [InlineData("bgp", "scheduler = 'round_robin'\npersistence = '1m'", 1)]
    [InlineData("bgp", "scheduler = 'least_connections'\npersistence = '1m'", 1)]
    [InlineData("bgp", "persistence = '1m'", 0)]
    [InlineData("bgp", "scheduler = 'round_robin'", 0)]
    [InlineData("arp", "scheduler = 'round_robin'\npersistence = '1m'", 0)]
    public void Read_Persistence_WarnsIfReplicasChooseSeparately(string failover, string keys, int warnings)
    {
        string start = Start.Replace("[public_interface]", $"[public_interface]\nfailover = '{failover}'", StringComparison.Ordinal);

        ConfigurationResult<LoadBalancerOptions> result =
            ConfigurationErrorTests.ReadLoadBalancer($"{start}addresses = ['203.0.113.10']\n{keys}");

        result.Errors.Should().BeEmpty();
        result.Warnings.Where(w => w.Key == "services[1].scheduler" && w.Detail.Contains("different nodes")).Should().HaveCount(warnings);
    }

    private static ConfigurationResult<LoadBalancerOptions> Read(string keys) => ConfigurationErrorTests.ReadLoadBalancer(Start + keys);
}
