using System.Runtime.InteropServices;
using GaleLb.DataPlane.Copies;
using GaleLb.DataPlane.Layout;
using GaleLb.Decisions.Serving;
using GaleLb.LoadBalancer.Peers;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Copies;

/// <summary>Inserts copies of other replicas' flows into this replica's kernel. Thread-safe.</summary>
internal sealed class FlowReceiver(IFlowCopier copier, PeerNetwork network, TimeProvider time, ILogger<FlowReceiver> log)
{
    /// <summary>
    /// If a source address is neither in the log nor reported for so long, the copies of its connections only take up room.
    /// </summary>
    private static readonly TimeSpan AbandonedTime = TimeSpan.FromMinutes(10);

    private readonly Lock _gate = new();

    /// <summary>Keeps the insertions of all streams in the order of their claims.</summary>
    private readonly Lock _inserting = new();
    private readonly SourceClaims _claims = new(time);

    /// <summary>On which stream each replica's last message arrived, and when.</summary>
    private readonly Dictionary<MemberId, (long Stream, long At)> _lastMessage = [];
    private long _streamCount;

    /// <summary>When each source address was last reported or in the log.</summary>
    private readonly Dictionary<GaleAddress, long> _reported = [];

    /// <summary>The replicas that have sent all their flows and copies since this one started, or since all were silent.</summary>
    private readonly HashSet<MemberId> _complete = [];

    /// <summary>Those that have done so at least once.</summary>
    private readonly HashSet<MemberId> _everComplete = [];
    private long? _heardAt;
    private int _endedSilences;

    /// <summary>The replicas whose connections did not all have room here when they were last copied.</summary>
    private readonly HashSet<MemberId> _refused = [];

    /// <summary>Takes the flows of L2 and L3.</summary>
    public required IDirectCopier? Direct { get; init; }

    /// <summary>Called before another replica announces or withdraws its routes.</summary>
    public required Action RoutesChange { get; init; }

    /// <summary>Prolongs <see cref="CopyFacts.Silence"/>, so that a replica stays ready through a stall that its leases outlast.</summary>
    public required TimeSpan SilenceExtension { get; init; }

    private bool IsSilent => _heardAt is { } last && time.GetElapsedTime(last) >= CopyFacts.Silence + SilenceExtension;

    /// <summary>Returns what has arrived from each replica.</summary>
    public CopyFacts Read()
    {
        lock (_gate)
        {
            bool isSilent = IsSilent;
            IEnumerable<PeerRecord> peers = network.Directory.All;
            return new CopyFacts
            {
                NatSenders = [.. peers.Where(peer => peer is { Introduction.TakesFlows: true }).Select(Describe)],
                DirectSenders = Direct is { IsInUse: true }
                    ? [.. peers.Where(peer => peer is { Introduction.TakesDirectFlows: true }).Select(Describe)]
                    : [],
                IsSilent = isSilent,
                EndedSilences = _endedSilences,
            };

            CopySender Describe(PeerRecord peer) => new(
                network.IsAvailable(peer), !isSilent && _complete.Contains(peer.Id),
                _lastMessage.TryGetValue(peer.Id, out (long Stream, long At) message) ? time.GetElapsedTime(message.At) : null);
        }
    }

    /// <summary>Whether a replica has sent all its flows and copies since this process started.</summary>
    public bool HasHeardAll(MemberId peer)
    {
        lock (_gate)
            return _everComplete.Contains(peer);
    }

    /// <summary>Begins a stream of another replica.</summary>
    public FlowIntake Begin(MemberId peer) => new(this, peer, Interlocked.Increment(ref _streamCount), time);

    /// <summary>Notes a message, or refuses a late one of a replaced stream, whose flows may have ended since.</summary>
    private void Admit(MemberId peer, long stream, long? answeredAt)
    {
        lock (_gate)
        {
            bool isLate = answeredAt is { } answered && time.GetElapsedTime(answered) >= FlowStream.AnswerTimeout;
            if (isLate && _lastMessage[peer].Stream != stream)
                throw new TimeoutException("the message is late, and another stream of flows has replaced this one");
            _lastMessage[peer] = (stream, time.GetTimestamp());
            if (IsSilent)
                EndSilence();
            _heardAt = time.GetTimestamp();
        }
    }

    /// <summary>This replica may have been cut off, so it asks all others for their flows again.</summary>
    private void EndSilence()
    {
        _endedSilences++;
        _complete.Clear();
        // Without a quorum nobody has a source address, and its connections wait for one.
        foreach (GaleAddress address in _reported.Keys.ToArray())
            _reported[address] = time.GetTimestamp();
    }

    /// <summary>
    /// Asks for copies until a pass has brought them. If this replica was only cut off, it knows the flows of the source addresses that it
    /// has better than the other one, whose copies of them may have ended.
    /// </summary>
    private FlowsCopied Answer(MemberId peer)
    {
        lock (_gate)
        {
            FlowsCopied answer = new() { WantsCopies = !_complete.Contains(peer) };
            if (answer.WantsCopies && _everComplete.Contains(peer))
                answer.ExceptSources.AddRange(copier.Sources.Select(SourceCodec.Write));
            return answer;
        }
    }

    private void Complete(MemberId peer)
    {
        lock (_gate)
        {
            _everComplete.Add(peer);
            if (_complete.Add(peer))
                log.LogInformation("Replica {Peer} has copied its connections here", peer);
        }
    }

    private void NoteRefused(MemberId peer, int count)
    {
        lock (_gate)
        {
            if (!_refused.Add(peer))
                return;
        }
        log.LogWarning(
            "{Count} connections of replica {Peer} have no room here and would end with it; set established_flows to the same value on "
            + "all replicas", count, peer);
    }

    /// <summary>Returns the source addresses that no replica uses any more, once each.</summary>
    /// <param name="reported">Those whose connections were reported just now.</param>
    private GaleAddress[] TakeAbandoned(IEnumerable<GaleAddress> reported)
    {
        lock (_gate)
        {
            foreach (GaleAddress address in reported.Concat(copier.Sources).Concat(copier.AllSources))
                _reported[address] = time.GetTimestamp();
            GaleAddress[] abandoned = [.. _reported.Where(r => time.GetElapsedTime(r.Value) >= AbandonedTime).Select(r => r.Key)];
            foreach (GaleAddress address in abandoned)
            {
                _reported.Remove(address);
                _claims.Remove(address);
            }
            return abandoned;
        }
    }

    /// <summary>If they have no room again, that is another event.</summary>
    private void NoteRoom(MemberId peer)
    {
        lock (_gate)
            _refused.Remove(peer);
    }

    /// <summary>One stream. Not thread-safe.</summary>
    internal sealed class FlowIntake(FlowReceiver receiver, MemberId peer, long stream, TimeProvider time)
    {
        private readonly IFlowCopier _copier = receiver.Copier;
        private readonly FlowDecoder _decoder = new();
        private HashSet<GaleAddress> _sources = [];
        private ushort _number;
        private bool _hasRefused;
        private bool _omitsCopies;

        /// <summary>When the last message was answered, as a time stamp and on the clock of flows.</summary>
        private (long At, uint Ms)? _answered;
        private uint _answeredDirect;

        /// <summary>
        /// The last answer before the present pass. The sender waited for it, so the pass is younger, however late it arrives. Null for the
        /// first pass, whose age is unknown.
        /// </summary>
        private (long At, uint Ms)? _begunAfter;

        /// <summary>Inserts the flows of a message, and returns its answer.</summary>
        /// <exception cref="InvalidDataException">The message is malformed. The stream cannot continue.</exception>
        /// <exception cref="TimeoutException">The sender has given this stream up.</exception>
        public FlowsCopied Take(FlowBatch batch)
        {
            receiver.Admit(peer, stream, _answered?.At);
            if (batch.RoutesChange)
                receiver.RoutesChange();
            if (batch.Begins is { } pass)
            {
                _sources = [.. pass.SourceAddresses.Select(SourceCodec.Read)];
                (_number, _begunAfter, _hasRefused, _omitsCopies) = (_copier.NextNumber(), _answered, false, pass.OmitsCopies);
            }
            else if (_number == 0)
            {
                throw new InvalidDataException("the first message of a stream does not begin with all flows");
            }

            int refused = Insert(_decoder.Decode(batch.Routes.Span, batch.Flows.Span, SentMs()));
            _hasRefused |= refused > 0;
            if (refused > 0)
                receiver.NoteRefused(peer, refused);
            if (receiver.Direct is { } direct)
            {
                direct.Insert(DirectFlowCodec.Decode(batch.DirectFlows.Span, IsLate ? _answeredDirect : direct.Now));
                _answeredDirect = direct.Now;
            }

            if (batch.Ends)
                EndPass();
            _answered = (time.GetTimestamp(), _copier.NowMs);
            return receiver.Answer(peer);
        }

        /// <summary>
        /// The time from which the ages in a message count. A sender is never idle for long, so a late message was sent soon after the last
        /// answer. Its flows must not look younger than later connections at the same ports.
        /// </summary>
        private uint SentMs() => IsLate ? _answered!.Value.Ms : _copier.NowMs;

        private bool IsLate => _answered is { } last && time.GetElapsedTime(last.At) >= FlowStream.AnswerTimeout;

        /// <summary>Returns how many flows found no room.</summary>
        private int Insert(List<FlowRecord> flows)
        {
            List<FlowRecord> onlySeen = flows.FindAll(f => !_sources.Contains(f.Flow.Source));
            if (onlySeen.Count > 0)
                flows.RemoveAll(f => !_sources.Contains(f.Flow.Source));
            lock (receiver._inserting)
            {
                foreach (GaleAddress source in _sources)
                    receiver._claims.Note(source, peer, stream);
                return _copier.Insert(CollectionsMarshal.AsSpan(flows), _number) + _copier.Insert(CollectionsMarshal.AsSpan(onlySeen), 0);
            }
        }

        private void EndPass()
        {
            if (!_hasRefused)
                receiver.NoteRoom(peer);
            HashSet<GaleAddress> from = [.. _sources.Concat(receiver.TakeAbandoned(_sources)).Where(source => !IsSpared(source))];
            _copier.Forget(from, _number, _begunAfter?.Ms ?? _copier.NowMs, IsSpared);
            if (!_omitsCopies)
                receiver.Complete(peer);
        }

        /// <summary>Whether the address has moved here, or this pass may be out of date for it.</summary>
        private bool IsSpared(GaleAddress source) =>
            _copier.Sources.Contains(source) || receiver._claims.IsContested(source, stream, _begunAfter?.At);
    }

    private IFlowCopier Copier => copier;
}
