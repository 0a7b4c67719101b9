using System.Net;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Flows;

/// <summary>
/// Counts the open TCP connections of L2 and L3 in the words of the map flow_nodes (bpf/flows/flow_nodes.h). A word has neither a time nor
/// a service, and it stays if this replica misses the end of its connection. So this class clears the bit that each packet sets, and stops
/// counting the words in which it stays clear. It removes no word: an idle connection keeps its node.
/// </summary>
/// <param name="timeout">A silent connection counts for this time, and at most a quarter longer.</param>
internal sealed class DirectConnections(TimeSpan timeout, TimeProvider time)
{
    /// <summary>Packets still arrive for a moment after an address has left, and a lease that has just ended may be renewed.</summary>
    public static readonly TimeSpan MoveTime = TimeSpan.FromSeconds(5);

    private const ulong Settled = 3 << 14;
    private const ulong Spoke = 1 << 16;
    private const int GenerationShift = 17;
    private const byte Rounds = 4;

    private readonly Lock _gate = new();
    private readonly Dictionary<IPAddress, long> _lastServed = [];
    private long _aged = time.GetTimestamp();

    /// <summary>For each word, the rounds for which it counts without another packet. Null stands for zeros.</summary>
    private byte[]? _roundsLeft;

    public bool IsRoundDue => time.GetElapsedTime(_aged) >= timeout / Rounds;

    /// <summary>Whether an earlier round has found a packet for a word, within the timeout.</summary>
    public bool HasSpoken(int word) => _roundsLeft?[word] > 0;

    /// <summary>Returns true once when an address has not been among the served ones for <see cref="MoveTime"/>.</summary>
    /// <param name="reported">Addresses that are never lost, because their next replica reports each connection that arrives.</param>
    public bool HasLostAddress(IEnumerable<IPAddress> served, params IEnumerable<IPAddress?> reported)
    {
        long now = time.GetTimestamp();
        foreach (IPAddress address in served)
            _lastServed[address] = now;
        IPAddress[] lost = [.. _lastServed.Where(last => time.GetElapsedTime(last.Value, now) >= MoveTime).Select(last => last.Key)];
        foreach (IPAddress address in lost)
            _lastServed.Remove(address);
        return lost.Except(reported).Any();
    }

    /// <summary>Notes which connections have sent a packet since the last round.</summary>
    public void RunRound(Span<ulong> words)
    {
        lock (_gate)
        {
            _aged = time.GetTimestamp();
            for (int i = 0; i < words.Length; i++)
            {
                if (TakeSpoke(ref words[i]))
                    (_roundsLeft ??= new byte[words.Length])[i] = Rounds;
                else if (_roundsLeft?[i] > 0)
                    _roundsLeft[i]--;
            }
        }
    }

    /// <summary>Counts each connection again only from its next packet on.</summary>
    public void Reset(Span<ulong> words)
    {
        lock (_gate)
        {
            _roundsLeft = null;
            foreach (ref ulong word in words)
                TakeSpoke(ref word);
        }
    }

    /// <summary>Returns the connections by the name of their node. Nodes without any are missing.</summary>
    public Dictionary<string, long> Count(ReadOnlySpan<ulong> words, IEnumerable<NodeRow> nodes)
    {
        Dictionary<uint, long> byMark = [];
        lock (_gate)
        {
            for (int i = 0; i < words.Length; i++)
            {
                ulong word = words[i];
                if ((word & Settled) == Settled && ((word & Spoke) != 0 || _roundsLeft?[i] > 0))
                {
                    uint mark = unchecked((uint)(word & ~(Settled | Spoke)));
                    byMark[mark] = byMark.GetValueOrDefault(mark) + 1;
                }
            }
        }

        return nodes.Where(row => row.Flows is not (NodeFlows.Refuse or NodeFlows.RefuseSilent) && byMark.ContainsKey(MarkOf(row)))
            .AggregateBy(row => row.Name, 0L, (sum, row) => sum + byMark[MarkOf(row)], StringComparer.Ordinal)
            .ToDictionary(StringComparer.Ordinal);
    }

    private static uint MarkOf(NodeRow row) => (row.Generation.Value << GenerationShift) | row.Index.Value;

    private static bool TakeSpoke(ref ulong word)
    {
        if ((Volatile.Read(ref word) & (Settled | Spoke)) != (Settled | Spoke))
            return false;
        Interlocked.And(ref word, ~Spoke);
        return true;
    }
}
