using System.Collections;
using System.Collections.Immutable;
using System.Net;
using System.Reflection;
using System.Text;
using GaleLb.Configuration.Options;
using GaleLb.Configuration.Schema;
using GaleLb.Configuration.Writing;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Keys;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Rules;
using GaleLb.State.Services;
using GaleLb.State.Settings;

namespace GaleLb.Configuration.Tests;

/// <summary>A new key or property fails here until <see cref="Sample"/> sets it and <see cref="SettingsEntries"/> writes it.</summary>
public sealed class SettingsWriterTests
{
    private const string Own = """
        [private_interface]
        net_interface_private = "priv"
        api_port = 5556

        [public_interface]
        net_interface_public = "pub"

        [load_balancer_quorum]
        addresses = [{ ip = "10.0.1.1", port = 9090 }]

        [data_plane.timeouts]
        udp = "45s"

        """;

    /// <summary>Gives keys a value other than their default. <see cref="WithOtherKeys"/> sets the remaining ones.</summary>
    private const string Everything = """
        [node_health]
        checks_before_routing = 2
        checks_timeout = "1m30s"
        black_list_after_fails = -1
        black_list_expiry = "2d"
        min_routable = 1
        max_eject_share = 0.125
        flow_grace = "0s"
        forget_after = "1h"

        [[services]]
        name = "web"
        addresses = ["203.0.113.10", "2001:db8::10"]
        port = 443
        target_port = 443
        scheduler = "least_load"
        hash = "source"
        proxy_protocol = true
        allow = ["198.51.100.0/24", "2001:db8:1::/48"]
        backup_nodes = ["page", "dr-*"]
        min_nodes = 2
        backup_use = "first"
        slow_start = "30s"
        nodes = [{ name = "web-1", weight = 7 }, "n-*"]
        flow_grace = "forever"
        idle_timeout = "90s"
        withdraw_after = "10s"
        announce_after = "1m"
        persistence = "10m"
        persistence_prefix = 24
        persistence_prefix6 = 64
        client_limits = { connections = 10, per_second = 5, except = ["10.0.0.0/8"] }
        [services.check]
        type = "https"
        port = 8443
        path = "/health?a=\"b\""
        host = "web.example"
        verify = false
        status = "201-204"
        drain_status = 503
        interval = "5s"
        timeout = "1500ms"
        method = "POST"
        headers = { "X.Check" = "deep", Accept = "*/*" }
        user = "probe"
        password_file = "probe"
        rise = 3
        fall = 4

        [[services]]
        name = "proxied"
        port = 7001
        check = { port = 10256, fallback_port = 30080, port_optional = true }

        [[services]]
        name = "patient"
        protocol = "udp"
        scheduler = "round_robin"
        per_datagram = true
        port = 7002
        check = { port = 10256, refusal_grace = "5m" }

        [[services]]
        name = "pooler"
        port = 7003
        check = { type = "postgresql", user = "probe", database = "shop", tls = true, login = false, timeout = "5s" }

        [[services]]
        name = "orders"
        port = 7004
        check = { type = "grpc", service = "shop.Orders", tls = true }

        [[services]]
        name = "site"
        addresses = ["203.0.113.11"]
        port = [443, 80]

        [[services]]
        name = "media"
        addresses = ["203.0.113.11"]
        port = "10000-10999"
        protocol = "udp"
        forwarding = "l3"
        check = { type = "dns", port = 53, query = "example.com", query_type = "AAAA" }

        [[services]]
        name = "tunnel"
        port = 51820
        protocol = "udp"
        independent = true

        [[services]]
        name = "mail"
        port = 465
        [services.check]
        type = "tls"
        steps = [{ expect = "220" }, { send_hex = "00 ff" }]
        ca_file = "ca.pem"
        cert_file = "cert.pem"
        key_file = "key.pem"

        [[services]]
        name = "cache"
        port = 6379
        target_port = 6380
        target_port_set = false
        scheduler = "first"
        failback = false
        flow_grace = "0s"
        check = { send = "PING \\ ü\t\u0001\r\n", expect = "+PONG" }

        [[nodes]]
        name = "web-1"
        ip = "10.0.0.21"
        port = 8443
        weight = 50
        max_connections = 1000
        second_ip = "fd00::21"
        services = ["cache", "web"]
        other_services = ["elsewhere"]

        [[nodes]]
        name = "db"
        dns = "db.example.com"
        name_servers = ["10.0.0.53", "[2001:db8::53]:5353"]
        port = 5432
        weight = 0
        max_connections = 10
        services = ["cache"]

        [[nodes]]
        name = "found"
        dns = "found.example.com"
        family = "ipv6"
        hold = "1m"

        [[nodes]]
        name = "hosted"
        host = "db1"

        [[nodes]]
        name = "listed"
        file = "/etc/gale-lb/nodes"

        [[pools]]
        auto_assign = false
        namespaces = ["ingress", "mail"]
        name = "public"
        addresses = ["203.0.113.10-203.0.113.50", "2001:db8::100/120", "198.51.100.7"]
        """;

    private static readonly LoadBalancerOptions Sample = WithOtherKeys(Read(Own + Everything));

    public static TheoryData<Type> Definitions =>
        [typeof(NodeHealthSettings), typeof(ServiceDefinition), typeof(ServiceCheck), typeof(NodeDefinition), typeof(NodeSource)];

    [Fact]
    public void Write_EveryKeyOfTheSchema_IsWritten()
    {
        string text = SettingsWriter.Write(Sample.ToClusterSettings(), Sample);
        ClusterSettings all = Sample.ToClusterSettings() with { Floating = FloatingSectionsTests.Sample.Floating };
        string[] written = [.. SettingsEntries.Of(all).SelectMany(e => e.Keys.Select(k => $"{e.Section}.{k.Key}"))];

        LoadBalancerSchema.Sections.Except(OwnSections.All).SelectMany(section => section.Keys.Select(key => $"{section.Name}.{key.Name}"))
            .Except(written).Should().BeEquivalentTo(
                "services.name", "nodes.name", "nodes.other_services", "pools.name", "floating.name",
                "floating.exec", "floating.on_hold", "floating.on_release");
        text.Should().Contain("services = [\"cache\", \"web\"]\nother_services = [\"elsewhere\"]\n")
            .And.Contain("checks_timeout = \"1m30s\"");
    }

    [Theory]
    [MemberData(nameof(Definitions))]
    public void Sample_EveryPropertyOfADefinition_HasAValueOtherThanItsDefault(Type type)
    {
        LoadBalancerOptions plain = Read(Own + "[[nodes]]\nname = 'a'\nip = '10.0.0.9'\n[[nodes]]\nname = 'b'\nfile = '/b'\n");
        object usual = Parts(plain).Append(ServiceCheck.Default).First(type.IsInstanceOfType);

        // The group and the limits come from the request and its token, not from a file.
        type.GetProperties(BindingFlags.Public | BindingFlags.Instance)
            .Where(property => property.CanWrite && property.Name is not (nameof(ServiceDefinition.Group) or nameof(NodeSource.Limits)))
            .Where(property => Parts(Sample).Where(type.IsInstanceOfType).All(part => Text(property, part) == Text(property, usual)))
            .Select(property => property.Name).Should().BeEmpty();

        static IEnumerable<object> Parts(LoadBalancerOptions file) =>
        [
            file.NodeHealth, .. file.Services, .. file.Services.Select(s => s.HealthCheck).OfType<object>(), .. file.Nodes,
            .. file.NodeSources,
        ];

        static string Text(PropertyInfo property, object part) =>
            property.GetValue(part) is IEnumerable items ? string.Join(',', items.Cast<object>()) : $"{property.GetValue(part)}";
    }

    [Fact]
    public void Write_ThenRead_GivesTheSameFile()
    {
        LoadBalancerOptions read = Read(SettingsWriter.Write(Sample.ToClusterSettings(), Sample));

        read.ToClusterSettings().IsSameAs(Sample.ToClusterSettings()).Should().BeTrue();
        read.Services.Should().Equal(Sample.Services);
        read.DataPlane.Timeouts.Should().Be(Sample.DataPlane.Timeouts);
        read.PrivateInterface.Should().Be(Sample.PrivateInterface);
        OwnSections.Differences(read, Sample).Should().BeEmpty();
    }

    [Fact]
    public void Differences_OwnKeys_AreNamedUnlessTheyOnlySpellOutADefault() =>
        OwnSections.Differences(Sample, Read(Own.Replace("api_port = 5556", "node_port = 7070").Replace("45s", "50s")))
            .Should().Equal("private_interface.api_port", "data_plane.timeouts.udp");

    [Fact]
    [Trait("Category", "Extended")]
    public void Export_OfAnyState_IsAppliedWithoutAChange()
    {
        int compared = 0;
        for (int seed = 0; seed < 25; seed++)
        {
            Random random = new(seed);
            ClusterState state = Apply(ClusterState.Empty, new Bootstrap(new ClusterId(1), 42, new(new NodeHealthSettings(), [])));
            state = Apply(state, new RaiseStateVersion(ClusterState.StateVersionMax));
            for (int step = 0; step < 24; step++)
            {
                state = Apply(state, Any(random, state));
                string text = SettingsWriter.Write(SettingsInEffect.Of(state), Sample);
                ApplySettings apply = new(Read(text).ToClusterSettings(), [], Prune: random.Next(2) == 0, Overrides.None);
                (ClusterState after, CommandAnswer answer) = CommandRules.Apply(state, state.AppliedIndex.Next(), new(apply));

                answer.IsOk.Should().BeTrue("seed {0}: {1}\n{2}", seed, answer.Message, text);
                after.Services.Should().BeSameAs(state.Services, "seed {0}:\n{1}", seed, text);
                after.Nodes.Should().BeSameAs(state.Nodes, "seed {0}:\n{1}", seed, text);
                SettingsChange.Between(SettingsInEffect.Of(state), SettingsInEffect.Of(after)).Should().BeEmpty();
                compared += state.Services.Count * state.Nodes.Count > 0 ? 1 : 0;
            }
        }

        compared.Should().BeGreaterThan(300, "most states have services and nodes");
    }

    [Theory]
    [InlineData("", false, "f: services: is missing; expected [[services]], or services = [] for none")]
    [InlineData("services = []\n[node_health]", true, "f:2:2: node_health: is not for a group; expected [[services]] and [[nodes]] only")]
    [InlineData("services = []\npools = []", true, "f:2:1: pools: is not for a group*")]
    [InlineData("[[services]]\nname = 'a'\nport = 5556", false, "f:3:8: services[0].port: 5556 cannot be a service's port*")]
    public void ReadSettings_WithoutTheSectionsOfAReplica_IsCheckedWithThoseOfTheCluster(string text, bool isOfGroup, string error) =>
        ConfigurationFile.ReadSettings("f", Encoding.UTF8.GetBytes(text), Sample, isOfGroup)
            .Errors.Should().ContainSingle().Which.ToString().Should().Match(error);

    [Theory]
    [InlineData("services = []\n", "", 0)]
    [InlineData("", "[[services]]\nname = 'a'\nport = 80\n", 1)]
    public void Read_FailoverWithoutServiceAddresses_IsValid(string before, string after, int warnings)
    {
        ConfigurationResult<LoadBalancerOptions> result = ConfigurationFile.ReadLoadBalancer(
            "f", Encoding.UTF8.GetBytes(before + Own.Replace("\"pub\"", "\"pub\"\nfailover = 'arp'") + after));

        result.Errors.Should().BeEmpty();
        result.Warnings.Should().HaveCount(warnings);
    }

    [Fact]
    public void Read_LimitOfANodeWithoutEffect_IsValidWithAWarning()
    {
        const string added = "[[nodes]]\nname = 'a'\nip = '10.0.0.9'\nservices = ['s']\nmax_connections = 5\n"
            + "[[services]]\nname = 's'\nport = 81\naddresses = ['203.0.113.9']\nforwarding = 'l3'\n";

        ConfigurationFile.ReadSettings("f", Encoding.UTF8.GetBytes(added), Sample).Warnings.Should().ContainSingle().Which.ToString()
            .Should().StartWith("f:5:19: nodes[0].max_connections: has no effect, because no service of the node has forwarding \"l4\"");
    }

    /// <summary>Sets the keys of services, checks and nodes that the file leaves out.</summary>
    private static LoadBalancerOptions WithOtherKeys(LoadBalancerOptions file)
    {
        ImmutableArray<ServiceDefinition> services = Complete(file.Services, ServiceKeys.All, s => s, (_, changed) => changed);
        services = Complete(services, CheckKeys.All, s => s.HealthCheck, (s, check) => s with { HealthCheck = check });
        return file with
        {
            Services = Complete(services, ClientLimitKeys.All, s => s.ClientLimits, (s, limits) => s with { ClientLimits = limits }),
            Nodes = Complete(file.Nodes, NodeKeys.Parameters, node => node, (_, changed) => (NodeDefinition)changed),
            NodeSources = Complete(file.NodeSources, NodeKeys.Parameters, source => source, (_, changed) => (NodeSource)changed),
        };
    }

    /// <summary>Gives each key that no item has to the first item that is valid with one of its samples.</summary>
    private static ImmutableArray<TItem> Complete<TItem, TOwner>(
        ImmutableArray<TItem> items, KeyTable<TOwner> table, Func<TItem, TOwner?> get, Func<TItem, TOwner, TItem> set)
        where TOwner : class
    {
        foreach (Key<TOwner> key in table.Keys.Where(key => !items.Select(get).OfType<TOwner>().Any(key.IsSetIn)))
        {
            (TItem Before, TItem After)[] changes =
            [
                .. from item in items
                   let owner = get(item)
                   where owner is not null && key.Applies(owner)
                   from changed in KeySamples.Changes(key, owner)
                   let after = set(item, changed)
                   where (after as ServiceDefinition)?.Check() is null
                   select (item, after),
            ];
            changes.Should().NotBeEmpty("no sample of {0} fits, so {1} must set it", key.Name, nameof(Everything));
            items = items.Replace(changes[0].Before, changes[0].After);
        }

        return items;
    }

    /// <summary>Returns a command, which the state may refuse. Some have values that no file can have.</summary>
    private static Command Any(Random random, ClusterState state)
    {
        string name = random.GetItems(["web", "media", "cache", "other"], 1)[0];
        ServiceDefinition service = random.Next(5) switch
        {
            0 => Plain() with { HealthCheck = ServiceCheck.Default },
            1 => Plain() with { TargetPort = 99, TargetPortSet = false },
            _ => Sample.Services[random.Next(Sample.Services.Length)] with { Name = name },
        };
        byte host = (byte)random.Next(1, 6);
        IPAddress address = new([10, 0, 0, host]);
        ClusterSettings owned = new(new NodeHealthSettings(), [service]) { Nodes = [new NodeDefinition($"g-{host}", address, 0, 100, [])] };
        return random.Next(11) switch
        {
            10 => ChangeGroup.To(owned, new HashSet<string>(), state, "team", request: 0, Overrides.Force),
            0 => new ApplySettings(Sample.ToClusterSettings(), [], Prune: false, Overrides.Force),
            1 or 2 => new AddService(service),
            3 => new ReplaceService(service),
            4 => new RemoveService(name),
            5 or 6 => new DefineNode(new NodeDefinition($"n-{host}", address, (ushort)random.Next(2), 100, host % 2 == 0 ? [] : [name])),
            7 => new DefineNode(Sample.NodeSources[^1].Define(address, 0, 100)),
            8 => new NodeRegister($"agent-{host}", LogIndex.Zero, new NodeDescription(1, new IPAddress([10, 0, 2, host]), 0, 9, []), true),
            _ => new DrainNode($"n-{host}", Force: true),
        };

        ServiceDefinition Plain() => new(name, [], 80, Protocol.Tcp, ForwardingMode.L4, HashPolicy.FiveTuple, 80);
    }

    private static ClusterState Apply(ClusterState state, Command command) =>
        CommandRules.Apply(state, state.AppliedIndex.Next(), new CommandEnvelope(command)).State;

    private static LoadBalancerOptions Read(string text)
    {
        ConfigurationResult<LoadBalancerOptions> result = ConfigurationFile.ReadLoadBalancer("lb.toml", Encoding.UTF8.GetBytes(text));
        result.Errors.Should().BeEmpty();
        return result.Options!;
    }
}
