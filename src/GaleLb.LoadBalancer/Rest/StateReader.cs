using GaleLb.Api;
using GaleLb.Consensus;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Rest.Requests;
using GaleLb.State;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Rest;

/// <summary>Reads the applied state for the REST API, and adds to each response which state it shows.</summary>
internal sealed class StateReader(
    IReplica replica, StateStore store, ForwardingTableCache archive, LeaderContact contact, TimeProvider time)
{
    private volatile PortConflicts _conflicts = PortConflicts.None;

    public ClusterState State => store.State;

    public MemberId Self => replica.Self;

    public Membership Members => replica.Status.Membership;

    public long AgeMs => (long)contact.Age.TotalMilliseconds;

    /// <summary>Answers a request that is linearizable unless it asks for <c>consistency=local</c>.</summary>
    public Task<IResult> ReadAsync(HttpRequest request, Func<IResult> read) => Consistency.ReadAsync(replica, time, request, read);

    /// <inheritdoc cref="ReadAsync(HttpRequest, Func{IResult})"/>
    public Task<IResult> ReadAsync(HttpRequest request, Func<Task<IResult>> read) => Consistency.ReadAsync(replica, time, request, read);

    /// <summary>
    /// Adds index, age and table digest. The table is derived if the kernel has another one: index and digest always belong together.
    /// </summary>
    public T Describe<T>(ClusterState state, T answer)
        where T : AnswerDocument =>
        DescribeWithoutDigest(state, answer) with { TableDigest = TableOf(state).Digest };

    /// <summary>
    /// For responses that are requested often or streamed: deriving a table for each would cost too much while thousands of nodes change.
    /// </summary>
    public T DescribeWithoutDigest<T>(ClusterState state, T answer)
        where T : AnswerDocument =>
        answer with { AppliedIndex = state.AppliedIndex.Value, AgeMs = AgeMs };

    public ForwardingTable TableOf(ClusterState state) => archive.Of(state);

    public PortConflicts ConflictsIn(ClusterState state) => _conflicts = _conflicts.In(state);

    /// <summary>Milliseconds since a replicated time.</summary>
    public long MsSince(LogTime begin) => Math.Max(0, new LogTime(store.LogTimeMs).Since(begin));

    /// <summary>Milliseconds until a replicated time, at least 0, and the wall-clock time of that moment.</summary>
    public (long MsLeft, DateTimeOffset WallClock) Remaining(LogTime until)
    {
        long left = Math.Max(0, until.Since(new LogTime(store.LogTimeMs)));
        return (left, time.GetUtcNow().AddMilliseconds(left));
    }
}
