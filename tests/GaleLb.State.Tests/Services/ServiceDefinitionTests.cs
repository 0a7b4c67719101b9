using System.Net;
using GaleLb.State.Blocks;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;
using GaleLb.State.Settings;

namespace GaleLb.State.Tests.Services;

public sealed class ServiceDefinitionTests
{
    private static readonly ServiceDefinition Web = Cluster.Service("web", 80, "192.0.2.1");
    private static readonly ServiceDefinition Direct = Web with { Forwarding = ForwardingMode.L3 };
    private static readonly ServiceDefinition Udp = Web with { Protocol = Protocol.Udp };
    private static readonly ClientPrefix Office = new(IPAddress.Parse("10.0.0.0"), 8);

    [Fact]
    public void Check_WrongPortsOrAddresses_NamesTheField()
    {
        FieldOf(Web with { Port = 0 }).Should().Be("port");
        FieldOf(Web with { TargetPort = 0 }).Should().Be("target_port");
        FieldOf(Cluster.Service("web", 80, "224.0.0.1")).Should().Be("addresses");
        FieldOf(Cluster.Service("web", 80, "192.0.2.1", "192.0.2.1")).Should().Be("addresses");
        FieldOf(Cluster.Service("web", 80, [.. Enumerable.Range(1, 65).Select(i => $"192.0.2.{i}")])).Should().Be("addresses");
        FieldOf(Udp with { HealthCheck = new() }).Should().Be("check.port");
        FieldOf(Udp with { HealthCheck = new() { Type = CheckType.Udp } }).Should().BeNull();
        FieldOf(Udp with { HealthCheck = new() { Type = CheckType.Udp }, LastPort = 81 }).Should().Be("check.port");
        FieldOf(Web with { HealthCheck = new(), LastPort = 81 }).Should().Be("check.port");
    }

    [Fact]
    public void Check_WrongPolicy_NamesTheField()
    {
        FieldOf(Web with { BackupNodes = [.. Enumerable.Range(0, 65).Select(i => $"n{i}")] }).Should().Be("backup_nodes");
        FieldOf(Web with { Nodes = new([.. Enumerable.Range(0, 1025).Select(i => new ListedNode($"n{i}"))]) }).Should().Be("nodes");
        FieldOf(Web with { BackupNodes = ["b"], MinNodes = 1001 }).Should().Be("min_nodes");
        FieldOf(Web with { BackupNodes = ["b"], MinNodes = 2, Scheduler = Scheduler.First }).Should().Be("min_nodes");
        FieldOf(Web with { SlowStartMs = 1000, Scheduler = Scheduler.First }).Should().Be("slow_start");
        FieldOf(Web with { FlowGraceMs = -1 }).Should().Be("flow_grace");
        FieldOf(Web with { FlowGraceMs = ServiceDefinition.Forever - 1 }).Should().Be("flow_grace");
        FieldOf(Direct with { Scheduler = Scheduler.LeastConnections }).Should().Be("scheduler");
        FieldOf(Direct with { IdleTimeoutMs = 1000 }).Should().Be("idle_timeout");
        FieldOf(Direct with { ClientLimits = new(1, 1) }).Should().Be("client_limits");
        FieldOf(Udp with { ClientLimits = new(1, 1) }).Should().Be("client_limits");
        FieldOf(Web with { ClientLimits = new(1, 1) { Except = [Office, Office] } }).Should().Be("client_limits.except");
    }

    [Theory]
    [InlineData(0, 0, "client_limits.connections")]
    [InlineData(1_000_001, 0, "client_limits.connections")]
    [InlineData(0, 1_000_001, "client_limits.per_second")]
    [InlineData(1_000_000, 0, null)]
    [InlineData(0, 1_000_000, null)]
    public void Check_ClientLimits_NeedsOneWithinItsRange(uint connections, uint perSecond, string? field) =>
        FieldOf(Web with { ClientLimits = new(connections, perSecond) }).Should().Be(field);

    [Fact]
    public void ToString_ClientLimits_HasThoseThatAreSet()
    {
        new ClientLimits(5, 0).ToString().Should().Be("connections = 5");
        new ClientLimits(0, 7) { Except = [Office] }.ToString().Should().Be("per_second = 7, except = 10.0.0.0/8");
    }

    [Theory]
    [InlineData(true, 79, false)]
    [InlineData(true, 80, true)]
    [InlineData(true, 82, true)]
    [InlineData(true, 83, false)]
    [InlineData(false, 80, false)]
    public void ExpectsHeaderAt_RangeOfPorts_HoldsOnlyWithinIt(bool hasHeader, int port, bool expected) =>
        (Web with { LastPort = 82, ProxyProtocol = hasHeader }).ExpectsHeaderAt(port, nodePort: 0).Should().Be(expected);

    [Fact]
    public void EqualsDigestAndText_OneFieldDiffers_AllNoticeIt()
    {
        ServiceDefinition[] services =
        [
            Web, Direct, Udp, Web with { Name = "shop" }, Web with { Hash = HashPolicy.Source }, Web with { LastPort = 81 },
            Web with { Port = 79, LastPort = 80, TargetPortSet = false }, Web with { TargetPort = 81 }, Web with { TargetPort = 82 },
            Web with { ProxyProtocol = true }, Web with { HealthCheck = new() }, Web with { HealthCheck = new() { Verify = false } },
            Web with { Scheduler = Scheduler.First }, Web with { Allow = [Office] }, Web with { SlowStartMs = 1000 },
            Web with { BackupNodes = ["b"] }, Web with { BackupNodes = ["b"], MinNodes = 2 }, Web with { Nodes = new([new("a")]) },
            Web with { Failback = false }, Web with { BackupUse = BackupUse.First }, Web with { FlowGraceMs = 0 },
            Web with { IdleTimeoutMs = 1000 }, Web with { ClientLimits = new(1, 1) }, Web with { ClientLimits = new(2, 1) },
            Web with { ClientLimits = new(1, 2) }, Web with { ClientLimits = new(1, 1) { Except = [Office] } },
        ];

        foreach (ServiceDefinition service in services)
        {
            AddService stored = (AddService)CommandCodec.Decode(CommandCodec.Encode(
                new(new AddService(service)), CommandCodec.LastUntagged)).Command;
            services.Where(stored.Definition.Equals).Should().ContainSingle().Which.Should().BeSameAs(service);
        }

        services.Select(service => SettingsDigest.Of(new ClusterSettings(new(), [service]))).Should().OnlyHaveUniqueItems();
        services.Select(service => service.ToString()).Should().OnlyHaveUniqueItems();
    }

    [Theory]
    [InlineData(ForwardingMode.L3, 80, false, "forwarding", "with forwarding L3, every node needs an address of its own")]
    [InlineData(ForwardingMode.L4, 81, true, "port", "with a range of ports, every node needs an address of its own")]
    [InlineData(ForwardingMode.L4, 80, true, "target_port", "without target_port, each of them can have its own port")]
    [InlineData(ForwardingMode.L4, 80, false, "port", "expected another port or address")]
    public void Collision_TwoNodesAtOnePort_NamesTheRemedy(ForwardingMode mode, ushort last, bool hasTarget, string field, string remedy)
    {
        NodeDefinition node = new("a", IPAddress.Parse("10.0.0.1"), 0, 100, []);

        NodeCollision found = NodeCollision.Find(
            [Web with { Forwarding = mode, LastPort = last, TargetPortSet = hasTarget }], [node, node with { Name = "b" }])!;

        (found.Field, found.Message).Should().Be((field, $"nodes 'a' and 'b' would both serve 'web' at 10.0.0.1:80; {remedy}"));
    }

    [Fact]
    public void Check_KeysOfPersistenceAndDatagramsThatDoNotFit_AreNamed()
    {
        FieldOf(Web with { Persistence = new(Prefix: 24) }).Should().Be("persistence_prefix");
        FieldOf(Web with { Persistence = new(Prefix6: 64) }).Should().Be("persistence_prefix6");
        FieldOf(Web with { Persistence = new() { DuringDrain = true } }).Should().Be("persistence_during_drain");
        FieldOf(Web with { Persistence = new() { IsShared = true } }).Should().Be("persistence_shared");
        ServiceDefinition each = Udp with { PerDatagram = true };
        FieldOf(each with { LogConnections = true }).Should().BeNull();
        ServiceDefinition[] unfit =
        [
            each with { Protocol = Protocol.Tcp }, each with { Persistence = new(60_000) }, each with { Hash = HashPolicy.Source },
            each with { Scheduler = Scheduler.First }, each with { LogConnections = true, Forwarding = ForwardingMode.L3 },
        ];
        unfit.Select(FieldOf).Should().AllBe("per_datagram");
    }

    [Fact]
    public void Check_InvalidName_IsNamed() => FieldOf(Web with { Name = "a b" }).Should().Be("name");

    [Fact]
    public void Check_IndependentServiceWithACheck_SaysWhichOne()
    {
        ServiceDefinition independent = Web with { IsIndependent = true };

        independent.Check()!.Value.Message.Should().Contain("has the default check");
        (independent with { HealthCheck = new() }).Check()!.Value.Message.Should().Contain("has a check");
    }

    [Fact]
    public void Collision_OwnAddressOfTheReplicas_IsNoServiceAddress()
    {
        ServiceDefinition own = Web with { Addresses = [] };

        (ServiceCollision.Find(own, Web), ServiceCollision.Find(Web, own), ServiceCollision.Find(own, own))
            .Should().Be((null, null, "self:80/tcp"));
    }

    [Fact]
    public void Persistence_Prefixes_CountInAnIPv6Address() =>
        (new Persistence(60_000, 24, 64).BitsOf(isIPv4: true), new Persistence(60_000, 24, 64).BitsOf(isIPv4: false))
            .Should().Be(((ushort)120, (ushort)64));

    private static string? FieldOf(ServiceDefinition service) => service.Check()?.Field;
}
