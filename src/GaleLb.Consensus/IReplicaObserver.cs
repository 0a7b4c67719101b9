using GaleLb.State.Log;

namespace GaleLb.Consensus;

/// <summary>Receives notifications of a replica. Called on the consensus thread: must return at once and not throw.</summary>
public interface IReplicaObserver
{
    /// <summary>Called after the entries up to <paramref name="index"/> were applied, which can be several.</summary>
    void Applied(LogIndex index);

    /// <summary>Called with a message for the operator, one or two sentences long.</summary>
    void Noted(string text);
}
