using System.Collections.Immutable;
using GaleLb.Consensus.Wire;
using GaleLb.State.Log;

namespace GaleLb.Consensus;

/// <summary>Sends messages to peers. <see cref="Send"/> never blocks or throws. Messages that cannot be sent are dropped.</summary>
public interface IPeerTransport
{
    void Send(Message message);
}

/// <summary>What another replica reports about itself, as needed for the bootstrap of a cluster.</summary>
public sealed record PeerIntroduction(MemberId Id, string Address, bool Empty, ImmutableArray<string> Peers);
