using GaleLb.Consensus;
using GaleLb.State;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Peers;

/// <summary>Finds the id of the cluster in the log. A replica applies no entry before it has a leader. Thread-safe.</summary>
internal sealed class LoggedCluster(IReplica replica)
{
    private volatile Finding? _last;

    /// <summary>Zero if the log has no cluster.</summary>
    public ulong Id
    {
        get
        {
            LogEnd end = replica.Status.End;
            if (_last is not { } last || last.End != end)
                _last = last = new Finding(end, Find());
            return last.Id;
        }
    }

    private ulong Find()
    {
        ClusterStateMachine machine = new();
        try
        {
            foreach (Entry entry in replica.FirstEntries.TakeWhile(_ => machine.Current.ClusterId.Value == 0))
                machine.Apply(entry.Index, entry.Term, entry.Kind, entry.Payload);
        }
        catch (Exception error) when (error is InvalidDataException or UnsupportedStateVersionException)
        {
            // The replica reports this when it applies the entry.
        }
        return machine.Current.ClusterId.Value;
    }

    private sealed record Finding(LogEnd End, ulong Id);
}
