using System.Numerics;
using System.Runtime.InteropServices;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Native;
using GaleLb.State.Forwarding;
using GaleLb.State.Services;

namespace GaleLb.DataPlane.Copies;

/// <summary>The entry of a client of a service with persistence.</summary>
public sealed record KeptClient(NodeIndex Node, TimeSpan Left, bool IsConfirmed);

/// <summary>
/// Reads and copies the words of bpf/flows/persistence.h. They travel as <see cref="DirectFlow"/>s with buckets after those of the flows,
/// and with the ticks that are left in place of their end. Not thread-safe.
/// </summary>
internal sealed class ClientTable(BpfMappedArray memory, TimeProvider time) : IDisposable
{
    public const string Map = "client_nodes";
    public const int Sets = 1 << 16;

    /// <summary>So many handshakes are kept for a move. A tick reports at most twice as many, like a pass over a full table.</summary>
    public const int HandshakesMax = 1 << 13;

    private const int Ways = 8, TickMs = 1024, EndShift = 15, TagShift = 37, TicksMax = 1 << 20;
    private const ulong Node = 0x3fff, Confirmed = 1 << 14, TickMask = (1 << 22) - 1;

    /// <summary>Rounding and the way between replicas make two ends differ by so much.</summary>
    private const int CloseTicks = 2;

    /// <summary>For each group of buckets: the last word that a simultaneous change has replaced, without its end.</summary>
    private readonly ulong[] _replaced = new ulong[4096];

    /// <summary>The places of the unconfirmed words that have changed last, and that no move has reported.</summary>
    private readonly Queue<(int Set, int Way)> _handshakes = new();
    private int _nextMark, _nextExpired, _reportedInTick;
    private uint _reportedTick;

    private uint Now => MonotonicClock.Milliseconds(time) / TickMs;

    /// <summary>The present tick may be nearly over, so it does not count.</summary>
    public static uint TicksOf(Persistence? persistence) => persistence is null ? 0 : (uint)((persistence.TimeMs / TickMs) + 2);

    public KeptClient? Find(ulong hash)
    {
        uint now = Now;
        ulong word = Place((int)(hash % Sets), hash, now);
        return Rank(word, hash, now) > 0
            ? null
            : new(new NodeIndex((ushort)(word & Node)), TimeSpan.FromMilliseconds(Left(word, now) * TickMs), (word & Confirmed) != 0);
    }

    /// <summary>Adds the confirmed words that have changed, and keeps the others for <see cref="ReadHandshakes"/>.</summary>
    /// <param name="changedAt">Tells changes from the reports of a pass.</param>
    public void ReadChanged(uint changedAt, int limit, ICollection<DirectFlow> found)
    {
        Span<byte> marks = memory.Bytes.Slice(Sets * Ways * sizeof(ulong), Sets);
        uint now = Now;
        for (; found.Count < limit && marks[_nextMark..].IndexOfAnyExcept((byte)0) is >= 0 and int skipped; _nextMark++)
        {
            _nextMark += skipped;
            for (int ways = Interlocked.Exchange(ref marks[_nextMark], 0); ways != 0; ways &= ways - 1)
            {
                int way = BitOperations.TrailingZeroCount(ways);
                ulong word = Words(_nextMark)[way];
                if ((word & Confirmed) != 0)
                    Report(_nextMark, word, now, changedAt, found);
                else
                    KeepHandshake(_nextMark, way);
            }
        }

        if (found.Count < limit)
            _nextMark = 0;
    }

    /// <summary>Reports the newest unconfirmed words as a pass does, so that they replace nothing that is later or confirmed.</summary>
    public void ReadHandshakes(ICollection<DirectFlow> found)
    {
        uint now = Now;
        if (now != _reportedTick)
            (_reportedTick, _reportedInTick) = (now, 0);
        for (; _reportedInTick < 2 * HandshakesMax && _handshakes.Count > 0; _reportedInTick++)
        {
            (int set, int way) = _handshakes.Dequeue();
            Report(set, Words(set)[way], now, changedAt: 0, found);
        }
    }

    public void ReadSets(int first, int end, ICollection<DirectFlow> found)
    {
        uint now = Now;
        for (int set = first; set < end; set++)
        {
            foreach (ulong word in Words(set))
                Report(set, word, now, changedAt: 0, found);
        }
    }

    /// <summary>A change counts at once. A pass must be clearly later, so that replicas do not prolong each other's copies.</summary>
    public void Insert(DirectFlow flow)
    {
        uint now = Now;
        ref ulong place = ref Place(flow.Set - DirectFlow.Sets, flow.Word, now);
        ulong own = Volatile.Read(ref place);
        long left = Left(flow.Word, now: 0), rank = Rank(own, flow.Word, now);
        bool isLater = flow.ChangedAt != 0 || left > Left(own, now) + CloseTicks;
        bool isBetter = ((own ^ flow.Word) & Confirmed) != 0 ? (own & Confirmed) == 0 : isLater;
        bool isSimultaneous = rank == 0 && Math.Abs(left - Left(own, now)) <= CloseTicks;
        if (isBetter && isSimultaneous && EndsSwap(own, flow))
            return;
        if (rank == 1 || (rank != long.MaxValue && isBetter))
            Interlocked.CompareExchange(ref place, WithEnd(flow.Word, now + left), own);
    }

    /// <summary>Clears a part of the ended words, which would count again when the clock wraps around.</summary>
    public void Expire()
    {
        uint now = Now;
        for (int i = 0; i < 64; i++, _nextExpired = (_nextExpired + 1) % Sets)
        {
            foreach (ref ulong place in Words(_nextExpired))
            {
                if (Volatile.Read(ref place) is not 0 and var word && Left(word, now) == 0)
                    Interlocked.CompareExchange(ref place, 0, word);
            }
        }
    }

    public void Dispose() => memory.Dispose();

    private static long Left(ulong word, uint now) =>
        word != 0 && (long)(unchecked((word >> EndShift) - now) & TickMask) is < TicksMax and var left ? left : 0;

    private static ulong WithEnd(ulong word, long end) => (word & ~(TickMask << EndShift)) | (((ulong)end & TickMask) << EndShift);

    /// <summary>A pass leaves out entries that are about to end. They would bring back those that just have.</summary>
    private static void Report(int set, ulong word, uint now, uint changedAt, ICollection<DirectFlow> found)
    {
        if (Left(word, now) is var left && left > (changedAt == 0 ? CloseTicks : 0))
            found.Add(new DirectFlow(DirectFlow.Sets + set, WithEnd(word, left), changedAt));
    }

    /// <summary>As client_way: 0 for the client's own word, 1 for a free one, and the highest value for one that must stay.</summary>
    private static long Rank(ulong word, ulong hash, uint now) => Left(word, now) switch
    {
        0 => 1,
        _ when (word ^ hash) >> TagShift == 0 => 0,
        var left => (word & Confirmed) != 0 ? long.MaxValue : left + 1,
    };

    /// <summary>
    /// Returns whether this replica keeps its node against a simultaneous change. Two replicas that have chosen different nodes take each
    /// other's, and can do so again with each connection. So if a node comes straight back, the lower one wins.
    /// </summary>
    private bool EndsSwap(ulong own, DirectFlow change)
    {
        if (((own ^ change.Word) & Node) == 0)
            return false;
        ref ulong replaced = ref _replaced[change.Set % _replaced.Length];
        bool keeps = replaced == WithEnd(change.Word, 0) && (own & Node) < (change.Word & Node);
        replaced = keeps ? 0 : WithEnd(own, 0);
        return keeps;
    }

    private void KeepHandshake(int set, int way)
    {
        if (_handshakes.Count == HandshakesMax)
            _handshakes.Dequeue();
        _handshakes.Enqueue((set, way));
    }

    private Span<ulong> Words(int set) => MemoryMarshal.Cast<byte, ulong>(memory.Bytes).Slice(set * Ways, Ways);

    private ref ulong Place(int set, ulong hash, uint now)
    {
        Span<ulong> words = Words(set);
        int best = 0;
        for (int way = 1; way < Ways; way++)
            best = Rank(words[way], hash, now) < Rank(words[best], hash, now) ? way : best;
        return ref words[best];
    }
}
