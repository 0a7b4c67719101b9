using System.Net;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Pools;
using GaleLb.State.Services;

namespace GaleLb.Import;

/// <summary>A line of an imported file. The number 0 stands for the whole file.</summary>
public readonly record struct SourceLine(string File, int Number)
{
    public override string ToString() => Number == 0 ? File : $"{File}:{Number}";
}

/// <summary>A server to which a service forwards.</summary>
/// <param name="Host">An IP address or a host name.</param>
/// <param name="Port">The port on the server; 0 for the port of the service.</param>
/// <param name="Weight">Relative to other servers; 0 for a server that gets no new connections.</param>
internal sealed record ImportedServer(SourceLine At, string Host, ushort Port, int Weight = 1, string? Name = null)
{
    /// <summary>Null if the server is not checked.</summary>
    public ServiceCheck? Check { get; init; }

    /// <summary>The time over which the server reaches its weight; zero for none.</summary>
    public TimeSpan SlowStart { get; init; }

    /// <summary>How many connections the server takes; 0 for no limit.</summary>
    public int MaxConnections { get; init; }

    /// <summary>Whether the balancer asks DNS itself, and not the C library with /etc/hosts and search domains.</summary>
    public bool AsksDns { get; init; }

    /// <summary>The servers that know the addresses of the host, if it is a name; empty for those of the machine.</summary>
    public IReadOnlyList<IPEndPoint> NameServers { get; init; } = [];

    public SourceFamily Family { get; init; } = SourceFamily.IPv4;

    /// <summary>How long an address of the host is still used after it has left the answers.</summary>
    public TimeSpan Hold { get; init; }

    /// <summary>The server gets connections only while no other can.</summary>
    public bool IsBackup { get; init; }
}

/// <summary>A service with its servers in order. <see cref="ServiceConversion"/> adds to the definition what follows from these.</summary>
internal sealed record ImportedService(SourceLine At, ServiceDefinition Definition, IReadOnlyList<ImportedServer> Servers)
{
    /// <summary>The versions on which a proxy listens; none for a service of IPVS, which has no socket.</summary>
    public IpVersions Listening { get; init; }

    /// <summary>Whether a note that must be resolved says why servers are missing.</summary>
    public bool HasLostServers { get; init; }

    /// <summary>Whether the file has a check of the writer's role that the operator must convert.</summary>
    public bool HasLostWriterCheck { get; init; }

    /// <summary>Whether a scheduler has nothing to choose from. A host name can stand for several addresses.</summary>
    public bool HasOneAddress => Servers is [var only] && IPAddress.TryParse(only.Host, out _);

    /// <summary>Returns a TCP service that has neither address nor port yet.</summary>
    public static ServiceDefinition Named(string name) => new(name, [], 0, Protocol.Tcp, ForwardingMode.L4, HashPolicy.FiveTuple, 0);

    /// <param name="masks">For IPv4 and then IPv6, each as a netmask or a length; null for whole addresses.</param>
    public ImportedService Persist(TimeSpan time, string?[] masks, SourceLine at, ImportedSetup setup)
    {
        if (time.TotalMilliseconds > Persistence.TimeMsMax)
            setup.Note(at, "GaleLB forgets a client after at most 7 days without a connection");
        if (Servers.Any(server => server.IsBackup))
            setup.Note(at, "clients of a backup server leave it when another server returns");
        long timeMs = (long)Math.Clamp(time.TotalMilliseconds, Persistence.TimeMsMin, Persistence.TimeMsMax);
        Persistence persistence = new(timeMs, Length(0, 32), Math.Max((byte)1, Length(1, 128))) { DuringDrain = true };
        return this with { Definition = Definition with { Persistence = persistence } };

        byte Length(int n, byte bits) =>
            (byte)(ImportText.Parse("mask", masks.ElementAtOrDefault(n), m => Read(m, bits), at, setup) ?? bits);

        static int? Read(string mask, int bits)
        {
            int? length = ImportText.Number(mask) ?? (IPAddress.TryParse(mask, out IPAddress? ones) ? CountOnes(ones) : null);
            return length <= bits ? length : null;
        }

        static int CountOnes(IPAddress mask) => mask.GetAddressBytes().Sum(part => byte.PopCount(part));
    }

    /// <summary>Returns the service at these addresses and ports.</summary>
    public ImportedService On(SourceLine at, IEnumerable<IPAddress> addresses, ushort first, ushort last) => this with
    {
        At = at,
        Definition = Definition with { Addresses = [.. addresses.Distinct()], Port = first, LastPort = last, TargetPort = first },
    };

    /// <summary>Returns the service in which each server stands in for those before it. Open connections stay where they are.</summary>
    public ImportedService InOrder() => this with
    {
        Definition = Definition with { BackupUse = BackupUse.First },
        Servers = [.. Servers.OrderBy(s => (s.Weight == 0, s.IsBackup)).Select((server, i) => server with { IsBackup = i > 0 })],
    };

    /// <summary>Returns the service with the servers that remain. The caller reports the others.</summary>
    public ImportedService Keeping(IReadOnlyList<ImportedServer> servers) =>
        this with { Servers = servers, HasLostServers = HasLostServers || servers.Count < Servers.Count };

    /// <summary>The port that tells the nodes of one machine apart. Only L4 with a single port has several.</summary>
    public ushort PortOf(ImportedServer server) =>
        Definition is { Forwarding: ForwardingMode.L4, IsRange: false } && server.Port > 0 ? server.Port : Definition.Port;
}

/// <summary>An address that VRRP moves between the load balancers.</summary>
/// <param name="Interface">Its name and the line that has it; null if there is none.</param>
internal sealed record MovingAddress(IPAddress Address, SourceLine At, (string Name, SourceLine At)? Interface, Statement Instance)
{
    /// <summary>The subnet that the file gives to the address; null if it names none.</summary>
    public IPNetwork? Subnet { get; init; }

    /// <summary>The rest of its line, without the interface.</summary>
    public string Options { get; init; } = "";
}

/// <summary>A pool of addresses. Those with a lower rank are used first.</summary>
internal sealed record ImportedPool(SourceLine At, AddressPool Definition, long Rank);

/// <summary>What the files of other load balancers contain, as far as GaleLB can express it.</summary>
internal sealed class ImportedSetup
{
    /// <summary>Servers of all services together, of which many can be the same node.</summary>
    private const int ServersMax = 100_000;

    /// <summary>The longest range that becomes a service for each port, so that its servers can have another port.</summary>
    private const int SplitPortsMax = 8;

    private readonly HashSet<ImportNote> _notes = [];
    private int _servers;

    public List<ImportedService> Services { get; } = [];

    public List<ImportedPool> Pools { get; } = [];

    /// <summary>In the order of weights, files and lines. Each consequence occurs once.</summary>
    public IEnumerable<ImportNote> Notes =>
        SortedNotes.GroupBy(note => (note.Consequence, note.Weight)).Select(Join);

    private IEnumerable<ImportNote> SortedNotes =>
        _notes.OrderBy(note => note.Weight).ThenBy(note => note.At.File, StringComparer.Ordinal).ThenBy(note => note.At.Number);

    private static ImportNote Join(IEnumerable<ImportNote> same) => same.First().Joined([.. same.Skip(1)]);

    /// <summary>The interfaces of the service addresses; empty if no file names one.</summary>
    public List<string> PublicInterfaces { get; } = [];

    /// <summary>The interface on which the load balancers talk to each other; null if no file names one.</summary>
    public (string Name, SourceLine At)? PrivateInterface { get; set; }

    /// <summary>The addresses of the load balancers; empty if no file lists them.</summary>
    public List<IPAddress> Replicas { get; } = [];

    /// <summary>The address of the machine that the files are from; null if none shows it.</summary>
    public IPAddress? OwnAddress { get; set; }

    /// <summary>Further addresses that the files show to be those of machines.</summary>
    public HashSet<string> Machines { get; } = new(StringComparer.Ordinal);

    /// <summary>The first VRRP instance, or a section with two peers; null if there is neither.</summary>
    public SourceLine? Pair { get; set; }

    /// <summary>The statements of all files of keepalived.</summary>
    public Statement Keepalived { get; } = new(default, []);

    public List<MovingAddress> MovingAddresses { get; } = [];

    /// <exception cref="ImportException">No cluster can have so many services or servers.</exception>
    public void Add(ImportedService service)
    {
        (ushort first, ushort last) = (service.Definition.Port, service.Definition.LastPort);
        if (last - first is > 0 and < SplitPortsMax && service.Servers.Any(server => server.Port > 0))
        {
            for (int port = first; port <= last; port++)
                Add(service.On(service.At, service.Definition.Addresses, (ushort)port, (ushort)port));
            return;
        }

        if (Services.Count == ForwardingTable.ServicesMax)
            throw new ImportException($"{service.At}: is one service too many; a cluster has at most {ForwardingTable.ServicesMax}");
        if ((_servers += service.Servers.Count) > ServersMax)
            throw new ImportException($"{service.At}: the services up to here have more than {ServersMax} servers together");
        Services.Add(service);
    }

    public void Note(SourceLine at, string text) => _notes.Add(new ImportNote(at, text, NoteWeight.Difference));

    public void ToDo(SourceLine at, string text) => _notes.Add(new ImportNote(at, text, NoteWeight.ToDo));

    /// <summary>Adds a note with which the result is not usable as it is.</summary>
    public void Block(SourceLine at, string text) => _notes.Add(new ImportNote(at, text, NoteWeight.Blocking));

    /// <summary>Adds such a note about the result as a whole, which follows those about single words.</summary>
    public void BlockOutcome(SourceLine at, string text) => _notes.Add(new ImportNote(at, text, NoteWeight.Outcome));
}
