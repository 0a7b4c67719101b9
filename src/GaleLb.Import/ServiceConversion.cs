using System.Net;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;

namespace GaleLb.Import;

/// <summary>Turns the settings that other balancers have for each server into those of the service.</summary>
internal static class ServiceConversion
{
    private const ushort Quic = 443;

    /// <summary>Gives the addresses that VRRP moves to the services that listen on all addresses of their machine.</summary>
    public static void AssignMovingAddresses(ImportedSetup setup)
    {
        for (int i = 0; i < setup.Services.Count; i++)
        {
            ImportedService service = setup.Services[i];
            if (!service.Definition.Addresses.IsEmpty)
                continue;
            IEnumerable<IPAddress> addresses = setup.MovingAddresses.Select(moving => moving.Address)
                .Where(address => service.Listening.HasFlag(ImportedVersions.Of(address)));
            setup.Services[i] = service.On(service.At, addresses, service.Definition.Port, service.Definition.LastPort);
        }

        HashSet<IPAddress> served = [.. setup.Services.SelectMany(service => service.Definition.Addresses)];
        ImportedInterfaces.Collect(setup.MovingAddresses.Where(moving => served.Contains(moving.Address)), setup);
    }

    /// <summary>A node is either an ordinary one or a backup. A server that is listed as both keeps its ordinary traffic.</summary>
    public static void RemoveRepeatedBackups(ImportedSetup setup)
    {
        for (int i = 0; i < setup.Services.Count; i++)
        {
            ImportedService service = setup.Services[i];
            ILookup<(string, ushort), ImportedServer> ordinary =
                service.Servers.Where(server => server is { IsBackup: false, Weight: > 0 }).ToLookup(s => (s.Host, service.PortOf(s)));
            setup.Services[i] = service with { Servers = [.. service.Servers.Where(Stays)] };

            bool Stays(ImportedServer server)
            {
                if (!server.IsBackup || ordinary[(server.Host, service.PortOf(server))].FirstOrDefault() is not { } same)
                    return true;
                // A backup with a check of its own has another role, such as a primary that stands in for its replicas.
                Action<SourceLine, string> report = server.Check is null ? setup.Note : setup.Block;
                if (server.Check != same.Check)
                    report(server.At, $"{server.Host} is also an ordinary server: it is no last resort while it fails that check");
                return false;
            }
        }
    }

    public static ServiceDefinition Of(ImportedService service, ImportedNodes nodes, ImportedSetup setup)
    {
        ServiceDefinition definition = WithOneChoice(service, setup);
        ushort? target = ImportedNodes.TargetPort(service);
        string[] backups = [.. service.Servers.Where(server => server.IsBackup).Select(server => nodes.Of(server).Names).Distinct()];
        NoteServers(service, setup);
        bool isQuic = definition is { Protocol: Protocol.Udp, Port: Quic, Hash: not HashPolicy.Source, PerDatagram: false }
            and { Scheduler: Scheduler.Maglev or Scheduler.RoundRobin, Persistence.TimeMs: 0 };
        if (isQuic)
            setup.Note(service.At, "UDP port 443: hash = \"source\" keeps each client with one server, so that QUIC can change its port");
        return definition with
        {
            TargetPort = target ?? definition.Port,
            TargetPortSet = target is not null,
            Hash = isQuic ? HashPolicy.Source : definition.Hash,
            Scheduler = isQuic ? Scheduler.Maglev : definition.Scheduler,
            Nodes = List(service, nodes),
            BackupNodes = [.. backups],
            BackupUse = backups.Length > 1 ? definition.BackupUse : BackupUse.All,
            IdleTimeoutMs = definition.Forwarding == ForwardingMode.L4 ? definition.IdleTimeoutMs : 0,
            SlowStartMs = SlowStartOf(service, setup),
            HealthCheck = CheckOf(service, target, setup) is { } check && check != ServiceCheck.Default ? check : null,
        };
    }

    /// <summary>Leaves out what has no effect in the other balancer either, and what GaleLB cannot combine.</summary>
    private static ServiceDefinition WithOneChoice(ImportedService service, ImportedSetup setup)
    {
        ServiceDefinition definition = service.Definition;
        bool spreads = definition is { PerDatagram: true, Protocol: Protocol.Udp, Persistence.TimeMs: 0, Hash: HashPolicy.FiveTuple };
        if (spreads && definition.Scheduler == Scheduler.LeastConnections)
        {
            setup.Note(service.At, "single datagrams have no connections to count, so the servers take turns");
            definition = definition with { Scheduler = Scheduler.RoundRobin };
        }

        if (SharesClients(service, setup))
        {
            setup.Note(service.At, "each service remembers clients by itself, so a hash gives a client the same first server at all ports");
            definition = definition with { Scheduler = Scheduler.Maglev, Hash = HashPolicy.Source };
        }

        return definition with
        {
            PerDatagram = spreads,
            Scheduler = service.HasOneAddress && definition.Scheduler == Scheduler.RoundRobin ? Scheduler.Maglev : definition.Scheduler,
            Persistence = definition.Scheduler == Scheduler.First ? Persistence.None : definition.Persistence,
        };
    }

    /// <summary>A table of HAProxy can serve several ports. IPVS has one for each service.</summary>
    private static bool SharesClients(ImportedService service, ImportedSetup setup)
    {
        HashSet<string> hosts = [.. service.Servers.Select(server => server.Host)];
        return Sticks(service) && setup.Services.Any(
            one => Sticks(one) && one.Definition.Port != service.Definition.Port && hosts.SetEquals(one.Servers.Select(s => s.Host)));

        static bool Sticks(ImportedService one) =>
            one is { Listening: not IpVersions.None, Definition: { Persistence.TimeMs: > 0, Scheduler: not Scheduler.First } };
    }

    private static void NoteServers(ImportedService service, ImportedSetup setup)
    {
        ServiceDefinition definition = service.Definition;
        bool isExplained = service is { HasLostServers: true, Servers.Count: 0 };
        if (!isExplained && service.Servers.All(server => server.Weight == 0))
            setup.BlockOutcome(service.At, $"{definition.Name} has no server that takes connections: its clients are refused");
        ImportedVersions.Report(service, setup);
        if (definition.IsRange && service.Servers.Any(server => server.Port > 0))
        {
            setup.Block(service.At, $"{definition.Name}: GaleLB sends each port of a range to the same port on the servers, which must "
                + $"listen on {definition.Port}-{definition.LastPort}");
        }
    }

    /// <summary>Lists the nodes if their order or their weights matter. A server that occurs twice has both weights.</summary>
    private static NodeList List(ImportedService service, ImportedNodes nodes)
    {
        (string Name, long Weight)[] weights = [.. service.Servers.GroupBy(server => nodes.Of(server).Names, StringComparer.Ordinal)
            .Select(same => (same.Key, same.Sum(server => (long)server.Weight)))];
        long heaviest = weights.Select(node => node.Weight).DefaultIfEmpty().Max();
        bool isFirst = service.Definition.Scheduler == Scheduler.First;
        bool areEqual = isFirst || weights.All(node => node.Weight == heaviest || node.Weight == 0);
        if (areEqual && !isFirst && weights.All(node => node.Weight > 0))
            return NodeList.None;
        return new NodeList([.. weights.Select(node => new ListedNode(node.Name, ListedWeight(node.Weight)))]);

        ushort? ListedWeight(long weight)
        {
            if (weight == 0)
                return 0;
            return areEqual ? null : Scale(weight);
        }

        ushort Scale(long weight) =>
            (ushort)(heaviest <= NodeDescription.WeightMax ? weight : Math.Max(1, weight * NodeDescription.WeightMax / heaviest));
    }

    private static long SlowStartOf(ImportedService service, ImportedSetup setup)
    {
        if (service.Servers.MaxBy(server => server.SlowStart) is not { SlowStart.TotalMilliseconds: > 0 and double longest } slowest
            || service.Definition.Scheduler == Scheduler.First)
        {
            return 0;
        }

        long duration = (long)Math.Clamp(longest, SlowStart.DurationMsMin, SlowStart.DurationMsMax);
        if (service.Servers.Any(server => !server.IsBackup && server.SlowStart.TotalMilliseconds != duration))
            setup.Note(slowest.At, $"slow start: a service has one for all its servers, here {duration} ms");
        return duration;
    }

    /// <summary>GaleLB checks all nodes of a service in the same way.</summary>
    private static ServiceCheck? CheckOf(ImportedService service, ushort? target, ImportedSetup setup)
    {
        ServiceDefinition definition = service.Definition;
        ImportedServer[] servers = [.. service.Servers.Where(server => server.Check is not null).OrderBy(server => server.IsBackup)];
        if (servers.Length == 0)
            return null;
        bool isOwnPort = servers.All(server => server.Check!.Port == 0 || server.Check.Port == Receiving(server));
        ServiceCheck check = Of(servers[0]);
        int model = servers[0].At.Number;
        if (Array.Find(servers, server => WithoutTimes(Of(server)) != WithoutTimes(check)) is { } other)
            setup.Block(other.At, $"{Label(other)} has another check than line {model}: a service has one, so it gets that too");
        else if (Array.Find(servers, server => Of(server) != check) is { } slower)
            setup.Note(slower.At, $"{Label(slower)} has other times and counts for its check than line {model}: it gets those too");
        bool onlyConnects = WithoutTimes(check) == ServiceCheck.Default;
        foreach (ImportedServer idle in service.Servers.Where(server => !onlyConnects && server is { Check: null, Weight: > 0 }))
            setup.BlockOutcome(idle.At, $"{Label(idle)} has no check: it gets no clients unless it passes that of the other servers");
        if ((definition with { HealthCheck = check }).CheckPortFault is not null)
        {
            if (definition.Forwarding == ForwardingMode.L4 && target is null && service.Servers.Any(server => server.Port > 0))
            {
                setup.Block(servers[0].At, "this check needs one port for all servers, so it was left out; name a port in check");
                return null;
            }

            check = check with { Port = target ?? definition.Port };
        }

        if ($"{check.Expect}{check.User}".Any(FileBytes.IsRaw))
            setup.Block(servers[0].At, "the check has a text that is not UTF-8, so it fails; write another one");
        if (check.Check() is not { } wrong)
            return check;
        setup.Block(servers[0].At, $"the check was left out, so servers that fail it get connections: {wrong.Field}: {wrong.Message}");
        return null;

        int Receiving(ImportedServer server) =>
            definition.Forwarding == ForwardingMode.L4 && server.Port > 0 ? server.Port : definition.Port;

        ushort CheckedPort(ImportedServer server) => server.Check!.Port > 0 ? server.Check.Port : (ushort)Receiving(server);

        ServiceCheck Of(ImportedServer server) => server.Check! with { Port = isOwnPort ? (ushort)0 : CheckedPort(server) };
    }

    private static string Label(ImportedServer server) => server.Name is { } name ? $"server {name}" : server.Host;

    private static ServiceCheck WithoutTimes(ServiceCheck check)
    {
        ServiceCheck usual = ServiceCheck.Default;
        return check with { IntervalMs = usual.IntervalMs, TimeoutMs = usual.TimeoutMs, Rise = usual.Rise, Fall = usual.Fall };
    }
}
