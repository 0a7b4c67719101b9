using System.Net;

namespace GaleLb.Import.Haproxy;

/// <summary>An address with the ports on which a proxy listens.</summary>
/// <param name="Address">Null for all addresses of the machine.</param>
internal sealed record HaproxyBind(SourceLine At, IPAddress? Address, ushort First, ushort Last, bool HasTls, bool HasProxyHeader)
{
    public IpVersions Versions { get; init; }

    public static IEnumerable<HaproxyBind> Read(HaproxySection front, ImportedSetup setup)
    {
        List<HaproxyLine> lines = front.Lines.FindAll(line => line.Words is ["bind", _, ..]);
        // Old files have the address on the line of the section.
        if (front.Header is [_, _, not "from" and string address, ..])
            lines.Insert(0, new(front.At, ["bind", address]));
        if (lines.Count == 0)
            setup.Note(front.At, $"{front.Kind} {front.Name} has no bind, so it was left out");
        foreach ((SourceLine at, string[] words) in lines)
        {
            string[] options = [.. HaproxyServer.Options(words[2..]).Select(option => option.Name)];
            foreach (string option in options.Where(option => option is not ("ssl" or "accept-proxy")))
                HaproxyVocabulary.Bind.Account(option, at, setup);
            foreach (string bind in words[1].Split(',', StringSplitOptions.RemoveEmptyEntries))
            {
                (string host, string ports) = ImportText.SplitPort(bind.Split('@') is ["ipv4" or "ipv6" or ['t', 'c', 'p', ..], var plain]
                    ? plain : bind);
                if (!ImportText.TryPorts(ports, out ushort first, out ushort last))
                {
                    setup.Block(at, $"bind {bind}: expected an address and a port, such as 203.0.113.10:443; it was left out");
                }
                else if (ImportText.TryListening(host, at, setup, out IPAddress? ip))
                {
                    bool isV6 = host.Contains(':', StringComparison.Ordinal) || bind.Contains("6@", StringComparison.Ordinal);
                    yield return new HaproxyBind(at, ip, first, last, options.Contains("ssl"), options.Contains("accept-proxy"))
                    {
                        Versions = ImportedVersions.OfSocket(ip, isV6, options.Contains("v6only")),
                    };
                }
            }
        }
    }
}
