using System.Collections.Immutable;
using System.Net;
using System.Reflection;
using GaleLb.State.Blocks;
using GaleLb.State.Commands;
using GaleLb.State.Keys;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.State.Tests.Keys;

/// <summary>Each stored key has a row here. Logs and snapshots omit defaults, so a released tag or default must never change.</summary>
public sealed class KeyTableTests
{
    private static readonly IPAddress Address = IPAddress.Parse("10.0.0.1");
    private static readonly ImmutableArray<ClientPrefix> Networks = [new(IPAddress.Parse("10.0.0.0"), 8)];
    private static readonly ImmutableArray<string> Names = ["a", "b"];

    [Fact]
    public void Service_EachKey_IsPinnedStoredAndCompared() => Verify(
        ServiceKeys.All, ServiceKeys.All.Blank with { TargetPort = 81 }, RoundTrip,
        new(1, "name", "", "web"),
        new(2, "addresses", "", ImmutableArray.Create(Address)),
        new(3, "port", "0", new ServicePorts(80, 90)),
        new(4, "protocol", "tcp", 17L),
        new(5, "forwarding", "l4", 2L),
        new(6, "scheduler", "maglev", 1L),
        new(7, "nodes", "", ImmutableArray.Create(new ListedNode("a"), new ListedNode("b", 5))),
        new(8, "failback", "true", false),
        new(9, "hash", "five_tuple", 1L),
        new(10, "target_port", $"{long.MinValue}", 65_535L),
        new(11, "target_port_set", "true", false),
        new(12, "proxy_protocol", "false", true),
        new(13, "allow", "", Networks),
        new(14, "backup_nodes", "", Names),
        new(15, "min_nodes", "1", 1_000L),
        new(16, "backup_use", "all", 1L),
        new(17, "slow_start", "0", 30_000L),
        new(18, "flow_grace", $"{long.MinValue}", ServiceDefinition.Forever),
        new(19, "idle_timeout", "0", 5_000L),
        new(20, "check", "", ServiceCheck.Default),
        new(21, "client_limits", "", new ClientLimits(1, 2)),
        new(22, "withdraw_after", "0", 10_000L),
        new(23, "announce_after", "30000", 60_000L),
        new(24, "log_connections", "false", true),
        new(25, "probes", "true", false),
        new(26, "persistence", "0", 60_000L),
        new(27, "persistence_prefix", "32", 0L),
        new(28, "persistence_prefix6", "128", 64L),
        new(29, "per_datagram", "false", true));

    [Fact]
    public void Check_EachKey_IsPinnedStoredAndCompared() => Verify(
        CheckKeys.All, CheckKeys.All.Blank, check => RoundTrip(Cluster.Web with { HealthCheck = check }).HealthCheck!,
        new(1, "type", "tcp", 6L),
        new(2, "port", "0", 8_008L),
        new(3, "path", "/", "/ready"),
        new(4, "host", "", "db.example"),
        new(5, "verify", "true", false),
        new(6, "status", "200-399", new StatusRange(201, 204)),
        new(7, "drain_status", "0", 503L),
        new(8, "send", "", "ping"),
        new(9, "expect", "", "pong"),
        new(10, "steps", "", ImmutableArray.Create(new CheckStep(CheckStepKind.ExpectHex, "00ff"))),
        new(11, "method", "GET", "HEAD"),
        new(12, "headers", "", ImmutableArray.Create(new CheckHeader("Accept", "text/plain"))),
        new(13, "query", "", "SELECT 1"),
        new(14, "query_type", "A", 28L),
        new(15, "user", "", "monitor"),
        new(16, "password_file", "", "password"),
        new(17, "ca_file", "", "ca.pem"),
        new(18, "cert_file", "", "cert.pem"),
        new(19, "key_file", "", "key.pem"),
        new(20, "interval", "2000", 5_000L),
        new(21, "timeout", "1000", 500L),
        new(22, "rise", "2", 100L),
        new(23, "fall", "3", 100L),
        new(24, "fallback_port", "0", 30_080L),
        new(25, "refusal_grace", "0", 300_000L),
        new(26, "port_optional", "false", true),
        new(27, "database", "", "shop"),
        new(28, "tls", "false", true),
        new(29, "login", "true", false));

    [Fact]
    public void ClientLimits_EachKey_IsPinnedStoredAndCompared() => Verify(
        ClientLimitKeys.All, ClientLimitKeys.All.Blank, limits => RoundTrip(Cluster.Web with { ClientLimits = limits }).ClientLimits!,
        new(1, "connections", "0", 10L),
        new(2, "per_second", "0", 5L),
        new(3, "except", "", Networks));

    [Fact]
    public void DefinedNode_EachKey_IsPinnedStoredAndCompared() => Verify(
        NodeKeys.Defined, NodeKeys.Defined.Blank, RoundTrip,
        new(1, "name", "", "db-1"),
        new(2, "ip", "0.0.0.0", Address),
        new(3, "second_ip", "", Address));

    [Fact]
    public void Source_EachKey_IsPinnedStoredAndCompared() => Verify(
        NodeKeys.Source, NodeKeys.Source.Blank, RoundTrip,
        new(1, "", "", "db"),
        new(2, "dns", "", "db.example"),
        new(3, "name_servers", "", ImmutableArray.Create(new IPEndPoint(Address, 53))),
        new(4, "family", "both", 2L),
        new(5, "hold", "0", 60_000L),
        new(6, "file", "", "/nodes"),
        new(7, "limits", new TargetLimits(false, false, []), new TargetLimits(true, false, Networks)),
        new(8, "host", "", "db1"));

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void NodeParameters_EachKey_IsPinnedStoredAndCompared(bool ofSource) => Verify<NodeParameters>(
        NodeKeys.Parameters, ofSource ? NodeKeys.Source.Blank : NodeKeys.Defined.Blank,
        node => ofSource ? RoundTrip((NodeSource)node) : RoundTrip((NodeDefinition)node),
        new(1, "port", "0", 8_080L),
        new(2, "weight", "100", 0L),
        new(3, "max_connections", "0", 1_000_000L),
        new(4, "services", "", Names));

    private static void Verify<T>(KeyTable<T> table, T plain, Func<T, T> roundTrip, params Row[] rows)
        where T : class
    {
        table.Stored.Select(key => key.Name).Except(rows.Select(row => row.Name))
            .Should().BeEmpty("a new key needs a row in KeyTableTests with its tag, name, default and another value");
        table.Stored.Select(key => (key.Tag, key.Name)).Should().Equal(rows.Select(row => (row.Tag, row.Name)), "tags never change");

        // Snapshots store the group apart from the definition.
        List<PropertyInfo> unstored =
            [.. typeof(T).GetProperties().Where(p => p.CanWrite && p.DeclaringType == typeof(T) && p.Name != "Group")];
        foreach ((Key<T> key, Row row) in table.Stored.Zip(rows))
        {
            (row.Default is string ? key.TextIn(table.Blank) : key.Default)
                .Should().Be(row.Default, "stored records omit the default of {0}", key.Name);
            T changed = key.With(plain, row.Sample);
            changed.Equals(plain).Should().BeFalse("{0} counts for equality", key.Name);
            roundTrip(changed).Equals(changed).Should().BeTrue("{0} is stored", key.Name);
            table.Stored.Where(other => !other.IsSameIn(plain, changed)).Should().Contain(key, "{0} reads what it sets", key.Name);
            unstored.RemoveAll(property => !Equals(property.GetValue(plain), property.GetValue(changed)));
        }

        unstored.Select(property => property.Name)
            .Should().BeEmpty("each settable property of {0} needs a key in src/GaleLb.State/Keys, or the log loses it", typeof(T).Name);
    }

    private static ServiceDefinition RoundTrip(ServiceDefinition service) => Stored(new(new(new(), [service]))).Settings.Services[0];

    private static NodeDefinition RoundTrip(NodeDefinition node) => Stored(new(new(new(), []) { Nodes = [node] })).Settings.Nodes[0];

    private static NodeSource RoundTrip(NodeSource source) => Stored(new(new(new(), []) { Sources = [source] })).Settings.Sources[0];

    private static StageSettings Stored(StageSettings command) =>
        (StageSettings)CommandCodec.Decode(CommandCodec.Encode(new CommandEnvelope(command), ClusterState.StateVersionMax)).Command;

    /// <param name="Default">The default as a digest writes it, or the value itself.</param>
    /// <param name="Sample">Another value. Numbers, durations and choices are of type long.</param>
    private sealed record Row(byte Tag, string Name, object Default, object Sample);
}
