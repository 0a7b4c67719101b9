using System.Globalization;
using System.Net;
using System.Net.Sockets;
using GaleLb.Import.Ipvs;
using GaleLb.State.Forwarding;
using GaleLb.State.Services;

namespace GaleLb.Import.Keepalived;

/// <summary>Reads virtual servers and VRRP instances from keepalived.conf.</summary>
internal sealed class KeepalivedImport(Statement root, ImportedSetup setup)
{
    private const int RangeMax = ServiceDefinition.AddressesMax;

    private readonly ILookup<string,
        Statement> _groups = root.All("virtual_server_group").ToLookup(g => g.Words[^1], StringComparer.Ordinal);
    private readonly Statement[] _timeouts = [.. root.All("global_defs").SelectMany(global => global.All("lvs_timeouts"))];

    public static void Read(Statement root, ImportedSetup setup)
    {
        KeepalivedImport import = new(root, setup);
        root.Account(KeepalivedVocabulary.Top, setup);
        foreach (Statement global in root.All("global_defs"))
            global.Account(KeepalivedVocabulary.Global, setup);
        foreach (Statement server in root.All("virtual_server"))
            import.AddServices(server);
        foreach (Statement instance in root.All("vrrp_instance"))
            import.ReadInstance(instance);
        setup.Machines.UnionWith(root.All("static_ipaddress").SelectMany(list => list.Children).Select(a => ImportText.Host(a.Keyword)));
    }

    private void ReadInstance(Statement instance)
    {
        setup.Pair ??= instance.At;
        string source = instance.Value("unicast_src_ip", "mcast_src_ip") ?? "";
        string[] machines = [source, .. instance.All("unicast_peer").SelectMany(list => list.Children).Select(peer => peer.Keyword)];
        setup.Machines.UnionWith(machines.Select(ImportText.Host));
        if (setup.Replicas.Count == 0)
        {
            setup.OwnAddress = ImportText.TryAddress(source, out IPAddress? own) ? own : null;
            setup.Replicas.AddRange(machines
                .Select(text => ImportText.TryAddress(text, out IPAddress? address) ? address : null).OfType<IPAddress>().Distinct());
            bool isOfQuorum = setup.Replicas.Count > 0 || setup.PrivateInterface is null;
            if (isOfQuorum && instance.Find("interface") is { Words: [_, string name, ..] } line && ImportedInterfaces.IsName(name))
                setup.PrivateInterface = (name, line.At);
        }

        foreach (Statement moving in instance.All("virtual_ipaddress").Concat(instance.All("virtual_ipaddress_excluded"))
            .SelectMany(list => list.Children))
        {
            if (!ImportText.TryAddress(moving.Keyword, out IPAddress? address))
            {
                setup.Block(moving.At, $"{moving.Keyword} {ImportText.NoAddress}");
                continue;
            }

            setup.MovingAddresses.Add(new(address, moving.At, InterfaceOf(moving, instance), instance)
            {
                Subnet = SubnetOf(moving, address),
                Options = string.Join(' ', moving.Words.Where((word, i) => i > 0 && word != "dev" && moving.Words[i - 1] != "dev")),
            });
        }
    }

    private static IPNetwork? SubnetOf(Statement line, IPAddress address) =>
        byte.TryParse(line.Keyword.Split('/').ElementAtOrDefault(1), CultureInfo.InvariantCulture, out byte length)
        && length > 0 && length < address.GetAddressBytes().Length * 8 ? new IPNetwork(address, length) : null;

    /// <summary>Returns the interface that an address names with <c>dev</c>, or else the interface of its VRRP instance.</summary>
    private static (string Name, SourceLine At)? InterfaceOf(Statement address, Statement instance)
    {
        if (address.Words.SkipWhile(word => word != "dev").ElementAtOrDefault(1) is { } device)
            return (device, address.At);
        return instance.Find("interface") is { Words: [_, string name, ..] } line ? (name, line.At) : null;
    }

    private void AddServices(Statement server)
    {
        IEnumerable<Statement> entries = [new Statement(server.At, server.Words[1..])];
        if (server.Words is [_, "group", var group, ..])
        {
            entries = _groups[group].FirstOrDefault()?.Children ?? [];
            if (!entries.Any())
                setup.Block(server.At, $"there is no virtual_server_group {group} with addresses; it was left out");
        }

        List<(IPAddress Address, ushort Port, SourceLine At)> fronts =
            [.. entries.SelectMany(Fronts).Take(ForwardingTable.AddressesMax + 1)];
        if (fronts.Count > ForwardingTable.AddressesMax)
            throw new ImportException($"{server.At}: has more than {ForwardingTable.AddressesMax} addresses and ports, a cluster's limit");
        if (fronts.Count == 0 || Service(server) is not { } service)
            return;
        // An address belongs to one IP version, and so do its servers.
        foreach (var same in fronts.GroupBy(front => (front.Port, front.Address.AddressFamily)))
            setup.Add(service.On(same.First().At, same.Select(front => front.Address), same.Key.Port, same.Key.Port));
    }

    private IEnumerable<(IPAddress Address, ushort Port, SourceLine At)> Fronts(Statement entry)
    {
        ushort port = ImportText.Port(entry.Words.ElementAtOrDefault(1)) ?? 0;
        List<IPAddress> addresses = Range(entry.Keyword);
        if (entry.Words is ["fwmark", var mark, ..])
            IpvsScheduling.NoteMark(mark, entry.At, setup);
        else if (port == 0)
            IpvsScheduling.NotePort(entry.Words.ElementAtOrDefault(1), entry.At, setup);
        else if (addresses.Count == 0)
            setup.Block(entry.At, $"{entry.Keyword} is not an IP address or a range of at most {RangeMax}; it was left out");
        else
            return addresses.Select(address => (address, port, entry.At));
        return [];
    }

    /// <summary>Expands 192.0.2.1-10 and ae00::2-9, whose last part counts in the notation of the address.</summary>
    private static List<IPAddress> Range(string text)
    {
        string[] ends = text.Split('-');
        if (!ImportText.TryAddress(ends[0], out IPAddress? first) || ends.Length > 2 || text.Contains('/', StringComparison.Ordinal))
        {
            return [];
        }

        if (ends.Length == 1)
        {
            return [first];
        }

        bool isV6 = first.AddressFamily == AddressFamily.InterNetworkV6;
        byte[] bytes = first.GetAddressBytes();
        int start = isV6 ? (bytes[^2] << 8) | bytes[^1] : bytes[^1];
        NumberStyles style = isV6 ? NumberStyles.AllowHexSpecifier : NumberStyles.None;
        if (!int.TryParse(ends[1], style, CultureInfo.InvariantCulture, out int end))
        {
            return [];
        }

        int endMax = isV6 ? ushort.MaxValue : byte.MaxValue;
        if (end < start || end - start >= RangeMax || end > endMax)
        {
            return [];
        }

        return
        [
            .. Enumerable.Range(start, end - start + 1).Select(last =>
            {
                byte[] next = [.. bytes];
                next[^1] = (byte)last;
                next[^2] = isV6 ? (byte)(last >> 8) : next[^2];
                return new IPAddress(next);
            }),
        ];
    }

    /// <summary>Returns the service without its address; null if GaleLB cannot balance it.</summary>
    private ImportedService? Service(Statement server)
    {
        Statement own = server.Without("real_server");
        string protocol = own.Value("protocol")?.ToLowerInvariant() ?? "tcp";
        if (protocol is not ("tcp" or "udp"))
        {
            setup.Block(own.Find("protocol")!.At, $"protocol {own.Value("protocol")}: GaleLB balances only TCP and UDP; it was left out");
            return null;
        }

        server.Account(KeepalivedVocabulary.VirtualServer, setup);
        ForwardingMode forwarding = Method(own.Find("lb_kind", "lvs_method")) ?? ForwardingMode.L4;
        Statement[] reals = [.. server.All("real_server")];
        // All servers can have a method that the virtual server does not name.
        forwarding = Method(reals.FirstOrDefault()?.Find("lvs_method")) ?? forwarding;
        Statement? timeout = Array.FindLast(_timeouts, line => line.Words.Contains(protocol));
        string? seconds = timeout?.Words.SkipWhile(word => word != protocol).ElementAtOrDefault(1);
        TimeSpan? idle = ImportText.Parse("lvs_timeouts", seconds, text => ImportText.Time(text, "s"), (timeout ?? server).At, setup)
            ?? (protocol == "udp" ? IpvsScheduling.UdpTimeout : null);
        ServiceDefinition definition = ImportedService.Named("") with
        {
            Protocol = protocol == "udp" ? Protocol.Udp : Protocol.Tcp,
            Forwarding = forwarding,
            PerDatagram = own.Find("ops") is not null,
            FlowGraceMs = KeepsConnections(own, reals) ? ServiceDefinition.Forever : 0,
            IdleTimeoutMs = idle > TimeSpan.Zero ? ImportText.IdleTimeout(idle, (timeout ?? server).At, setup) : 0,
        };
        List<ImportedServer> servers = [.. reals.Select(real => Server(real, own, forwarding))];
        if (own.Find("sorry_server") is { Words: [_, string host, ..] } sorry)
        {
            ushort port = ImportText.ServerPort(sorry.Words.ElementAtOrDefault(2), sorry.At, setup);
            servers.Add(new(sorry.At, ImportText.Host(host), port) { IsBackup = true });
            if (own.Find("sorry_server_lvs_method") is { } method && Method(method) != forwarding)
                IpvsScheduling.NoteMethods(method.At, setup);
        }

        Statement? scheduler = own.Find("lb_algo", "lvs_sched");
        ImportedService service = IpvsScheduling.Apply(
            new ImportedService(server.At, definition, servers), scheduler?.Words.ElementAtOrDefault(1) ?? "wlc",
            own.Find("sh-port", "mh-port", "flag-2") is not null, (scheduler ?? server).At, setup);
        return own.Find("persistence_timeout") is { Words: not [_, "0"] } persistence
            ? IpvsScheduling.Persist(
                service, persistence.Words.ElementAtOrDefault(1) ?? "", own.Value("persistence_granularity"), persistence.At, setup)
            : service;
    }

    private ForwardingMode? Method(Statement? line)
    {
        if (line is { Words: [_, _, "type", string type, ..] })
            IpvsScheduling.NoteTunnel(type, line.At, setup);
        ForwardingMode? mode = line?.Words.ElementAtOrDefault(1)?.ToUpperInvariant() switch
        {
            "DR" => ForwardingMode.L2,
            "TUN" => ForwardingMode.L3,
            "NAT" or "FNAT" or "FULLNAT" => ForwardingMode.L4,
            _ => null,
        };
        if (line is not null && mode is null)
            setup.Block(line.At, $"{string.Join(' ', line.Words)}: expected NAT, DR or TUN; the service uses NAT");
        return mode;
    }

    /// <summary>keepalived removes a failed server from IPVS, which ends its connections, unless it only sets the weight to 0.</summary>
    private bool KeepsConnections(Statement own, Statement[] reals)
    {
        if (Array.Find(reals, real => Inhibits(real) != Inhibits(reals[0])) is { } other)
            setup.Note(other.At, "inhibit_on_failure: the servers differ in it; a service has one setting, here that of the first server");
        return reals.Length > 0 && Inhibits(reals[0]);

        bool Inhibits(Statement real) =>
            (real.Find("inhibit_on_failure") ?? own.Find("inhibit_on_failure")) is { Words: not [_, "false" or "off" or "no"] };
    }

    private ImportedServer Server(Statement real, Statement own, ForwardingMode forwarding)
    {
        real.Account(KeepalivedVocabulary.RealServer, setup);
        if ((Method(real.Find("lvs_method") ?? own.Find("lb_kind", "lvs_method")) ?? ForwardingMode.L4) != forwarding)
            IpvsScheduling.NoteMethods(real.At, setup);
        return new ImportedServer(
            real.At, ImportText.Host(real.Words.ElementAtOrDefault(1) ?? ""),
            ImportText.ServerPort(real.Words.ElementAtOrDefault(2), real.At, setup),
            real.Find("weight")?.Parse(ImportText.Number, setup) ?? 1)
        {
            Check = new KeepalivedChecks(real, own, setup).Read(),
            MaxConnections = real.Find("uthreshold")?.Parse(ImportText.Number, setup) ?? 0,
        };
    }
}
