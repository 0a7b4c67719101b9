using System.Collections.Immutable;
using GaleLb.Consensus.Wire;
using GaleLb.State.Log;

namespace GaleLb.Consensus;

/// <summary>Sends messages to peers. <see cref="Send"/> never blocks or throws. Messages that cannot be sent are dropped.</summary>
public interface IPeerTransport
{
    void Send(Message message);

    /// <summary>The handicaps that the engine cannot see itself, of a member that may be this replica.</summary>
    Handicaps HandicapsOf(MemberId member);

    /// <summary>Whether ordinary calls to another member and from it work. Unlike heartbeats, such calls need large packets.</summary>
    bool ExchangesCalls(MemberId member);
}

/// <summary>What another replica reports about itself.</summary>
public sealed record PeerIntroduction(MemberId Id, string Address, bool Empty, ImmutableArray<string> Peers)
{
    public LogEnd End { get; init; }

    /// <summary>Whether it has had a leader since its start, so that its log is not that of an old image.</summary>
    public bool HasHadLeader { get; init; }

    /// <summary>Whether it names a cluster, and the receiver's log names no other.</summary>
    public bool IsOfSameCluster { get; init; }
}
