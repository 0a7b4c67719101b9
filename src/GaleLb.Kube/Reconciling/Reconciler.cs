using System.Net;
using GaleLb.Api;
using GaleLb.Configuration.Options;
using GaleLb.Kube.Model;
using GaleLb.Kube.Planning;
using GaleLb.Platform;
using GaleLb.State;

namespace GaleLb.Kube.Reconciling;

/// <summary>
/// Makes GaleLB and the statuses of Services follow a cluster. Each round writes claims, the group and statuses, in this order. Nothing is
/// written while the mirror is incomplete.
/// </summary>
internal sealed class Reconciler
{
    /// <summary>GaleLB is asked for changes this often.</summary>
    private static readonly TimeSpan IdleInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan WaitingInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>Changes within this time after a round go into one log entry.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan RefreshLimit = TimeSpan.FromMinutes(2);

    /// <summary>A replica that starts, or whose link fails for less than this, says nothing about the Services.</summary>
    private static readonly TimeSpan LeaderWait = TimeSpan.FromSeconds(20);

    private readonly KubeOptions _options;
    private readonly IClusterMirror _mirror;
    private readonly BalancerClient _client;
    private readonly GroupWriter _group;
    private readonly StatusWriter _statuses;
    private readonly ReadyDelay _delay;
    private readonly Outages _outages;
    private readonly Standby _standby;
    private readonly Binding _binding;
    private readonly RefusalNotice _notice;
    private readonly LineLog _log;
    private readonly TimeProvider _time;

    /// <summary>The Services that were seen in the group, until they are released.</summary>
    private readonly HashSet<ObjectKey> _members = [];
    private BalancerView? _view;
    private Role? _role;
    private string? _failure;

    /// <summary>The view before the last new list. Null after a write has failed because somebody else has written.</summary>
    private BalancerView? _listedAfter;
    private long _listedAt;
    private long? _hadLeaderAt;

    /// <param name="probe">As <see cref="NodePortProbe.AnswersAsync"/>.</param>
    public Reconciler(
        KubeOptions options, IClusterMirror mirror, IServiceWriter writer, HttpClient balancer, LineLog log, TimeProvider time,
        Func<IReadOnlyList<IPEndPoint>, CancellationToken, Task<bool>> probe)
    {
        (_options, _mirror, _log, _time) = (options, mirror, log, time);
        _client = new BalancerClient(balancer, options.Group, time) { Controller = Binding.IdentityOf(null, options) };
        _group = new GroupWriter(options, _client, log, time);
        _statuses = new StatusWriter(writer, log, time);
        _delay = new ReadyDelay(probe, time);
        _outages = new Outages(new GroupNames(options.Group), time);
        _standby = new Standby(time);
        _binding = new Binding(options, _client, log, time);
        _notice = new RefusalNotice(options, writer, log, time);
    }

    private enum Role
    {
        Standby,
        BesideLeader,
        Substitute,
        WithoutSegment,
        BesideOlderCluster,
    }

    private bool IsWriter => _role is Role.BesideLeader or Role.Substitute;

    /// <summary>Returns a reporter with the identity of this instance, which also reports that the group is that of another one.</summary>
    /// <param name="problem">Returns why the cluster cannot be followed; null if it can.</param>
    public Reporter CreateReporter(Func<string?> problem) => new(_client, () => problem() ?? _binding.Refusal, ReportNodes, _log, _time);

    /// <summary>Returns when it is cancelled.</summary>
    public async Task RunAsync(CancellationToken cancellation)
    {
        try
        {
            while (true)
            {
                ClusterSnapshot? seen = _mirror.Current;
                TimeSpan wait = await RoundAsync(cancellation);
                await Task.Delay(Pause, _time, cancellation);
                using TimeLimit limit = new(wait > Pause ? wait - Pause : TimeSpan.Zero, _time, cancellation);
                await _mirror.WaitForChangeAsync(seen, limit.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
        catch (OperationCanceledException) when (cancellation.IsCancellationRequested)
        {
            // The program ends.
        }
    }

    /// <returns>The time until the next round, unless the cluster changes before.</returns>
    internal async Task<TimeSpan> RoundAsync(CancellationToken cancellation)
    {
        try
        {
            TimeSpan wait = await ReconcileAsync(cancellation);
            if (_failure is not null && _mirror.Current is not null)
            {
                _log.Write("GaleLB answers again");
                _failure = null;
            }

            return wait;
        }
        catch (HttpRequestException e) when (e.StatusCode == HttpStatusCode.PreconditionFailed)
        {
            (_view, _listedAfter) = (null, null);
            return WaitingInterval;
        }
        catch (HttpRequestException e)
        {
            if (_failure != e.Message)
                _log.Warn(e.Message);
            (_failure, _view) = (e.Message, null);
            _binding.Interrupt();
            // A refusal lasts, such as one of the token. If the replica is only away, another instance has the task.
            if (e.StatusCode < HttpStatusCode.InternalServerError && _mirror.Current is { } cluster)
            {
                // With a wrong token, an instance cannot even see whether it still has the task.
                _role = e.StatusCode == HttpStatusCode.Unauthorized ? null : _role;
                await (IsWriter ? ExplainAsync(cluster, e.Message, cancellation) : _notice.TellAsync(cluster, e.Message, cancellation));
            }

            return IdleInterval;
        }
    }

    private Dictionary<string, string>? ReportNodes() =>
        _mirror.Current is { } cluster ? Workers.Report(cluster.Nodes.Values, new GroupNames(_options.Group)) : null;

    private async Task<TimeSpan> ReconcileAsync(CancellationToken cancellation)
    {
        if (_mirror.Current is not { } first)
        {
            _binding.Interrupt();
            return IdleInterval;
        }

        _client.Controller = Binding.IdentityOf(first, _options);
        StatusDocument status = await _client.ReadStatusAsync(cancellation);
        IPNetwork[] segment = BalancerClient.SegmentOf(status);
        // Without it, this instance would take all nodes for distant ones, and change all Services to L4.
        if (segment.Length == 0)
        {
            Become(Role.WithoutSegment);
            return IdleInterval;
        }

        await _outages.ReadAsync(status, _client, cancellation);
        if (!status.Raft.LeaderContact)
            return await WarnWithoutLeaderAsync(first, cancellation) ? TimeSpan.Zero : IdleInterval;
        _statuses.Told.Clear();
        _hadLeaderAt = _time.GetTimestamp();
        // An earlier state version rejects keys of the planned services, and a rejected service is removed.
        if (status.Replica.StateVersion is not >= ClusterState.StateVersionFloor)
        {
            Become(Role.BesideOlderCluster);
            _binding.Interrupt();
            return IdleInterval;
        }

        BalancerView view = await ObserveAsync(status.Raft.AppliedIndex, cancellation);
        if (!await _binding.AllowsAsync(first, view, cancellation))
        {
            _role = null;
            if (_binding.Refusal is not { } refusal)
                return TimeSpan.Zero;
            await _notice.TellAsync(first, refusal, cancellation);
            return IdleInterval;
        }

        if (!await TakeTurnAsync(status.Raft.Role == "leader", view, segment, cancellation) || _mirror.Current is not { } cluster)
            return IdleInterval;
        // A new list can be that of another cluster.
        if (Binding.IdentityOf(cluster, _options) != _client.Controller)
            return TimeSpan.Zero;

        GroupPlan plan = await _group.WriteAsync(cluster, view, segment, _delay.Unsettled, cancellation);
        // What the view says of nodes is not about the services that were just written.
        if (_group.GroupIndex != view.GroupIndex)
            view = await ObserveAsync(_group.GroupIndex ?? 0, cancellation);
        IReadOnlyList<Publication> publications = _outages.Explain(_delay.Of(plan.Services, view, cancellation));
        if (publications.Any(publication => publication.IsPromise))
            await _group.WaitForKernelsAsync(cancellation);
        if (await _statuses.WriteAsync([.. publications, .. FindUnreadable(cluster)], FindReleased(cluster), cancellation))
            return TimeSpan.Zero;
        return _delay.IsWaiting ? WaitingInterval : IdleInterval;
    }

    /// <summary>Only this replica may be cut off. So each Service is told once, and an instance with a leader has the last word.</summary>
    /// <returns>Whether more is to be written.</returns>
    private Task<bool> WarnWithoutLeaderAsync(ClusterSnapshot cluster, CancellationToken cancellation)
    {
        Become(Role.Standby);
        _binding.Interrupt();
        if (_binding.Refusal is not null || _time.GetElapsedTime(_hadLeaderAt ??= _time.GetTimestamp()) < LeaderWait)
            return Task.FromResult(false);
        List<Publication> ready = [];
        foreach (Service service in cluster.Services.Values.Where(service => DesiredService.IsWanted(service, _options)))
        {
            if (ServiceStatusPatch.FindCondition(service) is { Status: "True" } condition)
                ready.Add(new(service, service.Status.LoadBalancer.Ingress, new(Reason.Served, condition.Message)));
        }

        Publication[] failing = Array.FindAll(_outages.Explain(ready), publication => !publication.Verdict.IsReady);
        return _statuses.WriteAsync([.. failing.Where(one => !_statuses.Told.ContainsKey(one.Service.Metadata.Uid))], [], cancellation);
    }

    private async Task<BalancerView> ObserveAsync(ulong index, CancellationToken cancellation)
    {
        if (_view?.Index == index)
            return _view;
        _view = await _client.ReadAsync(index, cancellation);
        _members.UnionWith(_view.Services.Keys.Select(new GroupNames(_options.Group).ServiceOf).OfType<ObjectKey>());
        return _view;
    }

    /// <returns>Whether this instance writes.</returns>
    private async Task<bool> TakeTurnAsync(bool isBesideLeader, BalancerView view, IPNetwork[] segment, CancellationToken cancellation)
    {
        if (isBesideLeader)
            return await CatchUpAsync(view, cancellation) && Become(Role.BesideLeader);
        if (_role == Role.Substitute && _listedAfter is not null && _group.GroupIndex == view.GroupIndex)
            return true;
        if (_role == Role.Substitute)
            _standby.Yield();
        Become(Role.Standby);
        if (_mirror.Current is not { } cluster || !_standby.IsDue(cluster, view))
            return false;
        // The work may be only that of a mirror that is behind.
        if (await HasWorkAsync(view, segment, cancellation) && await RefreshAsync(view, cancellation)
            && await HasWorkAsync(view, segment, cancellation))
        {
            return Become(Role.Substitute);
        }

        _standby.FoundNoWork(cluster, view);
        return false;
    }

    private bool Become(Role role)
    {
        if (_role != role)
        {
            _log.Write(role switch
            {
                Role.BesideLeader => $"this instance writes the group {_options.Group}, because its replica leads",
                Role.Substitute => $"this instance writes the group {_options.Group}, because no other one does",
                Role.WithoutSegment => "this instance writes nothing: its replica forwards on no private interface",
                Role.BesideOlderCluster =>
                    $"this instance writes nothing until the cluster has state version {ClusterState.StateVersionFloor}; finish the "
                    + "upgrade of gale-lb",
                _ => "this instance stands by",
            });
        }

        _role = role;
        return IsWriter;
    }

    /// <summary>Lists the cluster again, unless only this instance has written since the last list.</summary>
    private async Task<bool> CatchUpAsync(BalancerView view, CancellationToken cancellation)
    {
        if (!IsWriter)
            return await RefreshAsync(view, cancellation);
        if (_listedAfter is { } listed && (view.GroupIndex == listed.GroupIndex || view.GroupIndex == _group.GroupIndex))
            return true;
        // Two writers that contradict each other must not flood the API server.
        return _time.GetElapsedTime(_listedAt) >= IdleInterval && await RefreshAsync(view, cancellation);
    }

    /// <summary>A dead watch goes unnoticed for some seconds. Writing from it would undo the work of another instance.</summary>
    private async Task<bool> RefreshAsync(BalancerView view, CancellationToken cancellation)
    {
        _listedAfter = null;
        await _client.GuardClaimsAsync(cancellation);
        using TimeLimit limit = new(RefreshLimit, _time, cancellation);
        try
        {
            await _mirror.RefreshAsync(limit.Token);
            (_listedAfter, _listedAt) = (view, _time.GetTimestamp());
            return true;
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            // The mirror logs why it gets no list.
            return false;
        }
    }

    private async Task<bool> HasWorkAsync(BalancerView view, IPNetwork[] segment, CancellationToken cancellation)
    {
        if (_mirror.Current is not { } cluster)
            return false;
        return FindReleased(cluster).Count > 0
            || cluster.Services.Values.Any(IsNewOrPending)
            || await _group.WouldChangeAsync(cluster, view, segment, cancellation);
    }

    private bool IsNewOrPending(Service service) =>
        DesiredService.IsWanted(service, _options) && ServiceStatusPatch.FindCondition(service)?.Reason is null or nameof(Reason.Pending);

    private List<Service> FindReleased(ClusterSnapshot cluster)
    {
        _members.RemoveWhere(key => cluster.Services.GetValueOrDefault(key) is not { } service || IsReleased(service));
        return [.. cluster.Services.Values.Where(s => ServiceStatusPatch.NeedsRelease(s, _options, _members.Contains(s.Metadata.Key)))];
    }

    private bool IsReleased(Service service) =>
        !DesiredService.IsWanted(service, _options) && !KeptState.Keeps(service) && ServiceStatusPatch.FindCondition(service) is null;

    /// <summary>Tells the Services that cannot be read, as far as they are known to be those of this instance.</summary>
    private IEnumerable<Publication> FindUnreadable(ClusterSnapshot cluster) => cluster.Services.Values.Where(KeptState.Keeps)
        .Where(s => _members.Contains(s.Metadata.Key) || (s.Spec.Type == "LoadBalancer" && DesiredService.HasClass(s, _options)))
        .Select(service => new Publication(service, [], new Verdict(
            Reason.Unreadable, $"gale-kube cannot read the Service, so GaleLB keeps what it has for it: {service.Fault}.")));

    /// <summary>Tells the Services without an address why they get none. The others are served as before.</summary>
    private Task<bool> ExplainAsync(ClusterSnapshot cluster, string failure, CancellationToken cancellation) => _statuses.WriteAsync(
        [
            .. cluster.Services.Values.Where(s => DesiredService.IsWanted(s, _options) && s.Status.LoadBalancer.Ingress.Count == 0)
                .Select(service => new Publication(service, [], new Verdict(Reason.Rejected, failure))),
        ],
        [], cancellation);
}
