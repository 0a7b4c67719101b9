using GaleLb.Consensus.Wire;
using GaleLb.State.Log;

namespace GaleLb.Consensus.Tests;

internal sealed class NoTransport : IPeerTransport
{
    public Handicaps HandicapsOf(MemberId member) => Handicaps.None;

    public bool ExchangesCalls(MemberId member) => false;

    public void Send(Message message)
    {
        // The replica is not reachable.
    }
}
