using System.Net;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Keys;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using GaleLb.State.Settings;
using GaleLb.State.Snapshots;

namespace GaleLb.State.Tests.Services;

/// <summary>Services with lists of ports: how they are stored, with which services they conflict, and which ports nodes receive.</summary>
public sealed class PortListTests
{
    [Theory]
    [InlineData("80,443", ":80,443 to port 80,443,")]
    [InlineData("80,443>8080", ":80,443 to port 8080,")]
    public void ToString_AList_NamesAllPortsOnTheNodes(string service, string text) => Web(service).ToString().Should().Contain(text);

    [Theory]
    [InlineData("80", "03" + "5000" + "5000" + "00")]
    [InlineData("80-90", "03" + "5000" + "5a00" + "00")]
    [InlineData("80,443", "03" + "5000" + "0000" + "01000000" + "bb01" + "00")]
    public void Encode_Ports_ChangeOnlyForAList(string ports, string end)
    {
        byte[] encoded = CommandCodec.Encode(new CommandEnvelope(new AddService(Web(ports))), StateVersions.PortLists);

        Convert.ToHexStringLower(encoded).Should().EndWith(end);
        CommandCodec.Decode(encoded).Command.Should().Be(new AddService(Web(ports)));
    }

    [Fact]
    public void List_BeforeItsStateVersion_IsRefused()
    {
        const uint before = StateVersions.PortLists - 1;
        AddService add = new(Web("80,443") with { Name = "site" });

        CommandCodec.FindLaterKey(add, before).Should().Be("port");
        add.Definition.For(before).Should().BeNull("its first port alone is another service");
    }

    [Theory]
    [InlineData("81-442", null)]
    [InlineData("81,444", null)]
    [InlineData("443", 443)]
    [InlineData("1-65535", 80)]
    [InlineData("8443,443", 443)]
    public void Apply_AnotherService_IsRefusedOnlyAtAListedPort(string ports, int? collides)
    {
        Cluster cluster = With(Web("443,80"));

        CommandAnswer answer = cluster.Apply(new AddService(Web(ports) with { Name = "other" }));

        answer.Message.Should().Be(collides is null ? "" : $"service 'web' is already at self:{collides}/tcp");
    }

    [Fact]
    public void Check_BadLists_NameThePort()
    {
        ServiceDefinition[] bad =
        [
            Web("80,443,80"), Web("80") with { FurtherPorts = [0] }, Web("80,443") with { LastPort = 81 },
            Web(string.Join(',', Enumerable.Range(1, ServicePorts.ListMax + 1))),
        ];

        bad.Select(service => service.Check()?.Field).Should().AllBe("port");
        Web(string.Join(',', Enumerable.Range(1, ServicePorts.ListMax))).Check().Should().BeNull();
    }

    [Theory]
    [InlineData("80,443", CheckType.Https, 0, false)]
    [InlineData("80,443", CheckType.Tls, 0, false)]
    [InlineData("443,80", CheckType.Http, 0, false)]
    [InlineData("80,443", CheckType.Https, 443, true)]
    [InlineData("80,443", CheckType.Http, 0, true)]
    [InlineData("443,80", CheckType.Https, 0, true)]
    [InlineData("80", CheckType.Https, 0, true)]
    public void Check_OfAnUnusualTypeForTheFirstPort_NeedsItsPort(string ports, CheckType type, ushort port, bool isValid) =>
        ((Web(ports) with { HealthCheck = new() { Type = type, Port = port } }).Check()?.Field).Should().Be(isValid ? null : "check.port");

    [Theory]
    [InlineData("443,80", "80 443")]
    [InlineData("443,80>8000", "8000 8000")]
    [InlineData("443,80>443", "443 443")]
    public void Derive_List_KeepsEachPortOrUsesTheTargetAndIgnoresTheNodesOwn(string service, string targets)
    {
        Cluster cluster = Serving(Web(service), nodePort: 8080);

        $"{TargetOf(cluster, 80)} {TargetOf(cluster, 443)}".Should().Be(targets);
        cluster.Table().Services.Single().Has(81).Should().BeFalse();
    }

    [Fact]
    public void Digests_OfOtherLists_Differ()
    {
        ServiceDefinition[] all = [Web("80"), Web("80-443"), Web("80,443"), Web("80,444"), Web("443,80"), Web("80,443,444")];

        all.Select(service => With(service).Table().Digest).Should().OnlyHaveUniqueItems();
        all.Select(service => SettingsDigest.Of(new ClusterSettings(new NodeHealthSettings(), [service]))).Should().OnlyHaveUniqueItems();
    }

    /// <summary>No node passes the change, so clients of a port that stays must go on as before, and so must the check.</summary>
    [Theory]
    [InlineData("80", 8080, "80,443", 80)]
    [InlineData("80>8080", 0, "80,443", 80)]
    [InlineData("443", 0, "80,443", 443)]
    [InlineData("443", 8443, "80,443", 443)]
    [InlineData("80,443", 8080, "8000,80,443", 443)]
    [InlineData("80,443", 8080, "443,80", 80)]
    [InlineData("80,443", 8080, "80,443>8000", 443)]
    [InlineData("80,443>8000", 0, "80,443", 443)]
    [InlineData("80,443", 0, "443", 443)]
    [InlineData("80,443", 8080, "80", 80)]
    [InlineData("8000-8010>9000", 0, "8000,8005>9000", 8000)]
    public void Change_ThatNoNodePasses_KeepsTheTargetsAndTheCheckedPort(string former, ushort nodePort, string next, ushort port)
    {
        Cluster cluster = Serving(Web(former), nodePort);
        (int Target, int Checked) before = (TargetOf(cluster, port), CheckedPort());

        cluster.Apply(new ReplaceService(Web(next))).IsOk.Should().BeTrue();
        TargetOf(cluster, port).Should().Be(before.Target);
        cluster.Apply(new ServiceChecked("web", cluster.State.Services["web"].CheckChange, [])).IsOk.Should().BeTrue();

        cluster.State.Services["web"].IsHeld.Should().BeTrue();
        (TargetOf(cluster, port), CheckedPort()).Should().Be(before);
        ForwardingTableBuilder.Derive(StateSnapshotCodec.Decode(StateSnapshotCodec.Encode(cluster.State))).Digest
            .Should().Be(cluster.Table().Digest);

        int CheckedPort() => cluster.State.Services["web"].Checked is var used && used.HealthCheck is { Port: > 0 } check
            ? check.Port
            : used.PortOn(nodePort);
    }

    [Fact]
    public void Change_ThatANodePasses_UsesTheListsOwnPorts()
    {
        Cluster cluster = Serving(Web("80"), nodePort: 8080);
        ServiceId id = cluster.Table().Services.Single().Id;

        cluster.Apply(new ReplaceService(Web("443,80"))).IsOk.Should().BeTrue();
        cluster.Pass("web");

        (TargetOf(cluster, 80), TargetOf(cluster, 443), cluster.Table().Services.Single().Id).Should().Be((80, 443, id));
    }

    [Fact]
    public void Change_ThatOnlyAddsAPort_WaitsForNothing()
    {
        Cluster cluster = Serving(Web("80"), nodePort: 0);

        cluster.Apply(new ReplaceService(Web("80,443"))).IsOk.Should().BeTrue();

        cluster.State.Services["web"].Pending.Should().BeNull();
        TargetOf(cluster, 443).Should().Be(443);
    }

    [Fact]
    public void Change_OfTheFirstPortWithL2_KeepsTheNodes()
    {
        Cluster cluster = Serving(Direct("443"), nodePort: 0);

        cluster.Apply(new ReplaceService(Direct("80,443"))).IsOk.Should().BeTrue();

        TargetOf(cluster, 443).Should().Be(443);

        static ServiceDefinition Direct(string ports) =>
            Web(ports) with { Forwarding = ForwardingMode.L2, Addresses = [IPAddress.Parse("192.0.2.1")] };
    }

    [Fact]
    public void Find_NodesAtOneAddress_CollideInAList()
    {
        IPAddress address = IPAddress.Parse("10.0.0.1");
        NodeDefinition[] nodes = [new("a", address, 81, 100, []), new("b", address, 82, 100, [])];

        NodeCollision.Find([Web("80,443")], nodes)!.Message.Should().Contain("with a list of ports, every node needs an address");
    }

    [Theory]
    [InlineData(8080, 8080, 8080)]
    [InlineData(9001, 9002, 9002)]
    [InlineData(9001, 0, 8080)]
    public void Replace_ByAListWhileNodesHavePorts_KeepsClientsThereUntilTheCheck(ushort first, ushort second, ushort target)
    {
        Cluster cluster = Cluster.Bootstrapped();
        foreach ((string name, ushort port) in new[] { ("1", first), ("2", second) })
        {
            cluster.Apply(new NodeRegister(name, LogIndex.Zero, Cluster.At($"10.0.0.{name}", port: port), Serving: true));
            cluster.Apply(new NodeRoutable(name, cluster.Seen(name))).IsOk.Should().BeTrue();
        }

        cluster.Apply(new ReplaceService(Cluster.Web with { FurtherPorts = [81], HealthCheck = new() { Type = CheckType.Http } }));

        cluster.State.Services["web"].Forwarded.PortOn(second).Should().Be(target);
        cluster.Shares("web").Should().HaveCount(2);
    }

    [Theory]
    [InlineData(8080, 0, 0)]
    [InlineData(82, 0, 8080)]
    [InlineData(82, 9, 9)]
    public void Replace_FirstPortOfAList_KeepsTheFormerCheckAtItsPort(ushort first, ushort checkedBefore, ushort checkedMeanwhile)
    {
        Cluster cluster = Cluster.Bootstrapped();
        cluster.Apply(new ReplaceService(Cluster.Web with { FurtherPorts = [81], HealthCheck = new() { Port = checkedBefore } }));
        ServiceDefinition next = Cluster.Service("web", first) with { FurtherPorts = [81], HealthCheck = new() { Type = CheckType.Http } };

        cluster.WithRoutable(1).Apply(new ReplaceService(next)).IsOk.Should().BeTrue();

        cluster.State.Services["web"].Forwarded.HealthCheck.Should().Be(new ServiceCheck { Port = checkedMeanwhile });
    }

    [Theory]
    [InlineData("80", "81", true, false)]
    [InlineData("80", "81", false, true)]
    [InlineData("80,443", "81", true, true)]
    [InlineData("80", "81-82", true, true)]
    public void MovesTargetPort_UnlessASinglePortWithNatChanges(string before, string after, bool usesNat, bool moves)
    {
        (ServicePorts.TryParse(before, out ServicePorts one), ServicePorts.TryParse(after, out ServicePorts other))
            .Should().Be((true, true));

        ServicePorts.MovesTargetPort(one, other, usesNat).Should().Be(moves);
    }

    [Theory]
    [InlineData("80")]
    [InlineData("80-81-82")]
    [InlineData("80-x")]
    [InlineData("81-80")]
    public void TryParseRange_OtherText_IsRefused(string text) => ServicePorts.TryParseRange(text, out _).Should().BeFalse();

    /// <summary>Reads ports, and a target port after a "&gt;".</summary>
    private static ServiceDefinition Web(string text)
    {
        string[] parts = text.Split('>');
        ServicePorts.TryParse(parts[0], out ServicePorts ports).Should().BeTrue();
        ServiceDefinition web = ServiceKeys.Port.With(Cluster.Web, ports);
        return parts is [_, var target] ? web with { TargetPort = ushort.Parse(target, null), TargetPortSet = true } : web;
    }

    private static Cluster With(ServiceDefinition web)
    {
        Cluster cluster = Cluster.Bootstrapped();
        cluster.Apply(new ReplaceService(web)).IsOk.Should().BeTrue();
        return cluster;
    }

    private static Cluster Serving(ServiceDefinition service, ushort nodePort)
    {
        Cluster cluster = With(service);
        cluster.Apply(new NodeRegister("a", default, Cluster.At("10.0.0.1", port: nodePort), Serving: true)).IsOk.Should().BeTrue();
        cluster.Apply(new NodeRoutable("a", cluster.Seen("a"))).IsOk.Should().BeTrue();
        return cluster;
    }

    private static int TargetOf(Cluster cluster, ushort port)
    {
        ForwardingTable table = cluster.Table();
        ServiceRow row = table.Services.Single();
        (row.Has(port), row.Ring is not null).Should().Be((true, true), "the service has the port and a node");
        return row.PortAt(table.Nodes[0], port);
    }
}
