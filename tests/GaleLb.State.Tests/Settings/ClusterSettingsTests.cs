using System.Net;
using GaleLb.State.Commands;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using GaleLb.State.Settings;

namespace GaleLb.State.Tests.Settings;

public sealed class ClusterSettingsTests
{
    private static readonly ClusterSettings File = new(new(), [Cluster.Web]);
    private static readonly NodeDefinition Node = new("a", IPAddress.Parse("10.0.0.1"), 0, 100, []);
    private static readonly NodeSource Source = new("db", "/nodes", [], 0, 100, []);

    [Fact]
    public void Check_HealthOutOfRange_NamesTheKey()
    {
        (string Key, NodeHealthSettings Low, NodeHealthSettings High)[] cases =
        [
            ("checks_before_routing", new() { ChecksBeforeRouting = 0 }, new() { ChecksBeforeRouting = 1001 }),
            ("checks_timeout", new() { ChecksTimeoutMs = 49 }, new() { ChecksTimeoutMs = 3_600_001 }),
            ("black_list_after_fails", new() { BlackListAfterFails = -2 }, new() { BlackListAfterFails = 0 }),
            ("black_list_expiry", new() { BlackListExpiryMs = 0 }, new() { BlackListExpiryMs = long.MaxValue }),
            ("max_eject_share", new() { MaxEjectSharePermille = -1 }, new() { MaxEjectSharePermille = 1001 }),
            ("flow_grace", new() { FlowGraceMs = -1 }, new() { FlowGraceMs = long.MaxValue }),
            ("forget_after", new() { ForgetAfterMs = 0 }, new() { ForgetAfterMs = long.MaxValue }),
        ];

        foreach ((string key, NodeHealthSettings low, NodeHealthSettings high) in cases)
            new[] { low, high }.Select(health => FieldOf(File with { NodeHealth = health })).Should().AllBe($"node_health.{key}");
    }

    [Fact]
    public void Check_WrongDefinitions_NamesTheKey()
    {
        FieldOf(File with { Services = [Cluster.Service("web", 0)] }).Should().Be("services.web.port");
        FieldOf(File with { Services = [Cluster.Web, Cluster.Service("web", 1)] }).Should().Be("services.web.name");
        FieldOf(File with { Nodes = [Node with { Weight = 1001 }] }).Should().Be("nodes.a.weight");
        FieldOf(File with { Nodes = [Node, Node with { Port = 1 }] }).Should().Be("nodes.a.name");
        FieldOf(File with { Nodes = [Node, Node with { Name = "b" }] }).Should().Be("nodes.b.port");
        FieldOf(File with { Sources = [Source with { Location = "" }] }).Should().Be("nodes.db.file");
        FieldOf(File with { Sources = [.. Enumerable.Range(0, 65).Select(i => Source with { Name = $"s{i}" })] }).Should().Be("nodes");
    }

    [Theory]
    [InlineData(6, "no service is named 'other'")]
    [InlineData(7, "")]
    public void Stage_NodesForAServiceThatTheFileLacks_NeedsVersion7(uint version, string message)
    {
        Cluster cluster = Cluster.BootstrappedAt(version);

        cluster.Apply(new StageSettings(File with { Nodes = [Node with { Services = ["other"] }] })).Message.Should().Be(message);
        cluster.Apply(new StageSettings(File with { Sources = [Source with { Services = ["other"] }] })).Message.Should().Be(message);
    }

    [Fact]
    public void For_Version6_KeepsItsNodesAndLeavesOutLaterServices()
    {
        ClusterSettings known = File with { Nodes = [Node], Sources = [Source] };

        (known with { Services = [Cluster.Web, Cluster.Service("db", 1) with { FlowGraceMs = 0 }] }).For(6).IsSameAs(known)
            .Should().BeTrue();
    }

    [Fact]
    public void List_OptionalKeysOfNodesAndSources_HasThemAsInTheFile()
    {
        NodeSource dns = new("mx", "mx.example", [IPEndPoint.Parse("192.0.2.53:53")], 0, 100, []) { Family = SourceFamily.IPv4 };
        ClusterSettings settings = new(new() { MaxEjectSharePermille = 1000 }, [Cluster.Web with { FlowGraceMs = long.MaxValue }])
        {
            Nodes = [Node with { MaxConnections = 5 }],
            Sources = [Source with { MaxConnections = 7 }, dns],
        };

        SettingsDigest.List(settings).Select(setting => $"{setting.Key}={setting.Value}").Should().Contain(
        [
            "node_health.max_eject_share=1", "services.web.flow_grace=forever", "nodes.a.max_connections=5", "nodes.db.file=/nodes",
            "nodes.db.max_connections=7", "nodes.mx.name_servers=192.0.2.53:53", "nodes.mx.family=ipv4",
        ]);
    }

    [Theory]
    [InlineData(8079, 8080, 8080, "services.web.port: 8080 and 8079-8080")]
    [InlineData(8080, 8081, 8080, "services.web.port: 8080 and 8080-8081")]
    [InlineData(8080, 8080, 81, "services.web.target_port: 8080 and 81")]
    [InlineData(8080, 8080, 8080, "services.web.target_port: (absent) and 8080")]
    public void Differences_TargetPortIsSet_HasOneLine(ushort port, ushort last, ushort target, string line)
    {
        ServiceDefinition next = Cluster.Web with { Port = port, LastPort = last, TargetPort = target, TargetPortSet = true };

        SettingsDigest.Differences(File, File with { Services = [next] }).Select(difference => $"{difference}").Should().Equal(line);
    }

    private static string? FieldOf(ClusterSettings settings) => settings.Check()?.Field;
}
