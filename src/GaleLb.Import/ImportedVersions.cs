using System.Net;
using System.Net.Sockets;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Scheduling;

namespace GaleLb.Import;

[Flags]
internal enum IpVersions
{
    None = 0,
    IPv4 = 1,
    IPv6 = 2,
    Both = IPv4 | IPv6,
}

/// <summary>Finds the clients and servers that only a proxy can connect, because L4 does not translate between IP versions.</summary>
internal static class ImportedVersions
{
    private const string NoTranslation = "GaleLB does not translate between IPv4 and IPv6";

    public static IpVersions Of(IPAddress address) =>
        address.AddressFamily == AddressFamily.InterNetwork ? IpVersions.IPv4 : IpVersions.IPv6;

    public static IpVersions Together(this IEnumerable<IpVersions> versions) => versions.Aggregate(IpVersions.None, (all, v) => all | v);

    /// <summary>Returns the versions of the clients of a socket.</summary>
    /// <param name="address">Null for all addresses of the machine.</param>
    public static IpVersions OfSocket(IPAddress? address, bool isV6, bool isV6Only) => (address, isV6, isV6Only) switch
    {
        ({ } given, _, _) => Of(given),
        (_, false, _) => IpVersions.IPv4,
        (_, _, true) => IpVersions.IPv6,
        _ => IpVersions.Both,
    };

    public static void Report(ImportedService service, ImportedSetup setup)
    {
        ImportedServer[] used = [.. service.Servers.Where(server => server.Weight > 0)];
        if (service.Definition.Forwarding != ForwardingMode.L4 || used.Length == 0)
            return;
        bool hasAddresses = !service.Definition.Addresses.IsEmpty;
        IpVersions clients = hasAddresses ? service.Definition.Addresses.Select(Of).Together() : service.Listening;
        IpVersions unserved = clients & ~used.Select(Of).Together();
        if (unserved != IpVersions.None)
        {
            // Many files listen on [::] too, on machines that have no such address.
            bool mayBeUnused = !hasAddresses && (clients, unserved) is (IpVersions.Both, IpVersions.IPv6);
            Action<SourceLine, string> report = mayBeUnused ? setup.ToDo : setup.BlockOutcome;
            string remedy = used.Any(server => ImportText.TryAddress(server.Host, out _)) ? "second_ip" : "family";
            report(service.At, $"{service.Definition.Name}: {NoTranslation}, so {unserved} clients fail; set {remedy} of the nodes");
        }
        else if (clients == IpVersions.Both)
        {
            bool hasOrder = service.Definition.Scheduler == Scheduler.First || used.Any(server => server.IsBackup);
            Action<SourceLine, string> report = hasOrder ? setup.Block : setup.Note;
            report(service.At, $"{service.Definition.Name}: {NoTranslation}, so a client reaches only servers of its version; "
                + "second_ip gives a node both");
        }
        else if (clients != IpVersions.None)
        {
            foreach (ImportedServer idle in used.Where(server => Of(server) != clients))
                setup.Block(idle.At, $"{idle.Host}: {NoTranslation}, so this server gets no clients; write its {clients} address");
        }
    }

    private static IpVersions Of(ImportedServer server)
    {
        if (ImportText.TryAddress(server.Host, out IPAddress? address))
            return Of(address);
        return server.Family == SourceFamily.IPv6 ? IpVersions.IPv6 : IpVersions.IPv4;
    }
}
