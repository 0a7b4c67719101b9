using System.Numerics;
using GaleLb.DataPlane.Native;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Copies;

/// <summary>Copies L2 and L3 flows from and to the kernel's maps. bpf/flows/flow_nodes.h describes the words.</summary>
/// <param name="map">Maps the memory of a map. Called at the first use, because mapped pages count as memory of this process.</param>
/// <param name="tcpTimeout">A copy that nobody reports any more stays for this time, and at most half as long again.</param>
internal sealed class DirectCopier(Func<string, BpfMappedArray> map, TimeSpan tcpTimeout, TimeSpan udpTimeout, TimeProvider time)
    : IDirectCopier, IDisposable
{
    internal const int ChangesMax = 1 << 14;

    private const ulong HalfOpen = 1 << 14, Ending = 2 << 14, Settled = 3 << 14, State = 3 << 14, Spoke = 1 << 16;

    /// <summary>In a copy, the same bits have the rounds until it expires, and whether the client has closed the connection.</summary>
    private const ulong Rounds = State, OneRound = 1 << 14, Closed = Spoke;
    private const int TickMs = 16, Ways = DirectMaps.Ways;

    /// <summary>Changes are dated when they are read, so the order of two that are closer than this is unknown.</summary>
    private const int CloseTicks = 2_000 / TickMs;

    /// <summary>Passes report an end for so long: the node may still be sending, or another replica may have missed it.</summary>
    private const int EndTicks = 600_000 / TickMs;

    /// <summary>Two rounds are longer than the time between two passes.</summary>
    private static readonly TimeSpan RoundMin = TimeSpan.FromSeconds(20);

    private readonly Lock _gate = new();
    private readonly long _begun = time.GetTimestamp();
    private long _tcpAged = time.GetTimestamp(), _udpAged = time.GetTimestamp();
    private DirectMaps? _maps;

    /// <summary>Null until a service uses it, or another replica sends a client.</summary>
    private ClientTable? _clients;
    private int _nextMark;
    private bool _disposed;

    public bool IsInUse { get; private set; }

    public bool IsShared { get; set; }

    /// <summary>Whether the TCP connection in a word has sent a packet within its timeout, although not lately.</summary>
    public required Func<int, bool> HasSpoken { get; init; }

    public uint Now => Math.Max(1, unchecked((uint)((long)time.GetElapsedTime(_begun).TotalMilliseconds / TickMs)));

    private DirectMaps Maps
    {
        get
        {
            ObjectDisposedException.ThrowIf(_disposed, this);
            return _maps ??= new DirectMaps(map);
        }
    }

    /// <summary>Sets <see cref="IsInUse"/>. Called by one thread at a time, before the kernel gets the services.</summary>
    public void Use(bool hasDirectFlows, bool hasClientWords = false)
    {
        if (hasClientWords)
        {
            lock (_gate)
                OpenClients();
        }

        bool isInUse = hasDirectFlows || hasClientWords;
        if (isInUse == IsInUse)
            return;
        lock (_gate)
        {
            // The age of earlier changes is unknown. The first pass reports them.
            Maps.Marks.Clear();
            IsInUse = isInUse;
        }
    }

    public void ReadChanged(ICollection<DirectFlow> found)
    {
        if (!IsInUse)
            return;
        lock (_gate)
        {
            int first = _nextMark, limit = found.Count + ChangesMax;
            ReadMarks(first, DirectFlow.Sets, limit, found);
            ReadMarks(0, first, limit, found);
            _clients?.ReadChanged(Now, found.Count + ChangesMax, found);
        }
    }

    public void ReadHandshakes(ICollection<DirectFlow> found)
    {
        if (!IsInUse)
            return;
        lock (_gate)
            _clients?.ReadHandshakes(found);
    }

    public void ReadSets(int first, int count, bool withCopies, ICollection<DirectFlow> found)
    {
        if (!IsInUse)
            return;
        lock (_gate)
        {
            uint now = Now;
            const int share = DirectFlow.Sets / ClientTable.Sets;
            _clients?.ReadSets(first / share, (first + count) / share, found);
            for (int set = first; set < first + count; set++)
            {
                if (Maps.Own(set).ContainsAnyExcept(0ul))
                    ReadOwn(set, now, found);
                foreach (ulong copy in withCopies ? Maps.Copies(set) : [])
                {
                    if (copy != 0)
                        found.Add(new DirectFlow(set, copy, 0, IsCopy: true));
                }
            }
        }
    }

    public void Insert(ReadOnlySpan<DirectFlow> flows)
    {
        lock (_gate)
        {
            uint now = Now;
            foreach (DirectFlow flow in flows)
            {
                if (flow.Set < DirectFlow.Sets)
                    Insert(flow, now);
                else
                    OpenClients().Insert(flow);
            }
        }
    }

    public KeptClient? FindClient(ulong hash)
    {
        lock (_gate)
            return _clients?.Find(hash);
    }

    /// <summary>Whether the flow with this hash has only a copy here, because another replica has reported it.</summary>
    public bool IsElsewhere(Protocol protocol, ulong hash)
    {
        int set = (int)(hash % DirectMaps.TcpSets) + (protocol == Protocol.Udp ? DirectMaps.TcpSets : 0);
        lock (_gate)
            return _maps is not null && Find(_maps.Copies(set), hash) >= 0 && Find(_maps.Own(set), hash) < 0;
    }

    /// <summary>Removes the copies that nobody has reported for their timeout. Call it regularly.</summary>
    public void Expire()
    {
        lock (_gate)
        {
            Expire(0, tcpTimeout, ref _tcpAged);
            Expire(DirectMaps.TcpSets, udpTimeout, ref _udpAged);
            _clients?.Expire();
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _maps?.Dispose();
            _clients?.Dispose();
            (_maps, _clients, _disposed) = (null, null, true);
        }
    }

    private ClientTable OpenClients()
    {
        ObjectDisposedException.ThrowIf(_disposed, this);
        return _clients ??= new ClientTable(map(ClientTable.Map), time);
    }

    private static ulong CopyOf(ulong own) => (own & ~Spoke) | Rounds | ((own & State) == Ending ? Closed : 0);

    private static bool HaveSameNode(ulong one, ulong other) => ((one ^ other) & ~(State | Spoke)) == 0;

    private static bool AreWithin(uint one, uint other, int ticks) =>
        one != 0 && other != 0 && Math.Abs((long)unchecked((int)(one - other))) < ticks;

    /// <summary>Returns the way that has the same flow as a word, or -1.</summary>
    private static int Find(ReadOnlySpan<ulong> words, ulong word)
    {
        for (int way = 0; way < words.Length; way++)
        {
            if (words[way] >> 32 == word >> 32 && (words[way] & State) != 0)
                return way;
        }

        return -1;
    }

    /// <summary>Closed connections give way first, then the flows that have not been reported for the longest time.</summary>
    private static ulong Priority(ulong copy) => copy == 0 ? 0 : (copy ^ Closed) & (Closed | Rounds);

    private void ReadMarks(int first, int end, int limit, ICollection<DirectFlow> found)
    {
        Span<ushort> marks = Maps.Marks[..end];
        uint now = Now;
        for (int set = first; found.Count < limit && marks[set..].IndexOfAnyExcept((ushort)0) is >= 0 and int skipped; _nextMark = ++set)
        {
            set += skipped;
            // First the marks, then the words: what changes meanwhile is marked again.
            for (int changed = Interlocked.Exchange(ref marks[set], 0); changed != 0; changed &= changed - 1)
            {
                int way = BitOperations.TrailingZeroCount(changed);
                ulong copy = way < Ways ? TakeChange(set, way, now) : TakeUsedCopy(set, way - Ways);
                if (copy != 0)
                    found.Add(new DirectFlow(set, copy, now));
            }
        }
    }

    private ulong TakeChange(int set, int way, uint now)
    {
        ulong own = Volatile.Read(ref Maps.Own(set)[way]);
        Maps.ChangedAt(set, way) = now;
        return (own & State) is Settled or Ending ? CopyOf(own) : 0;
    }

    /// <summary>
    /// A used copy has become an own word, which is reported as a change. If that is missing, the connection has ended and another one has
    /// taken its room. Then this returns the end, so that the former replica stops counting it.
    /// </summary>
    private ulong TakeUsedCopy(int set, int way)
    {
        ref ulong copy = ref Maps.Copies(set)[way];
        bool hasEnded = copy != 0 && set < DirectMaps.TcpSets && Find(Maps.Own(set), copy) < 0;
        Volatile.Write(ref copy, hasEnded ? copy | Closed | Rounds : 0);
        return copy;
    }

    private void ReadOwn(int set, uint now, ICollection<DirectFlow> found)
    {
        Span<ulong> words = Maps.Own(set);
        for (int way = 0; way < Ways; way++)
        {
            ulong own = Volatile.Read(ref words[way]);
            uint changedAt = ChangedAt(set, way, now);
            // The word of a connection that has ended unseen stays. Its copy must give way to those of living ones.
            bool isSilent = set < DirectMaps.TcpSets && (own & (State | Spoke)) == Settled && !HasSpoken((set * Ways) + way);
            if ((own & State) == Settled || ((own & State) == Ending && AreWithin(changedAt, now, EndTicks)))
                found.Add(new DirectFlow(set, CopyOf(own) - (isSilent ? OneRound : 0), changedAt));
        }
    }

    private bool IsMarked(int set, int bit) => (Maps.Marks[set] & (1 << bit)) != 0;

    private uint ChangedAt(int set, int way, uint now) => IsMarked(set, way) ? now : Maps.ChangedAt(set, way);

    private void Insert(DirectFlow flow, uint now)
    {
        Span<ulong> words = Maps.Own(flow.Set);
        int way = Find(words, flow.Word);
        ulong own = way < 0 ? 0 : Volatile.Read(ref words[way]);
        if (way >= 0 && !Replaces(flow, own, ChangedAt(flow.Set, way, now), now))
            return;
        bool hasEnded = TakeUnknownEnd(flow, now);
        int stored = Store(hasEnded ? flow with { Word = flow.Word | Closed } : flow);
        // After the copy, so that each packet finds one of both. A word that a packet has changed meanwhile stays.
        if (way >= 0 && own >> 32 == flow.Word >> 32)
            Interlocked.CompareExchange(ref words[way], stored < 0 ? Uncounted(flow.Word) : 0, own);
        if (hasEnded && stored >= 0)
            Maps.Marks[flow.Set] |= (ushort)(1 << (Ways + stored));
    }

    /// <summary>An own word that only keeps the node, for a flow whose copy has no room.</summary>
    private static ulong Uncounted(ulong copy) => (copy & ~(Rounds | Closed)) | ((copy & Closed) != 0 ? Ending : HalfOpen);

    /// <summary>Whether the other replica knows better than this one, which has a word for the same addresses and ports.</summary>
    private static bool Replaces(DirectFlow flow, ulong own, uint ownAt, uint now)
    {
        bool isClosed = (flow.Word & Closed) != 0;
        if ((own & State) == HalfOpen)
        {
            bool isHandshake = flow.Set < DirectMaps.TcpSets && (own & Spoke) != 0;
            return !isClosed && (!isHandshake || AreWithin(flow.ChangedAt, now, CloseTicks));
        }

        bool isSameConnection = HaveSameNode(flow.Word, own) && AreWithin(flow.ChangedAt, ownAt, CloseTicks);
        if (isSameConnection && isClosed != ((own & State) == Ending))
            return isClosed;
        if (flow.ChangedAt == 0)
            return ownAt == 0 && !isClosed && (own & State) == Ending;
        // Ages are compared, because the difference of two times changes its sign after 397 days. Either may be a little ahead.
        uint later = unchecked(now + EndTicks);
        return ownAt == 0 || unchecked(later - flow.ChangedAt <= later - ownAt);
    }

    /// <summary>Whether the end of a new connection has come here before its copy.</summary>
    private bool TakeUnknownEnd(DirectFlow flow, uint now)
    {
        uint hash = (uint)(flow.Word >> 32);
        return flow.Set < DirectMaps.TcpSets && AreWithin(flow.ChangedAt, now, CloseTicks)
            && Interlocked.CompareExchange(ref Maps.UnknownEnds[flow.Set], 0, hash) == hash;
    }

    /// <summary>Returns the way of the copy, or -1 if it has no room.</summary>
    private int Store(DirectFlow flow)
    {
        Span<ulong> copies = Maps.Copies(flow.Set);
        int way = Find(copies, flow.Word);
        if (way >= 0 && flow.IsCopy && Priority(copies[way]) > Priority(flow.Word))
            return way;
        if (way < 0)
            way = FindRoom(flow);
        if (way >= 0)
            Volatile.Write(ref copies[way], flow.Word);
        return way;
    }

    /// <summary>An open flow that is still reported keeps its room. Closed ones replace each other.</summary>
    private int FindRoom(DirectFlow flow)
    {
        Span<ulong> copies = Maps.Copies(flow.Set);
        ulong lowest = Priority(flow.Word) + ((flow.Word & Closed) != 0 ? 1ul : 0);
        int room = -1, first = (int)((flow.Word >> 32) % Ways);
        for (int i = 0; i < Ways; i++)
        {
            int way = (first + i) % Ways;
            if (Priority(copies[way]) < lowest && !IsMarked(flow.Set, Ways + way))
                (room, lowest) = (way, Priority(copies[way]));
        }

        return room;
    }

    private void Expire(int first, TimeSpan timeout, ref long aged)
    {
        TimeSpan passed = time.GetElapsedTime(aged);
        if (_maps is null || passed < timeout / 2 || passed < RoundMin)
            return;
        aged = time.GetTimestamp();
        foreach (ref ulong copy in _maps.Copies(first, DirectMaps.TcpSets))
        {
            if (copy != 0)
                Volatile.Write(ref copy, (copy & Rounds) > OneRound ? copy - OneRound : 0);
        }
    }
}
