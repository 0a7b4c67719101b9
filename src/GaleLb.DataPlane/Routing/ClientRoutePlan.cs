using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Netlink;

namespace GaleLb.DataPlane.Routing;

/// <summary>The content of the map client_routes, and the flags that make the programs use it. Pure.</summary>
internal sealed class ClientRoutePlan
{
    public const GaleConfigFlag AllFlags =
        GaleConfigFlag.RoutesV4 | GaleConfigFlag.RoutesV6 | GaleConfigFlag.RoutesUla | GaleConfigFlag.RouteViews;

    /// <summary>Of each IP version.</summary>
    private const int EntriesMax = GaleRouteLimit.EntriesMax / 4;

    private static readonly Prefix UniqueLocal = Prefix.Of([0xfc], 7), LinkLocal = Prefix.Of([0xfe, 0x80], 10);
    private static readonly Prefix Multicast = Prefix.Of([0xff], 8);

    private readonly List<(bool IsIPv6, Prefix Network)> _usual = [];

    public ClientRoutePlan(params IEnumerable<ClientRouting> versions)
    {
        foreach (ClientRouting routing in versions)
            Add(routing);
    }

    public GaleConfigFlag Flags { get; private set; }

    public Dictionary<GaleRouteKey, GaleRoute> Entries { get; } = [];

    /// <summary>Why an IP version is left out; null if none is.</summary>
    public string? Warning { get; private set; }

    /// <summary>Replaces the networks whose clients need no look-up.</summary>
    public GaleMachine WithUsualNetworks(GaleMachine machine)
    {
        Fill(machine.UsualV4, isIPv6: false);
        Fill(machine.UsualV6, isIPv6: true);
        return machine;

        void Fill(Span<GaleNetwork> elements, bool isIPv6)
        {
            elements.Clear();
            _usual.Where(usual => usual.IsIPv6 == isIPv6).Select(usual => NetworkOf(usual.Network)).ToArray().CopyTo(elements);
        }
    }

    private void Add(ClientRouting routing)
    {
        Prefix[] sources = [.. routing.Sources], clients = [.. routing.Clients];
        if (sources.Length * (clients.Length + 1L) > EntriesMax)
        {
            Warning = $"answers to {(routing.IsIPv6 ? "IPv6" : "IPv4")} clients use only the routes of the first public interface, because "
                + $"{sources.Length} sources in routing rules times {clients.Length} routes are more than {EntriesMax}";
            return;
        }

        (Prefix Source, Prefix Client, ClientHop[] Hops)[] choices =
            [.. from source in sources from client in clients select (source, client, routing.Choose(source, client))];
        HashSet<Prefix> exceptions = [.. choices.Where(c => !routing.IsUsual(c.Client, c.Hops)).Select(c => c.Client)];
        GaleConfigFlag flags = exceptions.Aggregate(GaleConfigFlag.None, (all, client) => all | FlagsOf(routing.IsIPv6, client));
        if (flags == GaleConfigFlag.None)
            return;
        Flags |= sources.Length > 1 ? flags | GaleConfigFlag.RouteViews : flags;
        Dictionary<Prefix, ulong> views = sources.ToDictionary(source => source, ViewOf);
        foreach (Prefix source in sources.Where(source => source.Length > 0))
            Entries[KeyOf(routing.IsIPv6, GaleRouteLimit.ViewSources, source)] = new GaleRoute { View = views[source] };
        foreach ((Prefix source, Prefix client, ClientHop[] hops) in choices)
            Entries[KeyOf(routing.IsIPv6, views[source], client)] = ValueOf(hops);
        exceptions.UnionWith(choices.Where(choice => choice.Hops.Length == 0).Select(choice => choice.Client));
        AddUsualNetworks(routing.IsIPv6, clients, exceptions);
    }

    /// <summary>Takes the largest networks that contain no exception.</summary>
    private void AddUsualNetworks(bool isIPv6, Prefix[] clients, HashSet<Prefix> exceptions)
    {
        const int LengthMax = 64, TriedMax = 64;
        IEnumerable<Prefix> candidates =
            clients.Except(exceptions).Where(client => client.Length <= LengthMax && FlagsOf(isIPv6, client) != GaleConfigFlag.None);
        IEnumerable<Prefix> largest = candidates.OrderBy(client => (client.Length, client.Bits)).Take(TriedMax);
        Prefix[] free = [.. largest.Where(client => !exceptions.Any(client.Contains))];
        _usual.AddRange(free.Where(client => free.Count(other => other.Contains(client)) == 1)
            .Take(GaleLimit.UsualNetworksMax).Select(client => (isIPv6, client)));
    }

    private static GaleNetwork NetworkOf(Prefix prefix) => new()
    {
        Address = BitConverter.ToUInt64(prefix.ToBytes()),
        HostMask = ~BitConverter.ToUInt64(new Prefix(UInt128.MaxValue, 128).Cut(prefix.Length).ToBytes()),
    };

    /// <summary>Routes to private IPv6 networks are common, and must not slow down the clients with global addresses.</summary>
    private static GaleConfigFlag FlagsOf(bool isIPv6, Prefix client)
    {
        if (!isIPv6)
            return GaleConfigFlag.RoutesV4;
        if (LinkLocal.Contains(client) || Multicast.Contains(client))
            return GaleConfigFlag.None;
        if (UniqueLocal.Contains(client))
            return GaleConfigFlag.RoutesUla;
        return client.Contains(UniqueLocal) ? GaleConfigFlag.RoutesV6 | GaleConfigFlag.RoutesUla : GaleConfigFlag.RoutesV6;
    }

    /// <summary>A view keeps its number while others come and go, and in the next process.</summary>
    private static ulong ViewOf(Prefix source) =>
        source.Length == 0 ? GaleRouteLimit.ViewCommon : BitConverter.ToUInt64(SHA256.HashData([.. source.ToBytes(), (byte)source.Length]));

    private static GaleRouteKey KeyOf(bool isIPv6, ulong view, Prefix prefix) => new()
    {
        PrefixLength = (uint)(GaleRouteLimit.HeadBits + (isIPv6 ? 0 : 128 - 32) + prefix.Length),
        IsIpv4 = isIPv6 ? 0u : 1u,
        View = view,
        Address = GaleAddress.From(new IPAddress(prefix.ToBytes().AsSpan(0, isIPv6 ? 16 : 4))),
    };

    private static GaleRoute ValueOf(ClientHop[] all)
    {
        ClientHop[] hops = [.. all.OrderByDescending(hop => hop.Weight).Take(GaleRouteLimit.HopsMax)];
        GaleRoute route = default;
        ((Span<GaleRouteHop>)route.Hops).Fill(new GaleRouteHop { LastHash = ushort.MaxValue });
        long total = hops.Sum(hop => hop.Weight), sum = 0;
        for (int i = 0; i < hops.Length; i++)
        {
            sum += hops[i].Weight;
            route.Hops[i] = ValueOf(hops[i]) with { LastHash = (ushort)(ushort.MaxValue * sum / total) };
        }

        return route;
    }

    private static GaleRouteHop ValueOf(ClientHop hop)
    {
        GaleRouteHop value = new() { Ifindex = (uint)hop.Link.Ifindex, Mtu = (ushort)Math.Min(hop.Link.Mtu, ushort.MaxValue) };
        if (hop.IsFoundByKernel)
            return value;
        IPAddress gateway = hop.Gateway ?? IPAddress.IPv6Any;
        return value with
        {
            Family = gateway.AddressFamily == AddressFamily.InterNetwork ? NetlinkRequests.FamilyIPv4 : NetlinkRequests.FamilyIPv6,
            Gateway = MemoryMarshal.Read<GaleAddress>(Prefix.Of(gateway).ToBytes()),
        };
    }
}
