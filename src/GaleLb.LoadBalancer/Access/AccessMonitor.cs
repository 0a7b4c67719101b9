using System.Text;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.Rpc.Security;
using GaleLb.Rpc.V1;
using GaleLb.State.Access;
using GaleLb.Storage;

namespace GaleLb.LoadBalancer.Access;

/// <summary>Applies revocations and the end of a change of security to the ports of a replica with TLS.</summary>
/// <remarks>The ports open before the log is applied. So a file in the data directory repeats that a change is finished.</remarks>
internal sealed class AccessMonitor : PeriodicWork
{
    /// <summary>Nodes that have lost all replicas call again within this time.</summary>
    private static readonly TimeSpan CallersReturn = TimeSpan.FromSeconds(10);

    private readonly TlsIdentity _tls;
    private readonly string _path;
    private readonly IStateSource _store;
    private readonly CatchUp _catchUp;
    private readonly LoggedTokens _tokens;
    private volatile AccessReport _reviewed;
    private string _stored;
    private long? _servesSince;

    public AccessMonitor(
        TlsIdentity tls, string directory, IStateSource store, CatchUp catchUp, LoggedTokens tokens, TimeProvider time, ILogger log)
        : base(TimeSpan.FromMilliseconds(500), time, log)
    {
        (_tls, _path, _store, _catchUp, _tokens) = (tls, Path.Combine(directory, "secured"), store, catchUp, tokens);
        (Callers, Configured) = (new OpenCallers(tls, time), tls.Name);
        _reviewed = new AccessReport { Credentials = tls.Name };
        Allow(_stored = File.Exists(_path) ? File.ReadAllText(_path) : "");
    }

    public OpenCallers Callers { get; }

    /// <summary>The last result of <see cref="ConfiguredCredentials.Read"/>.</summary>
    public string Configured { get; set; }

    public AccessReport Report => new(_reviewed)
    {
        UnappliedCredentials = Configured == _tls.Name ? "" : Configured,
        FormerKey = _tls.Change?.Former?.Name ?? "",
    };

    public IEnumerable<Finding> Read()
    {
        TokenRecord[] foreign =
            [.. _store.State.Access.Tokens.Values.Where(one => one.Key != _tls.Name && one.Key != _tls.Change?.Former?.Name)];
        if (foreign.Length > 0 && _catchUp.IsDone)
        {
            string names = Finding.Some(foreign.Select(token => $"{token.Name} of the key {token.Key}"));
            yield return new(FindingCode.TokenOfOtherKey, $"this replica uses {_tls.Name}, and refuses these tokens: {names}");
        }

        if (_tls.Change is not { } change || change is { WantsPlain: false, WantedFormer: null })
            yield break;
        if (!change.Fallbacks.Any())
        {
            string stale = _catchUp.IsDone ? "" : $". If it was reopened without this replica, delete {_path} and restart";
            yield return new(FindingCode.SecurityLeftover, $"this replica was started for a change that is finished{stale}");
            yield break;
        }

        string kind = change.AcceptsPlain ? "without TLS" : "with the former key";
        string who = _reviewed.FormerCallers is { Length: > 0 } callers ? $"they come from {callers}" : "it gets none";
        yield return new(FindingCode.SecurityChanging, $"this replica still takes calls {kind}; {who}");
    }

    protected override ValueTask RoundAsync(CancellationToken stop)
    {
        bool isCurrent = _catchUp.IsDone;
        string securedBy = isCurrent ? _store.State.Access.SecuredBy : _stored;
        Allow(securedBy);
        _servesSince ??= isCurrent ? Time.GetTimestamp() : null;
        AccessReport report = Callers.Review(_tokens);
        report.IsComplete = _servesSince is { } since && Time.GetElapsedTime(since) >= CallersReturn;
        _reviewed = report;
        if (securedBy != _stored)
            DurableFile.Replace(_path, Encoding.UTF8.GetBytes(securedBy));
        _stored = securedBy;
        return ValueTask.CompletedTask;
    }

    private void Allow(string securedBy) => _tls.Change?.Allow(plain: securedBy.Length == 0, formerKey: securedBy != _tls.Name);
}
