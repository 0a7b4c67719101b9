using System.Reflection;
using GaleLb.Architecture.Tests;
using GaleLb.State.Commands;
using GaleLb.State.Keys;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.State.Tests.Keys;

/// <summary>
/// Each key of a closed state version has a row here. Logs and snapshots omit defaults, so a released tag or default must never change.
/// </summary>
public sealed class KeyTableTests
{
    /// <summary>Only the newest state version can be open, and it gets its fixtures with its release.</summary>
    private static readonly uint Closed =
        File.Exists(Path.Combine(Repository.Root, "e2e", "data", $"state-{ClusterState.StateVersionMax}-log.tar.xz"))
            ? ClusterState.StateVersionMax
            : ClusterState.StateVersionMax - 1;

    [Fact]
    public void Service_EachKey_IsPinnedStoredAndCompared() => Verify(
        ServiceKeys.All, ServiceKeys.All.Blank with { TargetPort = 81 }, RoundTrip,
        new(1, "name", ""),
        new(2, "addresses", ""),
        new(3, "port", "0"),
        new(4, "protocol", "tcp"),
        new(5, "forwarding", "l4"),
        new(6, "scheduler", "maglev"),
        new(7, "nodes", ""),
        new(8, "failback", ""),
        new(9, "hash", "five_tuple"),
        new(10, "target_port", $"{long.MinValue}"),
        new(11, "target_port_set", "true"),
        new(12, "proxy_protocol", "false"),
        new(13, "allow", ""),
        new(14, "backup_nodes", ""),
        new(15, "min_nodes", "1"),
        new(16, "backup_use", "all"),
        new(17, "slow_start", "0"),
        new(18, "flow_grace", $"{long.MinValue}"),
        new(19, "idle_timeout", "0"),
        new(20, "check", ""),
        new(21, "client_limits", ""),
        new(22, "withdraw_after", "0"),
        new(23, "announce_after", "30000"),
        new(24, "log_connections", "false"),
        new(25, "probes", "true"),
        new(26, "persistence", "0"),
        new(27, "persistence_prefix", "32"),
        new(28, "persistence_prefix6", "128"),
        new(29, "per_datagram", "false"),
        new(30, "persistence_during_drain", "false"),
        new(31, "persistence_shared", "false"),
        new(32, "syn_cookies", ""),
        new(33, "independent", "false"),
        new(34, "if_all_fail", "refuse"),
        new(35, "note", ""));

    [Fact]
    public void Check_EachKey_IsPinnedStoredAndCompared() => Verify(
        CheckKeys.All, CheckKeys.All.Blank, check => RoundTrip(Cluster.Web with { HealthCheck = check }).HealthCheck!,
        new(1, "type", "tcp"),
        new(2, "port", "0"),
        new(3, "path", "/"),
        new(4, "host", ""),
        new(5, "verify", "true"),
        new(6, "status", "200-399"),
        new(7, "drain_status", "0"),
        new(8, "send", ""),
        new(9, "expect", ""),
        new(10, "steps", ""),
        new(11, "method", "GET"),
        new(12, "headers", ""),
        new(13, "query", ""),
        new(14, "query_type", "A"),
        new(15, "user", ""),
        new(16, "password_file", ""),
        new(17, "ca_file", ""),
        new(18, "cert_file", ""),
        new(19, "key_file", ""),
        new(20, "interval", "2000"),
        new(21, "timeout", "1000"),
        new(22, "rise", "2"),
        new(23, "fall", "3"),
        new(24, "fallback_port", "0"),
        new(25, "refusal_grace", "0"),
        new(26, "port_optional", "false"),
        new(27, "database", ""),
        new(28, "tls", "false"),
        new(29, "login", "true"),
        new(30, "service", ""));

    [Fact]
    public void ClientLimits_EachKey_IsPinnedStoredAndCompared() => Verify(
        ClientLimitKeys.All, ClientLimitKeys.All.Blank, limits => RoundTrip(Cluster.Web with { ClientLimits = limits }).ClientLimits!,
        new(1, "connections", "0"),
        new(2, "per_second", "0"),
        new(3, "except", ""));

    [Fact]
    public void DefinedNode_EachKey_IsPinnedStoredAndCompared() => Verify(
        NodeKeys.Defined, NodeKeys.Defined.Blank, RoundTrip,
        new(1, "name", ""),
        new(2, "ip", "0.0.0.0"),
        new(3, "second_ip", ""));

    [Fact]
    public void Source_EachKey_IsPinnedStoredAndCompared() => Verify(
        NodeKeys.Source, NodeKeys.Source.Blank, RoundTrip,
        new(1, "", ""),
        new(2, "dns", ""),
        new(3, "name_servers", ""),
        new(4, "family", "both"),
        new(5, "hold", "0"),
        new(6, "file", ""),
        new(7, "limits", new TargetLimits(false, false, [])),
        new(8, "host", ""));

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void NodeParameters_EachKey_IsPinnedStoredAndCompared(bool ofSource) => Verify<NodeParameters>(
        NodeKeys.Parameters, ofSource ? NodeKeys.Source.Blank : NodeKeys.Defined.Blank,
        node => ofSource ? RoundTrip((NodeSource)node) : RoundTrip((NodeDefinition)node),
        new(1, "port", "0"),
        new(2, "weight", "100"),
        new(3, "max_connections", "0"),
        new(4, "services", ""));

    private static void Verify<T>(KeyTable<T> table, T plain, Func<T, T> roundTrip, params Row[] rows)
        where T : class
    {
        Key<T>[] pinned = [.. table.Stored.Where(key => key.Since <= Closed || rows.Any(row => row.Tag == key.Tag))];
        pinned.Select(key => key.Name).Except(rows.Select(row => row.Name))
            .Should().BeEmpty("a key of a closed state version needs a row in KeyTableTests with its tag, name and default");
        pinned.Select(key => (key.Tag, key.Name)).Should().Equal(rows.Select(row => (row.Tag, row.Name)), "tags never change");
        foreach ((Key<T> key, Row row) in pinned.Zip(rows))
        {
            (row.Default is string ? key.TextIn(table.Blank) : key.Default)
                .Should().Be(row.Default, "stored records omit the default of {0}", key.Name);
        }

        // Snapshots store the group apart from the definition.
        List<PropertyInfo> unstored =
            [.. typeof(T).GetProperties().Where(p => p.CanWrite && p.DeclaringType == typeof(T) && p.Name != "Group")];
        foreach ((Key<T> key, T changed) in table.Stored.SelectMany(key => KeySamples.Changes(key, plain), (key, one) => (key, one)))
        {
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
    private sealed record Row(byte Tag, string Name, object Default);
}
