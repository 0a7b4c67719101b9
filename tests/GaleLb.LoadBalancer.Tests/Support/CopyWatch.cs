using GaleLb.Decisions.Serving;
using GaleLb.LoadBalancer.Copies;

namespace GaleLb.LoadBalancer.Tests.Support;

/// <summary>Passes what a receiver has got to a <see cref="CopyWait"/>, as each round of the serving state machine does.</summary>
/// <param name="isInTouch">Whether the replica has a leader; by default it has none.</param>
internal sealed class CopyWatch(FlowReceiver receiver, TimeProvider time, Func<bool>? isInTouch = null)
{
    public CopyWait Wait { get; private set; } = new();

    public bool HasAll()
    {
        LocalFacts local = new() { Copies = receiver.Read() };
        Wait = Wait.Next(local, isInTouch?.Invoke() ?? false, receiver.SilenceExtension, time.GetElapsedTime(0));
        return Wait.HasNatFlows;
    }

    public bool IsReadyForDirect(bool isReady)
    {
        HasAll();
        Wait = Wait.NextOfDirect(receiver.Read(), isReady, time.GetElapsedTime(0));
        return Wait.HasDirectFlows;
    }
}
