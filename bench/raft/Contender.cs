using System.Diagnostics;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Text.Json;

namespace GaleLb.Bench.Raft;

/// <summary>A system under test: three processes that keep a replicated log on one disk.</summary>
internal abstract class Contender(Site site, TimeSpan election) : IDisposable
{
    /// <summary>The number of keys that are written in turn. It is small, so that the log is measured and not a large table.</summary>
    protected const int Keys = 64;

    /// <summary>The size of each value in bytes.</summary>
    protected const int ValueBytes = 128;

    private static readonly TimeSpan StartLimit = TimeSpan.FromSeconds(60);
    private readonly Daemon?[] _processes = new Daemon?[Site.Replicas + 1];

    /// <summary>Returns all systems to measure, one after the other.</summary>
    public static IEnumerable<Contender> All(Site site, TimeSpan election)
    {
        if (site.Against is not null)
            yield return new Gale(site, election, "against", site.Against, portOffset: 1);
        else if (site.HasEtcd)
            yield return new Etcd(site, election);
        yield return new Gale(site, election, "gale-lb", Path.Combine(Repository.Root, "bin"), portOffset: 0);
    }

    public abstract string Name { get; }

    protected Site Site { get; } = site;

    /// <summary>What clients need for TLS; null without it.</summary>
    protected SslClientAuthenticationOptions? Trust { get; private set; }

    protected TimeSpan Election { get; } = election;

    /// <summary>The heartbeat interval that both manuals recommend: a tenth of the election timeout.</summary>
    protected TimeSpan Heartbeat => Election / 10;

    public abstract IPEndPoint Endpoint(int replica);

    /// <summary>Returns the HTTP request that sets a key, as bytes.</summary>
    public abstract byte[] Write(int key);

    public virtual async Task<Writer> ConnectAsync(int replica, int key)
    {
        HttpConnection connection = new(Endpoint(replica), Trust);
        byte[] request = Write(key);
        await connection.ConnectAsync(CancellationToken.None);
        return new(connection, async () => (await connection.CallAsync(request, CancellationToken.None)).Status == 200);
    }

    /// <summary>Drops overwritten values, if the system does not do that by itself.</summary>
    /// <param name="shrinks">Whether to give the free space of the files back too.</param>
    public virtual Task CompactAsync(int leader, bool shrinks) => Task.CompletedTask;

    /// <summary>
    /// Recreates the directories and starts all processes. Returns after one has become leader and a write was acknowledged.
    /// </summary>
    public async Task FoundAsync()
    {
        if (Directory.Exists(Directory_))
            Directory.Delete(Directory_, recursive: true);
        Directory.CreateDirectory(Directory_);
        Trust = Site.HasKey ? await SecureAsync(Directory_) : null;
        for (int replica = 1; replica <= Site.Replicas; replica++)
        {
            Directory.CreateDirectory(DirectoryOf(replica));
            Prepare(replica);
        }

        for (int replica = 1; replica <= Site.Replicas; replica++)
            Start(replica);
        await SettleAsync();
    }

    public void Start(int replica) => _processes[replica] = Launch(replica);

    public void Kill(int replica)
    {
        _processes[replica]!.Dispose();
        _processes[replica] = null;
    }

    /// <summary>Returns the resident memory in bytes.</summary>
    public long Resident(int replica) => _processes[replica]!.ResidentBytes;

    /// <summary>Returns the user and system time of all three processes so far.</summary>
    public TimeSpan ProcessorTime() => TimeSpan.FromTicks(_processes.Sum(process => process?.ProcessorTime.Ticks ?? 0));

    /// <summary>Waits until all replicas know the same leader and it has acknowledged a write. Returns the leader.</summary>
    public async Task<int> SettleAsync()
    {
        for (long start = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(start) < StartLimit; await Task.Delay(20))
        {
            string?[] leaders = await Task.WhenAll(Enumerable.Range(1, Site.Replicas).Select(LeaderByAsync));
            int leader = leaders[0] is { } first && Array.TrueForAll(leaders, l => l == first) ? await NumberAsync(first) : 0;
            if (leader > 0 && await IsAcknowledgedAsync(leader, StartLimit))
                return leader;
        }

        throw new TimeoutException($"{Name}: no leader within {StartLimit.TotalSeconds} s; its logs are in {Directory_}");
    }

    /// <summary>Sends one write request to one replica. Returns whether it was acknowledged.</summary>
    public async Task<bool> IsAcknowledgedAsync(int replica, TimeSpan limit)
    {
        using CancellationTokenSource timeout = new(limit);
        try
        {
            using HttpConnection connection = new(Endpoint(replica), Trust);
            await connection.ConnectAsync(timeout.Token);
            return (await connection.CallAsync(Write(0), timeout.Token)).Status == 200;
        }
        catch (Exception error) when (error is IOException or SocketException or OperationCanceledException)
        {
            return false;
        }
    }

    /// <summary>Returns the index of the last entry that a replica has applied; -1 if it does not answer.</summary>
    public async Task<long> AppliedAsync(int replica) => await StatusAsync(replica) is { } status ? Applied(status) : -1;

    /// <summary>Writes this number of permanent records, each with its own key.</summary>
    public abstract Task FillAsync(int leader, int records);

    public void Dispose()
    {
        for (int replica = 1; replica <= Site.Replicas; replica++)
        {
            if (_processes[replica] is not null)
                Kill(replica);
        }
    }

    /// <summary>Creates keys for TLS in a directory, and returns what clients need.</summary>
    protected abstract Task<SslClientAuthenticationOptions> SecureAsync(string directory);

    protected abstract void Prepare(int replica);

    protected abstract Daemon Launch(int replica);

    /// <summary>Returns the name of the leader according to one replica; null if it knows none.</summary>
    protected abstract string? Leader(JsonElement status);

    protected abstract long Applied(JsonElement status);

    protected abstract bool IsNamed(JsonElement status, string leader);

    protected abstract byte[] StatusRequest { get; }

    protected string DirectoryOf(int replica) => Path.Combine(Directory_, $"{replica}");

    private string Directory_ => Path.Combine(Site.Data, Name);

    private async Task<string?> LeaderByAsync(int replica) => await StatusAsync(replica) is { } status ? Leader(status) : null;

    private async Task<int> NumberAsync(string leader)
    {
        for (int replica = 1; replica <= Site.Replicas; replica++)
        {
            if (await StatusAsync(replica) is { } status && IsNamed(status, leader))
                return replica;
        }

        return 0;
    }

    protected async Task<JsonElement?> StatusAsync(int replica)
    {
        using CancellationTokenSource timeout = new(TimeSpan.FromSeconds(1));
        try
        {
            using HttpConnection connection = new(Endpoint(replica), Trust);
            await connection.ConnectAsync(timeout.Token);
            (int status, ReadOnlyMemory<byte> body) = await connection.CallAsync(StatusRequest, timeout.Token);
            string text = System.Text.Encoding.UTF8.GetString(body.Span);
            // The response may be chunked. The document is the text between the outermost braces, because both servers send small documents
            // in one chunk.
            return status == 200 ? JsonDocument.Parse(text[text.IndexOf('{')..(text.LastIndexOf('}') + 1)]).RootElement : null;
        }
        catch (Exception error) when (error is IOException or SocketException or OperationCanceledException)
        {
            return null;
        }
    }
}
