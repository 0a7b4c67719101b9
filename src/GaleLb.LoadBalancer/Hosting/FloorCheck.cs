using GaleLb.Consensus;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.State;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Hosting;

/// <summary>Stops the start of a replica that is pinned below the floor. As a leader, it would raise the version despite the pin.</summary>
internal static class FloorCheck
{
    /// <param name="restored">The state of the snapshot. The replica has not started, so it has applied nothing else.</param>
    /// <exception cref="StartException">The directory has a pin, and its log ends below the floor.</exception>
    public static void Require(string directory, IReplica replica, ClusterState restored)
    {
        if (!StateVersionHold.Read(directory, replica.Status.LastIndex).IsHeld)
            return;
        if (Replay(restored, replica.EntriesAfter(restored.AppliedIndex) ?? []) is not { IsBootstrapped: true, IsBelowFloor: true } last)
            return;
        throw new StartException(
            $"{Path.Combine(directory, StateVersionHold.FileName)} pins the cluster at state version {last.StateVersion}, but this "
            + $"release needs at least version {ClusterState.StateVersionFloor}. Install {ClusterState.FloorRelease} on all replicas, "
            + "and run galectl cluster release. Or give up the way back: remove that file, and start this replica again.");
    }

    /// <summary>Applies entries until the state reaches the floor.</summary>
    private static ClusterState? Replay(ClusterState restored, IEnumerable<Entry> entries)
    {
        ClusterStateMachine machine = new() { Current = restored };
        try
        {
            foreach (Entry entry in entries.TakeWhile(_ => machine.Current.IsBelowFloor))
                machine.Apply(entry.Index, entry.Term, entry.Kind, entry.Payload);
            return machine.Current;
        }
        catch (UnsupportedStateVersionException)
        {
            // That is above the floor. The replica reports it when it applies the entry.
            return null;
        }
    }
}
