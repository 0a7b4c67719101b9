using GaleLb.LoadBalancer.Peers;
using GaleLb.Rpc.V1;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Nodes.Discovery;

/// <summary>
/// Asks all replicas for the addresses of a host name or for their copies of a file, and answers for this one. It keeps the leader's last
/// queries.
/// </summary>
internal sealed class HostResolver(PeerSurvey survey, INameLookup names, bool isWitness, TimeProvider time)
{
    /// <summary>How long an answer waits for the resolver.</summary>
    public static readonly TimeSpan LookupWait = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(5);

    /// <summary>How long a result counts while the next lookup runs. With a dead first name server, each lookup takes 5 s.</summary>
    private static readonly TimeSpan ResultLifetime = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan ForgetAfter = TimeSpan.FromHours(1);

    private readonly Lock _gate = new();
    private readonly Dictionary<(string Group, string Source, string Host, SourceFamily Family), Entry> _entries = [];

    public Task<ReplicaAnswer<HostAddresses>[]> AskAllAsync(HostQuery query, CancellationToken stop) =>
        survey.AskAsync(() => AnswerAsync(query, stop), (peer, options) => peer.ResolveHostAsync(query, options), CallTimeout, stop);

    /// <summary>Returns what a leader has last asked for a source; null if none has.</summary>
    public HostQuery? FindLastQuery(string group, NodeSource source)
    {
        lock (_gate)
            return source.IsDns ? null : _entries.GetValueOrDefault((group, source.Name, source.Location, source.Family))?.Query;
    }

    public async Task<HostAddresses> AnswerAsync(HostQuery query, CancellationToken cancellation)
    {
        Entry entry = Begin(query);
        try
        {
            return (await entry.Lookup.WaitAsync(LookupWait, time, cancellation)).Answer;
        }
        catch (TimeoutException)
        {
            string asked = query.IsFile ? "file system" : "resolver";
            return entry.Previous is { } previous && time.GetElapsedTime(previous.At) < ResultLifetime
                ? previous.Answer
                : new HostAddresses { Failure = $"the {asked} does not answer" };
        }
    }

    /// <summary>Stores the query, and begins a lookup unless the last one still runs.</summary>
    private Entry Begin(HostQuery query)
    {
        lock (_gate)
        {
            foreach (Entry unused in _entries.Values.Where(entry => time.GetElapsedTime(entry.AskedAt) >= ForgetAfter))
                _entries.Remove(KeyOf(unused.Query));
            Entry? last = _entries.GetValueOrDefault(KeyOf(query));
            Result? finished = last is { Lookup.IsCompletedSuccessfully: true } ? last.Lookup.Result : last?.Previous;
            Task<Result> lookup = last is { Lookup.IsCompleted: false } ? last.Lookup : LookUpAsync(query);
            return _entries[KeyOf(query)] = new Entry(query, time.GetTimestamp(), lookup, finished);
        }
    }

    /// <summary>Uses a thread of its own, because nothing can interrupt a lookup. A witness need not know the names.</summary>
    private Task<Result> LookUpAsync(HostQuery query) => isWitness
        ? Task.FromResult(new Result(new HostAddresses(), time.GetTimestamp()))
        : Task.Factory.StartNew(
            () => new Result(LookUp(query), time.GetTimestamp()), CancellationToken.None,
            TaskCreationOptions.LongRunning | TaskCreationOptions.RunContinuationsAsynchronously, TaskScheduler.Default);

    private HostAddresses LookUp(HostQuery query) =>
        query.IsFile ? FileReader.ReadDigest(query.Host) : names.Resolve(query.Host, (SourceFamily)query.Family);

    private static (string, string, string, SourceFamily) KeyOf(HostQuery query) =>
        (query.Group, query.Source, query.Host, (SourceFamily)query.Family);

    private sealed record Result(HostAddresses Answer, long At);

    private sealed record Entry(HostQuery Query, long AskedAt, Task<Result> Lookup, Result? Previous);
}
