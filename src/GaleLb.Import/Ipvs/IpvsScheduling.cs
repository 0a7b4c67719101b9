using GaleLb.State.Forwarding;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;

namespace GaleLb.Import.Ipvs;

/// <summary>Converts the settings of IPVS, which keepalived and ipvsadm share.</summary>
internal static class IpvsScheduling
{
    /// <summary>The time for which IPVS keeps a UDP flow by default. That of GaleLB is shorter.</summary>
    public static readonly TimeSpan UdpTimeout = TimeSpan.FromMinutes(5);

    /// <summary>Applies a scheduler to a service that has its servers, and reports what GaleLB does differently.</summary>
    /// <param name="hashesPort">Whether the flag sh-port or mh-port is set.</param>
    public static ImportedService Apply(ImportedService service, string scheduler, bool hashesPort, SourceLine at, ImportedSetup setup)
    {
        ServiceDefinition definition = service.Definition;
        if (definition.Forwarding == ForwardingMode.L4)
        {
            setup.Note(
                service.At, "NAT: servers see the address of a replica, not that of the client; source_nat = \"off\" in [data_plane] "
                + "keeps it if they route through the replicas, and proxy_protocol passes it on");
        }

        if (scheduler is "rr" or "lc")
            service = service with { Servers = [.. service.Servers.Select(server => server with { Weight = Math.Min(server.Weight, 1) })] };
        switch (scheduler)
        {
            case "rr" or "wrr":
                return service with { Definition = definition with { Scheduler = Scheduler.RoundRobin } };
            case "sh" or "mh":
                return hashesPort ? service : service with { Definition = definition with { Hash = HashPolicy.Source } };
            case "lc" or "wlc" or "sed" or "nq" or "twos" when definition.Forwarding != ForwardingMode.L4:
                setup.Note(at, $"scheduler {scheduler}: GaleLB counts connections only with NAT, so they are distributed by weight alone");
                return service;
            case "lc" or "wlc" or "sed" or "nq" or "twos":
                return service with { Definition = definition with { Scheduler = Scheduler.LeastConnections } };
            case "fo":
                if (service.Servers.FirstOrDefault(server => server.MaxConnections > 0) is { } limited)
                    setup.Note(limited.At, "scheduler fo: clients wait while a server is at its limit, and do not go to the next one");
                ImportedService ordered = (service with { Servers = [.. service.Servers.OrderByDescending(s => s.Weight)] }).InOrder();
                return ordered with
                {
                    Servers =
                    [.. ordered.Servers.Select(server => server with { Weight = Math.Min(server.Weight, 1) })]
                };
            default:
                setup.Block(at, $"scheduler {scheduler}: GaleLB has no such scheduler, so all servers get connections by their weights");
                return service;
        }
    }

    /// <param name="seconds">Empty for the default of IPVS.</param>
    /// <param name="mask">A netmask for IPv4, or the length of a prefix for IPv6.</param>
    public static ImportedService Persist(ImportedService service, string seconds, string? mask, SourceLine at, ImportedSetup setup)
    {
        TimeSpan? time = seconds.Length == 0 ? null : ImportText.Parse("persistence", seconds, s => ImportText.Time(s, "s"), at, setup);
        return service.Persist(time ?? TimeSpan.FromMinutes(6), ImportText.Number(mask) is null ? [mask] : [null, mask], at, setup);
    }

    public static void NoteTunnel(string type, SourceLine at, ImportedSetup setup)
    {
        if (type != "ipip")
            setup.Block(at, $"tunnel type {type}: GaleLB uses IP in IP; the server needs an ipip tunnel or gale-node with mode = \"l3\"");
    }

    public static void NoteMethods(SourceLine at, ImportedSetup setup) =>
        setup.Block(at, "this server has another forwarding method than its service; GaleLB has one for all servers of a service");

    public static void NoteMark(string mark, SourceLine at, ImportedSetup setup) =>
        setup.Block(
            at, $"firewall mark {mark}: GaleLB does not use marks; add a service for each address and port that the firewall marks");

    public static void NotePort(string? port, SourceLine at, ImportedSetup setup) => setup.Block(at, ImportText.Port(port) is null
        ? $"port {port}: expected a number, as ipvsadm -S -n writes; the service was left out"
        : "a service for all ports: GaleLB needs a port or a range; add a service such as port = \"10000-10999\"");
}
