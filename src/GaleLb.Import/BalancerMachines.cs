using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.State.Forwarding;
using GaleLb.State.Settings;

namespace GaleLb.Import;

/// <summary>Converts servers and services that have an address of a load balancer's own machine.</summary>
internal static class BalancerMachines
{
    /// <summary>Takes the addresses of machines from the services: another replica would answer for them and cut the machine off.</summary>
    public static void KeepOwnAddresses(ImportedSetup setup)
    {
        HashSet<(string, ushort)> fronts = [.. setup.Services.Select(service => service.Definition)
            .SelectMany(service => service.Addresses.Select(address => (address.ToString(), service.Port)))];
        // A server with the address and port of a service is a chain of proxies, whose address may well move.
        HashSet<string> machines = [.. setup.Services.SelectMany(service => service.Servers)
            .Where(server => !fronts.Contains((server.Host, server.Port))).Select(server => server.Host), .. Replicas(setup)];
        machines.UnionWith(setup.Machines);
        // A proxy needs its address on the machine. If VRRP puts only others there, it is the machine's own.
        if (setup.MovingAddresses.Count > 0)
            machines.UnionWith(Proxies(setup).SelectMany(service => service.Definition.Addresses).Select(address => address.ToString()));
        machines.ExceptWith(setup.MovingAddresses.Select(moving => moving.Address.ToString()));
        for (int i = 0; i < setup.Services.Count; i++)
        {
            ImportedService service = setup.Services[i];
            IPAddress[] own = [.. service.Definition.Addresses.Where(address => machines.Contains(address.ToString()))];
            if (own.Length == 0)
                continue;
            IPAddress[] others = [.. service.Definition.Addresses.Except(own)];
            string result = others.Length > 0
                ? "it was left out, so its clients need another address of the service"
                : "the service is at each replica's address, and needs a free one to fail over";
            setup.Block(service.At, $"{own[0]}: this is a machine's own address, which must not move; {result}");
            setup.Services[i] = service.On(service.At, others, service.Definition.Port, service.Definition.LastPort);
            if (setup.Replicas.Count == 0)
                setup.Replicas.Add(own[0]);
        }
    }

    /// <summary>Gives servers on loopback the address of their machine, or leaves them out if no file has it.</summary>
    public static void ReplaceLoopback(ImportedSetup setup)
    {
        string? own = setup.OwnAddress?.ToString();
        for (int i = 0; i < setup.Services.Count; i++)
        {
            ImportedService service = setup.Services[i];
            HashSet<ushort> listed = [.. service.Servers.Where(server => server.Host == own).Select(service.PortOf)];
            setup.Services[i] = service.Keeping([.. service.Servers.Select(Replace).OfType<ImportedServer>()]);

            ImportedServer? Replace(ImportedServer server)
            {
                if (!IsLoopback(server.Host))
                    return server;
                Action<SourceLine, string> report = server.IsBackup && own is not null ? setup.ToDo : setup.Block;
                if (own is not null && !listed.Contains(service.PortOf(server)))
                {
                    report(server.At, $"{server.Host}: the server has become {own}, because all replicas must reach it; let it listen "
                        + "there, and add a node for each other machine that runs it");
                    return server with { Host = own };
                }

                string why = own is null
                    ? "all replicas must reach it; let it listen on its machine's address, write that address here, and import again"
                    : $"its machine is in the service already, as {own}";
                report(server.At, $"the server {server.Host} was left out: {why}");
                return null;
            }
        }
    }

    /// <summary>Whether a server is on the machine of a load balancer, as far as the files show these.</summary>
    public static bool AreShared(ImportedSetup setup) => SharedServers(setup).Any();

    /// <summary>Returns the nodes with which their replica would not start. A file only gets a warning, as it may be a witness.</summary>
    public static IEnumerable<(string Key, string Detail)> FindConflicts(ClusterSettings settings, ImportedSetup setup)
    {
        LocalNodeLimits limits = new(UsesBgp: false, SourceNat: true);
        return settings.Nodes.Index().Where(node => setup.Replicas.Contains(node.Item.Address)).SelectMany(
            node => limits.FindConflicts(node.Item, settings.Services, isPublic: true).Select(why => ($"nodes[{node.Index}].ip", why)));
    }

    /// <summary>The file of a proxy alone does not show whether an address may move.</summary>
    public static void NoteUnknownAddresses(ImportedSetup setup)
    {
        foreach (ImportedService service in setup.MovingAddresses.Count == 0 ? Proxies(setup) : [])
        {
            foreach (IPAddress address in service.Definition.Addresses)
                setup.ToDo(service.At, $"{address}: the replicas move this address; if it is a machine's own, use a free one");
        }
    }

    /// <summary>VRRP works with two machines, and a quorum does not.</summary>
    public static void NotePair(ImportedSetup setup)
    {
        if (setup.Pair is { } at && setup.Replicas.Count < LbTomlWriter.ReplicasMin)
            setup.ToDo(at, "a pair of balancers needs a third machine or a witness to fail over; see docs/operations/witness.md");
    }

    /// <summary>Notes what differs on shared machines.</summary>
    public static void NoteShared(ImportedSetup setup)
    {
        foreach ((ImportedService service, ImportedServer server) in SharedServers(setup))
        {
            if (service.Definition.Forwarding == ForwardingMode.L2)
            {
                setup.ToDo(server.At, $"{server.Host}: with shared_machines, the holder does not put the service address on an interface; "
                    + "this machine needs it on lo, as every server with direct routing does");
            }
            else if (!service.Definition.Addresses.IsEmpty)
            {
                setup.Note(server.At, $"{server.Host}: with shared_machines, only the ports of services answer at an address that moves; "
                    + "add a service for each other port that clients use there");
            }
        }
    }

    private static IEnumerable<(ImportedService Service, ImportedServer Server)> SharedServers(ImportedSetup setup)
    {
        HashSet<string> replicas = [.. Replicas(setup)];
        return setup.Services.SelectMany(
            service => service.Servers.Where(server => replicas.Contains(server.Host)).Select(server => (service, server)));
    }

    private static IEnumerable<ImportedService> Proxies(ImportedSetup setup) =>
        setup.Services.Where(service => service.Listening != IpVersions.None);

    private static IEnumerable<string> Replicas(ImportedSetup setup) => setup.Replicas.Select(address => address.ToString());

    private static bool IsLoopback(string host) => ImportText.TryAddress(host, out IPAddress? address)
        ? IPAddress.IsLoopback(address)
        : host.TrimEnd('.').ToLowerInvariant() is "localhost" or "localhost.localdomain" or "localhost6" or "ip6-localhost";
}
