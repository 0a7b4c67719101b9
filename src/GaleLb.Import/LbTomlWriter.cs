using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using GaleLb.Configuration;
using GaleLb.Configuration.Writing;
using GaleLb.Import.Keepalived;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Settings;

namespace GaleLb.Import;

/// <summary>Writes lb.toml for imported services, their servers, pools and floating addresses.</summary>
internal static class LbTomlWriter
{
    public const int ReplicasMin = 3;

    private const int NetworksMax = 32, AttemptsMax = 4, NotesMax = 100;

    private const string Health = """
        # As in the original, any number of servers can fail at once, and each returns as soon as it passes its check.
        [node_health]
        max_eject_share = 1.0
        black_list_after_fails = -1

        """;

    /// <summary>
    /// Returns a file that gale-lb accepts; null if it would be empty. Services and servers that it rejects are left out and noted.
    /// </summary>
    /// <exception cref="ImportException">gale-lb rejects the file for another reason, such as its size.</exception>
    public static string? Write(string[] files, ImportedSetup setup)
    {
        ServiceNames.Assign(setup.Services);
        BalancerMachines.ReplaceLoopback(setup);
        ServiceConversion.RemoveRepeatedBackups(setup);
        ServiceConversion.AssignMovingAddresses(setup);
        WriterChecks.ChooseFirst(setup);
        BalancerMachines.KeepOwnAddresses(setup);
        KeepalivedFloating floating = new(setup.Keepalived, setup);
        floating.Collect();
        for (int attempt = 1; setup.Services.Count + setup.Pools.Count > 0 || !floating.IsEmpty; attempt++)
        {
            ImportedNodes nodes = new(setup);
            var rankedPools = setup.Pools.OrderBy(pool => pool.Rank).Select(pool => pool.Definition);
            ClusterSettings settings = new(new(), [.. setup.Services.Select(service => ServiceConversion.Of(service, nodes, setup))])
            {
                Nodes = [.. nodes.Defined.Select(node => node.Definition)],
                Sources = [.. nodes.Sources.Select(node => node.Source)],
                Pools = [.. rankedPools],
            };
            string text = Sections(settings, floating, setup);
            string whole = Head(files, settings, setup) + text;
            if (Encoding.UTF8.GetByteCount(whole) > ConfigurationFile.BytesMax)
            {
                throw new ImportException($"{files[0]}: with {settings.Nodes.Length} servers, lb.toml would be larger than its limit of "
                    + $"{ConfigurationFile.BytesMax / (1024 * 1024)} MiB; import fewer services, or let gale-node register servers");
            }

            (string Key, string Detail)[] errors =
            [
                .. ConfigurationFile.ReadLoadBalancer("lb.toml", Encoding.UTF8.GetBytes(text)).Errors.Select(e => (e.Key, e.Detail)),
                .. BalancerMachines.FindConflicts(settings, setup),
            ];
            if (errors.Length == 0)
            {
                BalancerMachines.NoteShared(setup);
                BalancerMachines.NotePair(setup);
                BalancerMachines.NoteUnknownAddresses(setup);
                return whole;
            }

            if (attempt == AttemptsMax || !LeaveOut(errors, nodes, setup))
                throw new ImportException($"{files[0]}: gale-lb would reject the result: {errors[0].Key}: {errors[0].Detail}");
        }

        return null;
    }

    /// <summary>Returns false if no error concerns a service or a server.</summary>
    private static bool LeaveOut((string Key, string Detail)[] errors, ImportedNodes nodes, ImportedSetup setup)
    {
        (int Index, string Why)[] services = Of("services["), servers = services.Length > 0 ? [] : Of("nodes[");
        foreach ((int index, string why) in services.OrderByDescending(error => error.Index))
        {
            setup.BlockOutcome(setup.Services[index].At, $"the service {setup.Services[index].Definition.Name} was left out: {why}");
            setup.Services.RemoveAt(index);
        }

        ImportedNode[] written = [.. nodes.Defined, .. nodes.Sources];
        HashSet<ImportedServer> rejected = new(ReferenceEqualityComparer.Instance);
        foreach ((int index, string why) in servers)
        {
            ImportedServer server = written[index].First;
            setup.Block(server.At, $"the server {server.Host} was left out: {why}");
            rejected.UnionWith(written[index].Servers);
        }

        for (int i = 0; i < setup.Services.Count; i++)
            setup.Services[i] = setup.Services[i].Keeping([.. setup.Services[i].Servers.Where(server => !rejected.Contains(server))]);
        return services.Length + servers.Length > 0;

        (int Index, string Why)[] Of(string section) =>
        [
            .. errors.Where(error => error.Key.StartsWith(section, StringComparison.Ordinal))
                .Select(error => (Index: int.Parse(error.Key.Split('[', ']')[1], CultureInfo.InvariantCulture), error.Detail))
                .DistinctBy(error => error.Index),
        ];
    }

    private static string Head(string[] files, ClusterSettings settings, ImportedSetup setup)
    {
        List<string> lines =
        [
            $"Converted from {string.Join(" and ", files.Select(file => ServiceNames.Clean(Path.GetFileName(file))))}.",
            "Before you use this file, set both interfaces and the addresses of the replicas.",
        ];
        if (setup.Replicas.Count < ReplicasMin)
            lines.Add("A failover needs three replicas. Beside two balancers, the third can be a witness (docs/operations/witness.md).");
        if (!settings.Pools.IsEmpty)
            lines.Add($"The file of gale-kube needs this order: pools = {TomlLine.List(settings.Pools.Select(pool => pool.Name))}");
        if (!settings.Sources.IsEmpty)
        {
            lines.Add("If servers are behind a router, list the networks of all servers in allowed_nodes of [security].");
            lines.Add("If a host name stands for the machine of a replica, [data_plane] needs shared_machines = true.");
        }

        if (settings.Sources.Any(source => source.IsHost))
            lines.Add("Each host must have the same addresses on all replicas. Write dns in its place if the answers vary.");
        if (setup.Notes.Where(note => note.IsBlocking).Take(NotesMax).ToArray() is { Length: > 0 } blocking)
        {
            lines.AddRange(["", "NOT USABLE AS IT IS. Resolve these notes first:"]);
            lines.AddRange(
                blocking.Select(note => $"  {TomlLine.Text($"{note.At with { File = Path.GetFileName(note.At.File) }}: {note.Text}")}"));
        }

        return string.Concat(lines.Select(line => $"# {line}".TrimEnd() + "\n")) + "\n";
    }

    private static string Sections(ClusterSettings settings, KeepalivedFloating floating, ImportedSetup setup)
    {
        bool onlyFloats = settings.Services.IsEmpty && settings.Pools.IsEmpty;
        IPAddress[] quorum = Replicas(settings, Math.Max(ReplicasMin, floating.MachineCount), setup);
        bool hasWitness = onlyFloats && Math.Max(floating.MachineCount, setup.Replicas.Count) < ReplicasMin;
        string own = OwnSections(settings, quorum, hasWitness, !floating.IsEmpty, setup);
        string definitions = SettingsWriter.WriteDefinitions(settings);
        // This omits the first line, "services = []". With it, a replica would reserve flow tables for later services.
        string sections = SettingsWriter.Write([.. floating.Entries(hasWitness ? quorum[..^1] : quorum)]).Split('\n', 2)[1];
        if (onlyFloats)
            return own + sections;
        // Definitions without services begin with "services = []", which must precede all sections.
        return (settings.Services.IsEmpty ? $"{definitions}\n{own}" : $"{own}\n{Health}\n{definitions}") + sections;
    }

    private static string OwnSections(ClusterSettings settings, IPAddress[] quorum, bool hasWitness, bool hasFloating, ImportedSetup setup)
    {
        string replicas = TomlLine.Endpoints(quorum, FreePort(9090));
        if (hasWitness)
            replicas = replicas.Insert(replicas.Length - " }]".Length, ", role = \"witness\"");
        if (settings.Services.Any(service => service is { Forwarding: ForwardingMode.L4, Addresses.IsEmpty: false }))
        {
            replicas += "\n# To keep open connections in a failover, give each replica a free private address of each IP version in use:"
                + $"\n# {{ ip = \"{quorum[0]}\", port = {FreePort(9090)}, source_addresses = [\"FREE_ADDRESS\"] }}";
        }

        if (hasFloating)
        {
            replicas += "\n# The addresses of a machine move when it has been silent for this long. It replaces advert_int."
                + $"\nfailover_time = \"{KeepalivedTimes.ReadFailoverTime(setup.Keepalived, setup)}\"";
        }

        string moved = hasFloating ? "the addresses that move" : "the addresses of the services";
        string link = setup.PublicInterfaces.FirstOrDefault("eth0");
        string privateLink = TomlLine.Text(ImportedInterfaces.ChoosePrivate(link, setup));
        string links = setup.PublicInterfaces.Count > 1 ? TomlLine.List(setup.PublicInterfaces) : TomlLine.Text(link);
        string failover = hasFloating || !settings.Pools.IsEmpty || settings.Services.Any(service => !service.Addresses.IsEmpty)
            ? $"# The replicas answer for {moved}. No machine may have them as its own.\nfailover = \"arp\"\n" : "";
        string allowed = settings.Sources.IsEmpty && !settings.Nodes.IsEmpty
            ? $"allowed_nodes = {TomlLine.List(Networks(settings))}\n" : "";
        string shared = BalancerMachines.AreShared(setup)
            ? "\n[data_plane]\n# Servers run on the machines of the replicas.\nshared_machines = true\n" : "";
        return $"""
            [private_interface]
            node_port = {FreePort(7070)}
            api_port = {FreePort(5555)}
            load_balancer_port = {FreePort(9090)}
            net_interface_private = {privateLink}

            [public_interface]
            net_interface_public = {links}
            {failover}
            [load_balancer_quorum]
            addresses = {replicas}
            {shared}
            [security]
            # To secure the cluster, run "galectl key create", copy that file to each replica, and remove the next #.
            # cluster_key = "/etc/gale-lb/cluster.key"
            {allowed}
            """;

        ushort FreePort(ushort port)
        {
            while (port < ushort.MaxValue && settings.Services.Any(service => service.Port <= port && service.LastPort >= port))
                port++;
            return port;
        }
    }

    /// <summary>The addresses from the file, and addresses for documentation in place of missing ones.</summary>
    private static IPAddress[] Replicas(ClusterSettings settings, int count, ImportedSetup setup)
    {
        HashSet<IPAddress> services = [.. settings.Services.SelectMany(service => service.Addresses)];
        IPAddress[] known = [.. setup.Replicas.Where(address => !services.Contains(address))];
        HashSet<IPAddress> taken = [.. services, .. known, .. settings.Nodes.Select(node => node.Address)];
        taken.UnionWith(setup.MovingAddresses.Select(moving => moving.Address));
        string[] networks = known is [{ AddressFamily: AddressFamily.InterNetworkV6 }, ..]
            ? ["2001:db8::"] : ["192.0.2.", "198.51.100.", "203.0.113."];
        return [.. known, .. networks.SelectMany(HostsOf).Where(IsFree).Take(Math.Max(0, count - known.Length))];

        static IEnumerable<IPAddress> HostsOf(string network) => Enumerable.Range(1, 254).Select(i => IPAddress.Parse($"{network}{i}"));

        bool IsFree(IPAddress address) => !settings.Pools.Any(pool => pool.Contains(IpKey.Of(address))) && !taken.Contains(address);
    }

    /// <summary>Returns networks around the servers, which may be behind a router: /24 and /64, or wider if these are too many.</summary>
    private static string[] Networks(ClusterSettings settings)
    {
        for (int wider = 0; ; wider++)
        {
            string[] networks = [.. settings.Nodes.Select(node => Around(node.Address, wider)).Distinct().Select(net => net.ToString())];
            if (networks.Length <= NetworksMax)
                return networks;
        }

        static IPNetwork Around(IPAddress address, int wider)
        {
            byte[] bytes = address.GetAddressBytes();
            int kept = Math.Max(0, (bytes.Length == 4 ? 3 : 8) - wider);
            bytes.AsSpan(kept).Clear();
            return new IPNetwork(new IPAddress(bytes), kept * 8);
        }
    }
}
