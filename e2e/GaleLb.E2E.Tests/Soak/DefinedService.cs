using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Soak;

/// <param name="Number">Identifies the service through all of its names.</param>
/// <param name="Servers">In the order of its list.</param>
/// <param name="Keys">Those that do not follow from the other properties.</param>
internal sealed record DefinedService(int Number, IPAddress Address, ImmutableArray<int> Servers, Keys Keys)
{
    public const int Count = 12;
    public const int FirstPort = 9000;

    public int Version { get; init; }

    public int ClientNetwork { get; init; } = SetUp.PublicNetwork;

    /// <summary>The only replica through which its client calls; 0 if the address moves.</summary>
    public int Entry { get; init; }

    public bool IsOnOwnAddress { get; init; }

    /// <summary>Whether its last server is a backup node.</summary>
    public bool HasBackup { get; init; }

    /// <summary>The servers of its other list, which may answer too while it switches.</summary>
    public ImmutableArray<int> Spares { get; init; } = [];

    /// <summary>Whether the cluster lacks it now.</summary>
    public bool IsAbsent { get; init; }

    /// <summary>Whether it is a [[floating]] section. Its servers are those of the replicas, with a preferred one first.</summary>
    public bool IsFloating => Number >= Count;

    public string Name => $"s{Number}-v{Version}";

    /// <summary>No server on a shared machine may have the port of a service at that machine's address.</summary>
    public IPEndPoint Endpoint => new(Address, FirstPort + Number + (IsOnOwnAddress ? 100 : 0));

    public bool IsDirect => Keys["forwarding"] is "l2" or "l3";

    public bool IsUdp => Keys["protocol"] == "udp";

    public bool IsUnchecked => IsUdp && Keys["check.type"] is null;

    public bool HasWriter => Keys["scheduler"] == "first";

    public bool FailsBack => HasWriter && Keys["failback"] == "true";

    public bool IsPersistent => Keys["persistence"] is not null;

    public bool StaysDuringDrain => Keys["persistence_during_drain"] is not null;

    public bool IsPerDatagram => Keys["per_datagram"] is not null;

    /// <summary>Whether it gets SYN cookies in a flood.</summary>
    public bool DefendsItself => !IsUdp && !IsDirect && (Keys["syn_cookies"] is { } given ? given == "true" : Keys["allow"] is null);

    /// <summary>Whether the client must stay with one server until an event moves it.</summary>
    public bool KeepsServer => HasWriter || IsPersistent || IsFloating;

    /// <summary>Whether the connections of one client reach each server in use.</summary>
    public bool Spreads => Keys["scheduler"] is null or "least_load" or "round_robin" && Keys["hash"] is null && !KeepsServer;

    public Keys FloatingKeys => Keys.With("name", $"'{Name}'").With("addresses", Keys.List([Address]));

    public Keys AllKeys => Keys.With("name", $"'{Name}'").With("port", $"{Endpoint.Port}")
        .With("addresses", IsOnOwnAddress ? null : Keys.List([Address]))
        .With("nodes", Keys.List(Servers.Select(server => $"n{server}-*")))
        .With("backup_nodes", HasBackup ? $"['n{Servers[^1]}-*']" : null);

    public ImmutableArray<string> Values =>
    [
        $"floating={IsFloating}", $"family={Address.AddressFamily}", $"own_address={IsOnOwnAddress}", $"backup_nodes={HasBackup}",
        .. Keys.Values.Select(pair => $"{pair.Key}={pair.Value}"),
    ];

    public static int NumberOf(string name) => int.Parse(name.Split('-')[0][1..], CultureInfo.InvariantCulture);

    public static DefinedService Draw(Random random, SetUp setUp, int number)
    {
        var forwarding = random.Pick("l4", "l4", "l4", "l3", "l2");
        var isDirect = forwarding != "l4";
        var isOwn = !isDirect && random.OneIn(setUp.Failover == Failover.None ? 2 : 25);
        var network = isDirect ? setUp.ClientNetworks[0] : random.Pick([.. setUp.ClientNetworks]);
        var family = !isDirect && !isOwn && random.OneIn(4) ? AddressFamily.InterNetworkV6 : AddressFamily.InterNetwork;
        var host = forwarding switch { "l3" => 70, "l2" => 71, _ => 60 + random.Next(3) };
        var entry = isOwn || setUp.Failover == Failover.None ? 1 + (host % (setUp.HasWitness ? 2 : setUp.Replicas)) : 0;
        var address =
            Topology.Address(isOwn || setUp.Failover == Failover.Arp ? network : SetUp.RoutedNetwork, isOwn ? entry : host, family);
        int[] servers = [.. SetUp.Servers.Where(server => !isDirect || !setUp.IsOnReplica(server))];
        random.Shuffle(servers);
        var keys = Keys.Of($"forwarding = '{forwarding}'").Draw(random, "flow_grace", null, "'0s'", "'0s'", "'forever'");
        if (!isDirect)
        {
            keys = random.OneIn(4) ? keys.With("protocol", "'udp'") : keys.Draw(random, "proxy_protocol", null, "true");
            keys = keys.Draw(random, "target_port", $"{Topology.ClientsPort}");
        }

        var hasWriter = random.OneIn(3);
        var hasBackup = !hasWriter && random.OneIn(3);
        keys = hasWriter
            ? keys.With("scheduler", "'first'").Draw(random, "failback", "true")
            : DrawAffinity(random, keys);
        keys = hasBackup ? keys.Draw(random, "min_nodes", "2").Draw(random, "backup_use", "'first'") : keys;
        return new DefinedService(number, address, [.. servers.Take(random.Next(2, 5))], keys)
        {
            ClientNetwork = network,
            Entry = entry,
            IsOnOwnAddress = isOwn,
            HasBackup = hasBackup,
            IsAbsent = number == Count - 1,
        }.Tune(random);
    }

    public static DefinedService DrawFloating(Random random, SetUp setUp, int number)
    {
        var network = random.Pick([.. setUp.ClientNetworks]);
        var address = Topology.Address(network, 70 + number, random.Pick(AddressFamily.InterNetwork, AddressFamily.InterNetworkV6));
        var preferred = random.Pick([.. Enumerable.Range(1, setUp.Replicas).Where(setUp.IsBalancer)]);
        var keys = Keys.Of($"check.port = {FirstPort + number}").Draw(random, "check.interval", "'1s'").Draw(random, "check.fall", "2")
            .Draw(random, "if_all_fail", "'keep'");
        keys = random.OneIn(3)
            ? keys
            : keys.With("prefer", Keys.List([Topology.PrivateAddress(preferred)])).Draw(random, "failback", "false");
        return new(number, address, [.. Enumerable.Range(1, setUp.Machines).OrderBy(n => n != preferred)], keys)
        {
            ClientNetwork = network,
        };
    }

    public DefinedService With(string key, string value) => this with { Keys = Keys.With(key, value) };

    /// <summary>Leaves out the keys that the last release and its state version lack, and sets those whose default differs there.</summary>
    public DefinedService WithoutNewKeys()
    {
        var added = State.Keys.ServiceKeys.All.Keys.Where(key => key.Since == State.ClusterState.StateVersionMax).Select(key => key.Name);
        var known = this with { Keys = new(Keys.Values.RemoveRange(added)) };
        return HasWriter && !FailsBack ? known.With("failback", "false") : known;
    }

    /// <summary>Draws the keys whose change must cost no connection.</summary>
    public DefinedService Tune(Random random)
    {
        var keys = new Keys(Keys.Values.RemoveRange(Keys.Values.Keys.Where(key => key.Contains('.')))).With(DrawCheck(random))
            .Draw(random, "allow", "['10.98.0.0/16', 'fd98::/16']")
            .Draw(random, "idle_timeout", [IsDirect ? null : "'1h'"])
            .Draw(random, "probes", null, null, "false")
            .Draw(random, "log_connections", null, "true")
            .Draw(random, "syn_cookies", IsUdp || IsDirect ? null : "true", "false");
        if (!HasWriter)
        {
            var hasHash = Keys["hash"] is not null;
            var counting = IsDirect || hasHash || IsPerDatagram ? null : "'least_connections'";
            keys = keys.Draw(random, "scheduler", "'least_load'", counting, hasHash ? null : "'round_robin'")
                .Draw(random, "slow_start", null, "'5s'");
        }

        var mayKeep = !HasWriter && (Keys["backup_use"] ?? keys["check.send"] ?? keys["check.steps"]) is null;
        keys = keys.Draw(random, "if_all_fail", null, mayKeep ? "'keep'" : null)
            .Draw(random, "independent", [IsUdp && keys["check.type"] is null ? "true" : null]);
        if (!IsDirect && !IsUdp && random.OneIn(3))
        {
            keys = keys.With("client_limits.connections", "500").Draw(random, "client_limits.per_second", "2000")
                .Draw(random, "client_limits.except", null, "['10.98.1.0/24']");
        }

        return this with { Keys = keys };
    }

    private static Keys DrawAffinity(Random random, Keys keys)
    {
        if (keys["protocol"] == "udp" && random.OneIn(2))
        {
            return keys.With("per_datagram", "true");
        }

        keys = keys.Draw(random, "hash", null, null, "'source'");
        return random.OneIn(4)
            ? keys.With("persistence", "'10m'").Draw(random, "persistence_prefix", "24").Draw(random, "persistence_prefix6", "64")
                .Draw(random, "persistence_during_drain", "true")
            : keys;
    }

    private Keys DrawCheck(Random random)
    {
        var dialogue = random.Pick(
            Keys.Of("check.send = \"PING\\n\"", "check.expect = 'PONG'"),
            Keys.Of("check.steps = [{ send = \"PING\\n\" }, { expect = 'PONG' }]"));
        var http = Keys.Of("check.type = 'http'", "check.path = '/health'")
            .Draw(random, "check.host", "'example.com'")
            .Draw(random, "check.method", "'HEAD'")
            .Draw(random, "check.status", "'200-299'")
            .Draw(random, "check.headers", "{ X-Check = 'deep' }");
        var mayOmit = !IsUdp || !(KeepsServer || HasBackup);
        return mayOmit && random.OneIn(3) ? Keys.None : (IsUdp ? dialogue.With("check.type", "'udp'") : random.Pick(dialogue, http))
            .Draw(random, "check.port", null, $"{Definitions.SecondPort}")
            .Draw(random, "check.interval", "'1s'")
            .Draw(random, "check.timeout", "'2s'")
            .Draw(random, "check.rise", "1", "3")
            .Draw(random, "check.fall", "2");
    }
}
