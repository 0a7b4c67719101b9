using GaleLb.Consensus.Wire;

namespace GaleLb.Consensus.Tests;

internal sealed class NoTransport : IPeerTransport
{
    public void Send(Message message)
    {
        // The replica is not reachable.
    }
}
