using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.Import.Haproxy;

/// <summary>Reads the servers of backends, each backend once.</summary>
internal sealed class HaproxyServers(List<HaproxySection> sections, ImportedSetup setup)
{
    private const int TracksMax = 8, OptionsMax = 200;

    private readonly ILookup<string, HaproxySection> _named = sections.ToLookup(section => section.Name, StringComparer.Ordinal);
    private readonly Dictionary<HaproxySection, Backend> _read = [];
    private readonly Dictionary<HaproxySection, HaproxyServer[]> _checked = [];

    private readonly bool _verifies = !sections.Where(section => section.Kind == "global").SelectMany(section => section.Lines)
        .Any(line => line.Words is ["ssl-server-verify", "none"]);

    /// <summary>Parses the time at the end of a line; null if it is wrong and reported.</summary>
    public static TimeSpan? Time(HaproxyLine line, ImportedSetup setup)
    {
        TimeSpan? time = ImportText.Time(line.Words[^1], "ms");
        if (time is null)
            setup.Note(line.At, $"{string.Join(' ', line.Words)}: this time was not understood, so it does not apply");
        return time;
    }

    public HaproxySection? FindBackend(string name) => _named[name].FirstOrDefault(section => section.Kind is "backend" or "listen");

    /// <summary>Returns the <c>stick-table</c> of a proxy, or a <c>table</c> of peers; null if there is none.</summary>
    public HaproxyLine? FindTable(string name) => name.Split('/', 2) is [string peers, string table]
        ? _named[peers].Select(section => section.Last("table", table)).FirstOrDefault(line => line is not null)
        : _named[name].Select(section => section.Last("stick-table")).FirstOrDefault(line => line is not null);

    /// <summary>Returns the servers with their checks.</summary>
    public IReadOnlyList<HaproxyServer> Of(HaproxySection back)
    {
        if (_checked.TryGetValue(back, out HaproxyServer[]? known))
            return known;
        HaproxyServer[] servers = Read(back).Servers;
        foreach ((string option, SourceLine at) in servers.SelectMany(server => server.Given).Select(o => (o.Key, o.Value.At)).Distinct())
        {
            if (!HaproxyServer.Converted.Contains(option))
                HaproxyVocabulary.Server.Account(option, at, setup);
        }

        return _checked[back] = [.. servers.Select(server => server with { Imported = Checked(server, back) })];
    }

    private ImportedServer Checked(HaproxyServer server, HaproxySection back)
    {
        (ServiceCheck? check, bool isDisabled) = StateOf(server, back, depth: 0);
        return server.Imported with { Check = check, Weight = isDisabled ? 0 : server.Imported.Weight };
    }

    /// <summary>A server that tracks another one has its check, and is disabled with it.</summary>
    private (ServiceCheck? Check, bool IsDisabled) StateOf(HaproxyServer server, HaproxySection back, int depth)
    {
        if (server.Value("track") is not { } track)
            return (server.Has("check") ? Read(back).Checks.Value.Of(server, _verifies) : null, server.Has("disabled"));
        HaproxySection? other = track.Split('/', 2) is [string name, _] ? FindBackend(name) : back;
        HaproxyServer? tracked = other is null ? null : Read(other).Named[track.Split('/', 2)[^1]].FirstOrDefault();
        if (tracked is null || depth == TracksMax || tracked.Imported.Host != server.Imported.Host)
        {
            setup.Block(server.Imported.At, $"track {track}: expected a checked server at the same address; this server gets connections "
                + "whatever the state of that one");
            return (null, server.Has("disabled"));
        }

        if (tracked.Has("agent-check"))
            HaproxyVocabulary.Server.Account("agent-check", tracked.Given["agent-check"].At, setup);
        (ServiceCheck? check, bool isDisabled) = StateOf(tracked, other!, depth + 1);
        return (check is { Port: 0 } ? check with { Port = tracked.Imported.Port } : check, isDisabled || server.Has("disabled"));
    }

    private Backend Read(HaproxySection back)
    {
        if (_read.TryGetValue(back, out Backend? known))
            return known;
        ImmutableDictionary<string, (string Value, SourceLine At)> defaults = ImmutableDictionary<string, (string, SourceLine)>.Empty;
        List<HaproxyServer> servers = [];
        foreach ((SourceLine at, string[] words) in back.All)
        {
            if (words[0] == "default-server")
                defaults = HaproxyServer.Add(defaults, words[1..], at);
            else if (words is ["server", var name, var address, .. var options])
                servers.Add(Server(at, name, address, HaproxyServer.Add(defaults, options, at)));
            else if (words is ["server-template", var prefix, _, var host, .. var shared])
                servers.Add(Server(at, prefix, host, HaproxyServer.Add(defaults, shared, at)));
            else if (words[0] is "server" or "server-template")
                setup.Block(at, $"{words[0]}: expected a name and an address; it was left out");
            if (defaults.Count > OptionsMax)
                throw new ImportException($"{at}: expected at most {OptionsMax} different options in default-server");
        }

        return _read[back] = new(
            [.. servers], servers.ToLookup(server => server.Imported.Name!, StringComparer.Ordinal), new(() => new(back, setup)));
    }

    private HaproxyServer Server(SourceLine at, string name, string address, ImmutableDictionary<string, (string, SourceLine)> given)
    {
        (string host, string portText) = ImportText.SplitPort(WithoutFamily(address));
        ushort port = ImportText.ServerPort(portText, at, setup);
        HaproxyServer server = new(new ImportedServer(at, ImportText.Host(host), port, Name: name), given);
        return server with
        {
            Imported = server.Imported with
            {
                Weight = server.Parse("weight", ImportText.Number, setup) ?? 1,
                SlowStart = server.Parse("slowstart", text => ImportText.Time(text, "ms"), setup) ?? TimeSpan.Zero,
                MaxConnections = server.Parse("maxconn", ImportText.Number, setup) ?? 0,
                AsksDns = server.Has("resolvers") || host.StartsWith('_'),
                NameServers = server.Value("resolvers") is { } resolvers ? NameServers(resolvers) : [],
                Hold = server.Value("resolvers") is { } asked ? Hold(asked) : TimeSpan.Zero,
                Family = server.Value("resolve-prefer") == "ipv6" || address.StartsWith("ipv6@", StringComparison.Ordinal)
                    ? SourceFamily.IPv6 : SourceFamily.IPv4,
                IsBackup = server.Has("backup"),
            },
        };
    }

    private TimeSpan Hold(string name) => _named[name].Where(section => section.Kind == "resolvers").SelectMany(section => section.Lines)
        .LastOrDefault(line => line.Words is ["hold", "obsolete", _]) is { } hold ? Time(hold, setup) ?? TimeSpan.Zero : TimeSpan.Zero;

    /// <summary>Returns the servers of a <c>resolvers</c> section. Its timeouts only say how patiently they are asked.</summary>
    private IPEndPoint[] NameServers(string name)
    {
        List<IPEndPoint> servers = [];
        IEnumerable<HaproxyLine> resolverLines =
            _named[name].Where(section => section.Kind == "resolvers").SelectMany(section => section.Lines);
        foreach (HaproxyLine line in resolverLines.Where(line => line.Words is ["nameserver", _, _, ..]).Take(NodeSource.NameServersMax))
        {
            (string host, string port) = ImportText.SplitPort(WithoutFamily(line.Words[2]));
            if (ImportText.TryAddress(
                host, out IPAddress? address) && ImportText.TryPort(port.Length == 0 ? "53" : port, out ushort number))
            {
                servers.Add(new IPEndPoint(address, number));
            }
            else
            {
                setup.Block(line.At, $"{line.Words[2]} {ImportText.NoAddress}");
            }
        }

        return [.. servers.Distinct()];
    }

    private static string WithoutFamily(string address) => address[(address.IndexOf('@', StringComparison.Ordinal) + 1)..];

    private sealed record Backend(HaproxyServer[] Servers, ILookup<string, HaproxyServer> Named, Lazy<HaproxyChecks> Checks);
}
