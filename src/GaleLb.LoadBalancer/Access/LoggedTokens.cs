using GaleLb.Consensus;
using GaleLb.LoadBalancer.Facts;
using GaleLb.State;
using GaleLb.State.Access;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Access;

/// <summary>The newest tokens that this replica knows, also before it has caught up (docs/internals/cluster-key.md). Thread-safe.</summary>
/// <remarks>
/// Until then, its state may be that of an old snapshot, which lacks later tokens and has revoked ones. So the rest of its log, committed
/// or not, is applied to a copy of that state.
/// </remarks>
internal sealed class LoggedTokens(IStateSource store, CatchUp catchUp)
{
    private readonly Lock _gate = new();
    private volatile IReplica? _replica;
    private (LogEnd End, AccessState Tokens)? _last;

    /// <summary>Names the log, which is opened after the keys. Only ReplicaModules calls this.</summary>
    public void Follow(IReplica replica) => _replica = replica;

    /// <summary>Can take as long as the replay at a start. Has no token if the log cannot be read to its end.</summary>
    public AccessState Read()
    {
        if (catchUp.IsDone)
            return store.State.Access;
        IReplica replica = _replica ?? throw new InvalidOperationException("The log has not been opened.");
        lock (_gate)
        {
            LogEnd end = replica.Status.End;
            if (_last is { } last && last.End == end)
                return last.Tokens;
            ClusterState applied = store.State;
            // A snapshot is just replacing these entries. The next call begins with its state.
            if (replica.EntriesAfter(applied.AppliedIndex) is not { } entries)
                return AccessState.Empty;
            _last = (end, Replay(applied, entries));
            return _last.Value.Tokens;
        }
    }

    private static AccessState Replay(ClusterState applied, IEnumerable<Entry> entries)
    {
        ClusterStateMachine machine = new() { Current = applied };
        try
        {
            foreach (Entry entry in entries)
                machine.Apply(entry.Index, entry.Term, entry.Kind, entry.Payload);
            return machine.Current.Access;
        }
        catch (Exception error) when (error is InvalidDataException or UnsupportedStateVersionException)
        {
            // A later entry may revoke any token. The replica reports the error when it applies this one.
            return AccessState.Empty;
        }
    }
}
