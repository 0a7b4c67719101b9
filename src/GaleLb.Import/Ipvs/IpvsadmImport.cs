using System.Net;
using GaleLb.State.Forwarding;
using GaleLb.State.Services;

namespace GaleLb.Import.Ipvs;

/// <summary>Reads the output of <c>ipvsadm -S -n</c>, and scripts with such commands.</summary>
internal static class IpvsadmImport
{
    /// <summary>The long names of options.</summary>
    private static readonly Dictionary<string, string> Names = new(StringComparer.Ordinal)
    {
        ["-t"] = "--tcp-service",
        ["-u"] = "--udp-service",
        ["-f"] = "--fwmark-service",
        ["-s"] = "--scheduler",
        ["-M"] = "--netmask",
        ["-r"] = "--real-server",
        ["-w"] = "--weight",
        ["-x"] = "--u-threshold",
        ["-y"] = "--l-threshold",
        ["-b"] = "--sched-flags",
        ["-p"] = "--persistent",
        ["-g"] = "--gatewaying",
        ["-i"] = "--ipip",
        ["-m"] = "--masquerading",
        ["-o"] = "--ops",
    };

    private static readonly HashSet<string> WithoutValue = ["--gatewaying", "--ipip", "--masquerading", "--ops", "-6", "--ipv6", "-n"];

    private static readonly Vocabulary Options = new Vocabulary()
        .Harmless("""
            --tcp-service --udp-service --scheduler --netmask --real-server --weight --u-threshold --sched-flags --persistent --gatewaying
            --ipip --masquerading --tun-* --ops -6 --ipv6 -n
            """)
        .Noted("--pe", "GaleLB does not read SIP, so it keeps a client with its node by its address")
        .Noted("--l-threshold", "a node gets connections again as soon as it is below its limit");

    public static void Read(string file, string[] lines, ImportedSetup setup)
    {
        Dictionary<string, (Line Service, List<Line> Servers)> services = new(StringComparer.Ordinal);
        foreach ((SourceLine at, string[] words) in IpvsadmScript.Read(file, lines, setup))
        {
            Line line = new(at, Parse(words));
            switch (words[0])
            {
                case "-A" or "--add-service":
                    services[line.Key] = (line, []);
                    break;
                case "-a" or "--add-server" when services.TryGetValue(line.Key, out (Line, List<Line> Servers) service):
                    service.Servers.Add(line);
                    break;
                case "-C" or "--clear":
                    services.Clear();
                    break;
                case "-Z" or "--zero" or "-L" or "-l" or "-Ln" or "-ln" or "--list" or "-S" or "--save":
                    break;
                case string other:
                    setup.Block(line.At, $"{other}: expected -A, or -a for a service above it, as ipvsadm -S -n writes; it was left out");
                    break;
            }
        }

        foreach ((Line service, List<Line> servers) in services.Values.OrderBy(known => known.Service.At.Number))
            Add(service, servers, setup);
    }

    /// <summary>Returns the values of the options by their long names. An option without an argument has an empty value.</summary>
    private static Dictionary<string, string> Parse(string[] words)
    {
        Dictionary<string, string> values = new(StringComparer.Ordinal);
        for (int i = 1; i < words.Length; i++)
        {
            string[] parts = words[i].StartsWith("--", StringComparison.Ordinal) ? words[i].Split('=', 2) : [words[i]];
            string name = Names.GetValueOrDefault(parts[0], parts[0]);
            bool valueFollows = !WithoutValue.Contains(name) && i + 1 < words.Length && words[i + 1][0] != '-';
            if (parts.Length > 1)
                values[name] = parts[1];
            else
                values[name] = valueFollows ? words[++i] : "";
        }

        return values;
    }

    private static void Add(Line line, List<Line> servers, ImportedSetup setup)
    {
        (string host, string portText) = ImportText.SplitPort(line["--udp-service"] ?? line["--tcp-service"] ?? "");
        if (line["--fwmark-service"] is { } mark)
            IpvsScheduling.NoteMark(mark, line.At, setup);
        else if (line["--sctp-service"] is not null)
            setup.Block(line.At, "SCTP: GaleLB balances TCP and UDP only; keep IPVS for this service");
        else if (!ImportText.TryAddress(host, out IPAddress? address))
            setup.Block(line.At, $"{host} {ImportText.NoAddress}");
        else if (ImportText.Port(portText) is not (> 0 and ushort port))
            IpvsScheduling.NotePort(portText, line.At, setup);
        else
            setup.Add(Service(line, servers, setup).On(line.At, [address], port, port));
    }

    private static ImportedService Service(Line line, List<Line> servers, ImportedSetup setup)
    {
        foreach (Line each in servers.Prepend(line))
        {
            foreach (string option in each.Values.Keys.Where(option => (option, each[option]) is not ("--l-threshold", "0")))
                Options.Account(option, each.At, setup);
            IpvsScheduling.NoteTunnel(each["--tun-type"] ?? "ipip", each.At, setup);
        }

        if (servers.Find(server => server.Forwarding != servers[0].Forwarding) is { } other)
            IpvsScheduling.NoteMethods(other.At, setup);
        bool isUdp = line["--udp-service"] is not null;
        ServiceDefinition definition = ImportedService.Named("") with
        {
            Protocol = isUdp ? Protocol.Udp : Protocol.Tcp,
            Forwarding = servers.Count > 0 ? servers[0].Forwarding : ForwardingMode.L2,
            PerDatagram = line["--ops"] is not null,
            IdleTimeoutMs = isUdp ? (long)IpvsScheduling.UdpTimeout.TotalMilliseconds : 0,
        };
        ImportedService service = IpvsScheduling.Apply(
            new ImportedService(line.At, definition, [.. servers.Select(server => Server(server, setup))]), line["--scheduler"] ?? "wlc",
            (line["--sched-flags"] ?? "").Split(',').Any(flag => flag is "sh-port" or "mh-port" or "flag-2"), line.At, setup);
        return line["--persistent"] is { } seconds and not "0"
            ? IpvsScheduling.Persist(service, seconds, line["--netmask"], line.At, setup)
            : service;
    }

    private static ImportedServer Server(Line line, ImportedSetup setup)
    {
        (string host, string port) = ImportText.SplitPort(line["--real-server"] ?? "");
        return new(line.At, ImportText.Host(host), ImportText.ServerPort(port, line.At, setup), Number("--weight") ?? 1)
        {
            MaxConnections = Number("--u-threshold") ?? 0,
        };

        int? Number(string option) => ImportText.Parse(option, line[option], ImportText.Number, line.At, setup);
    }

    private sealed record Line(SourceLine At, Dictionary<string, string> Values)
    {
        public string? this[string option] => Values.GetValueOrDefault(option);

        /// <summary>Identifies the service.</summary>
        public string Key => $"{this["--tcp-service"]} {this["--udp-service"]} {this["--fwmark-service"]} {this["--sctp-service"]}";

        public ForwardingMode Forwarding
        {
            get
            {
                if (this["--masquerading"] is not null)
                    return ForwardingMode.L4;
                return this["--ipip"] is not null ? ForwardingMode.L3 : ForwardingMode.L2;
            }
        }
    }
}
