using System.Collections.Immutable;

namespace GaleLb.E2E.Tests.Soak;

/// <summary>What a fault takes away.</summary>
/// <param name="Replicas">The members that do not take full part in the cluster.</param>
internal sealed record Damage(ImmutableArray<int> Replicas, bool HasQuorum)
{
    public static readonly Damage None = new([], HasQuorum: true);

    /// <summary>Whether the kernels of these replicas cannot forward either.</summary>
    public bool IsOffline { get; init; }

    /// <summary>The servers that clients cannot reach, although no quorum is left to notice it.</summary>
    public ImmutableArray<int> Unnoticed { get; init; } = [];

    /// <summary>The replica whose server for the floating addresses has stopped; 0 for none.</summary>
    public int FloatingServer { get; init; }

    /// <summary>Whether only its probes make the replica withdraw an address.</summary>
    public bool NeedsProbes { get; init; }

    public bool LosesFlows { get; init; }

    /// <summary>Whether the replica hands its work over.</summary>
    public bool IsPlanned { get; init; }

    /// <summary>The seconds until the replica counts as failed.</summary>
    public double Delay { get; init; }

    public ImmutableDictionary<int, ServerFault> Servers { get; init; } = ImmutableDictionary<int, ServerFault>.Empty;
}

/// <summary>Tells the oracle what the manual lets an event cost. docs/internals/soak.md has these rules as a table.</summary>
internal sealed class Promises(Site site, Oracle oracle)
{
    /// <summary>The seconds for starts, BGP sessions, checks and blacklists after an outage. The manual states no sum of these.</summary>
    public const double Recovery = 25;

    /// <summary>The seconds for which a new writer waits while a balancer is unheard.</summary>
    private const double WriterFence = 5.5;

    private SetUp SetUp => site.SetUp;

    private ImmutableArray<DefinedService> Services => site.Present.Services;

    /// <summary>Returns the replica to which a floating address fails back; null if it stays where it is.</summary>
    public static int? ReturnsTo(DefinedService floating) =>
        floating.Keys["prefer"] is not null && floating.Keys["failback"] is null ? floating.Servers[0] : null;

    /// <summary>Clients may reach another replica from now on.</summary>
    public void AddressesMove()
    {
        foreach (var service in Services.Where(service => service.Entry == 0 && !oracle.IsCopied(service)))
        {
            oracle.AllowEnd(service, service.Servers);
        }
    }

    /// <summary>Only the replica that has sent a cookie accepts it, so a handshake can fail if its client reaches another one.</summary>
    public void AddressesMovedInFlood(DefinedService flooded, DateTime began)
    {
        if (SetUp.Failover != Failover.None && !flooded.IsDirect)
        {
            oracle.AllowInterruptedHandshakes(flooded, began, oracle.Takeover);
        }
    }

    /// <summary>A replica gives up its floating addresses, or may get them by its preference.</summary>
    public void HolderChanges(int replica)
    {
        foreach (var floating in site.Present.Floating.Where(each => oracle.ServerOf(each) == replica || ReturnsTo(each) == replica))
        {
            AllowAnyServer(floating);
        }
    }

    /// <summary>A restarted replica is ready before it passes the checks of floating addresses, so these may have to wait.</summary>
    public void ChecksBeginAnew()
    {
        foreach (var floating in site.Present.Floating)
        {
            oracle.AllowOutage(floating, DateTime.UtcNow, 1 + (2 * floating.Keys.Number("check.interval", 2)));
        }
    }

    /// <summary>Services come or go. A new one has no nodes until they pass its check, which they do in any order.</summary>
    public void ServicesChange(Definitions next)
    {
        foreach (var service in next.Catalog.Where(each => each.IsAbsent != site.Present.Catalog[each.Number].IsAbsent))
        {
            oracle.AllowOutage(service, DateTime.UtcNow, Recovery);
            AllowAnyServer(service);
        }
    }

    /// <summary>Servers come into use or leave it.</summary>
    public void ServersChange(params IReadOnlyList<int> servers)
    {
        var rest = site.Present with { Nodes = site.Present.Nodes.RemoveRange(servers) };
        foreach (var service in Services)
        {
            var chosen = oracle.ServerOf(service);
            var preferred = service.Servers.TakeWhile(server => service.FailsBack && server != chosen);
            if (service.IsPersistent && !service.HasBackup && !servers.Contains(chosen))
            {
                continue;
            }

            if (!service.HasWriter)
            {
                oracle.AllowServers(service, [.. servers, .. rest.InUse(service)]);
            }
            else if (preferred.Append(chosen).Any(servers.Contains))
            {
                oracle.AllowServers(service, [.. servers, .. rest.Serving(service)]);
                oracle.AllowEnd(service, service.Servers);
            }
        }
    }

    /// <summary>A drained server is about to stop. A client that has stayed with it moves only when that is noticed.</summary>
    public void DrainedServerStops(int server)
    {
        foreach (var service in Services.Where(each => each.StaysDuringDrain && each.Servers.Contains(server)))
        {
            oracle.AllowOutage(service, DateTime.UtcNow.AddSeconds(-1), Recovery);
            oracle.AllowEnd(service, server);
        }
    }

    /// <summary>A fault that began at this moment is in full effect now.</summary>
    public void Suffer(Damage damage, DateTime began, double seconds)
    {
        foreach (var service in Services.Where(_ => !damage.Replicas.IsEmpty))
        {
            if (SetUp.Failover == Failover.Bgp || (SetUp.Failover == Failover.Arp && !damage.IsPlanned))
            {
                oracle.AllowOutage(service, began, damage.Delay + oracle.Takeover);
            }

            if (damage.NeedsProbes && Services.Any(other => Equals(other.Address, service.Address) && other.Keys["probes"] is not null))
            {
                oracle.AllowOutage(service, began, seconds + oracle.Takeover);
            }

            // The replica keeps its routes, but cannot know the writer.
            if (SetUp is { Failover: Failover.Bgp, HasSourceAddresses: false } && NeedsLeader(service) && !damage.IsOffline)
            {
                oracle.AllowOutage(service, began, seconds + oracle.Takeover);
            }

            if (damage.LosesFlows && (!damage.HasQuorum || damage.Replicas.Contains(service.Entry)))
            {
                oracle.AllowEnd(service, service.Servers);
            }

            // All nodes are silent for a replica without a network, and one without power forgets its clients.
            if (service.IsPersistent && damage.IsOffline && !HasBalancer(service, damage))
            {
                oracle.AllowServers(service, site.Present.InUse(service));
            }

            AddressesMove();
        }

        site.Present.Floating.ToList().ForEach(floating => SufferFloating(floating, damage, began));
        ServersChange([.. damage.Servers.Keys]);
        foreach (var service in Services)
        {
            var failover = damage.Replicas.IsEmpty ? 0 : damage.Delay + oracle.Takeover;
            var noticed = failover;
            foreach (var (server, fault) in damage.Servers.Where(failed => service.Servers.Contains(failed.Key)))
            {
                // A new leader begins to count anew.
                noticed = Math.Max(noticed, failover + ((failover > 0 ? 2 : 1) * Detection(service, server)));
                var awaitsWriter = failover > 0 && NeedsLeader(service);
                noticed += awaitsWriter ? WriterFence : 0;
                if (awaitsWriter || service.IsDirect || fault is ServerFault.ServerStops or ServerFault.ServerUnplugged)
                {
                    oracle.AllowOutage(service, began, noticed);
                }

                oracle.AllowEnd(service, Outlasts(service, server, fault, seconds) ? [] : [server]);
            }

            oracle.DemandSteady(service, DateTime.UtcNow.AddSeconds(noticed), DateTime.UtcNow.AddSeconds(seconds));
        }
    }

    /// <summary>The fault has ended now.</summary>
    public void Heal(Damage damage, DateTime began)
    {
        foreach (var service in Services.Where(service => !HasBalancer(service, damage) || !HasServer(service, damage)))
        {
            oracle.AllowOutage(service, began, Recovery + oracle.Takeover);
        }

        var hasHolder = damage.HasQuorum && !site.Balancers.RemoveRange(damage.Replicas).Remove(damage.FloatingServer).IsEmpty;
        foreach (var floating in site.Present.Floating.Where(_ => !hasHolder))
        {
            oracle.AllowOutage(floating, began, Recovery + oracle.Takeover);
        }
    }

    private static double TimeOfChecks(Keys keys, string section, int fall)
    {
        var timeout = keys.Number($"{section}.timeout", 1);
        return (keys.Number($"{section}.fall", fall) * Math.Max(keys.Number($"{section}.interval", 2), timeout)) + timeout;
    }

    private void AllowAnyServer(DefinedService service)
    {
        oracle.AllowServers(service, service.Servers);
        oracle.AllowEnd(service, service.Servers);
    }

    private void SufferFloating(DefinedService floating, Damage damage, DateTime began)
    {
        var holder = oracle.ServerOf(floating);
        if (damage.FloatingServer == holder)
        {
            oracle.AllowOutage(floating, began, 1 + TimeOfChecks(floating.Keys, "check", 3));
            AllowAnyServer(floating);
        }
        else if (damage is { IsPlanned: false, Replicas.IsEmpty: false })
        {
            // An election can outlast the lease of any holder.
            oracle.AllowOutage(floating, began, damage.Delay + oracle.Takeover);
            AllowAnyServer(floating);
        }
        else if (damage.Replicas.Contains(holder))
        {
            AllowAnyServer(floating);
        }
    }

    /// <summary>Whether a replica without a leader drops the service's new connections.</summary>
    private bool NeedsLeader(DefinedService service) => service.HasWriter && !SetUp.KeepsAddresses && SetUp.Machines > 1;

    private bool HasBalancer(DefinedService service, Damage damage) => SetUp.Failover == Failover.None && !NeedsLeader(service)
        ? !(damage.IsOffline && damage.Replicas.Contains(service.Entry))
        : damage.HasQuorum && !damage.Replicas.Contains(service.Entry);

    private bool HasServer(DefinedService service, Damage damage)
    {
        var serving = site.Present.Serving(service);
        var keeping = site.Present.KeepingClients(service);
        // A replica that is out of touch keeps its last table, and the guards keep some of several silent nodes.
        var isFenced = SetUp.Failover == Failover.Arp ? !SetUp.KeepsAddresses : SetUp.HasSourceAddresses;
        var hasOldTable = !damage.HasQuorum || (!damage.Replicas.IsEmpty && !damage.IsOffline && !isFenced);
        // Only a quorum can choose another writer.
        var losesWriter = service.HasWriter && damage.Unnoticed.Contains(oracle.ServerOf(service));
        var losesAny = losesWriter || serving.Any(damage.Servers.ContainsKey) || serving.Count(damage.Unnoticed.Contains) >= 2;
        losesAny |= keeping.Any(server => damage.Servers.ContainsKey(server) || damage.Unnoticed.Contains(server));
        return !losesAny || (!service.IsUnchecked && serving.Length > 1 && damage.Servers.Count == 1 && !hasOldTable);
    }

    /// <summary>Whether the server is back before flow_grace ends its connections. Nobody waits for a drained or removed one.</summary>
    private bool Outlasts(DefinedService service, int server, ServerFault fault, double seconds) =>
        fault is not (ServerFault.ServerStops or ServerFault.ServerBanned) && !service.IsUdp
        && (fault == ServerFault.ServerUnplugged || !service.IsDirect) && site.Present.Serving(service).Contains(server)
        && SetUp.Keys["node_health.black_list_after_fails"] == "-1"
        && seconds + Recovery < service.Keys.Number("flow_grace", SetUp.Keys.Number("node_health.flow_grace", 30));

    /// <summary>Returns the seconds after which a failed server gets no new connections. One is for the log and the maps.</summary>
    private double Detection(DefinedService service, int server)
    {
        var byChecks = SetUp.IsRegistered(server)
            ? TimeOfChecks(SetUp.AgentKeys, "health_check", 1)
            : TimeOfChecks(service.Keys, "check", 3);
        return 1 + Math.Max(byChecks, SetUp.IsRegistered(server) ? SetUp.Keys.Number("node_health.checks_timeout", 5) : 0);
    }
}
