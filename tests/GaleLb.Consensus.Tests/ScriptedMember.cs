using System.Collections.Concurrent;
using System.Text;
using GaleLb.Consensus.Wire;
using GaleLb.State.Log;

namespace GaleLb.Consensus.Tests;

/// <summary>
/// One replica of three. The test plays the other two, and the clock stands still. The replica begins as a follower of
/// <see cref="Second"/> in term 1, with the membership as its only entry.
/// </summary>
internal sealed class ScriptedMember : IAsyncDisposable
{
    public static readonly MemberId Second = new(2), Third = new(3);
    public static readonly TimeSpan Patience = TestCluster.Patience;

    private readonly ManualTime _time = new();
    private readonly TestCluster _cluster;
    private readonly ConcurrentQueue<CalledMessage> _sent = new();
    private ulong _calls;

    private ScriptedMember(RaftOptions raft)
    {
        _cluster = new TestCluster(3, time: _time)
        {
            Configure = options => options with
            {
                Raft = raft,
                NewerLogWait = NewerLogWait,
                LeaseReads = LeaseReads,
                EarlyTimeout = () => EarlyTimeout,
            },
            Send = message =>
            {
                _sent.Enqueue((CalledMessage)message);
                return message;
            },
        };
        Node = _cluster.Start(0, Disk.Wrap);
    }

    /// <summary>Applies from the next restart on.</summary>
    public TimeSpan NewerLogWait { get; set; }

    /// <inheritdoc cref="NewerLogWait"/>
    public bool LeaseReads { get; set; }

    /// <summary>Applies from the next <see cref="Beat"/> on.</summary>
    public TimeSpan? EarlyTimeout { get; set; }

    public HeldSyncs Disk { get; } = new();

    public TestCluster.Node Node { get; private set; }

    public IReplica Replica => Node.Replica;

    /// <summary>All that the replica has sent.</summary>
    public IEnumerable<CalledMessage> Sent => _sent;

    public static async Task<ScriptedMember> StartAsync(RaftOptions? raft = null)
    {
        ScriptedMember member = new(raft ?? new RaftOptions());
        Membership membership = new([
            .. new[] { member.Replica.Self, Second, Third }.Select((id, at) => new Member(id, TestCluster.AddressOf(at), MemberRole.Voter)),
        ]);
        Entry first = new(new LogIndex(1), new Term(1), EntryKind.Membership, MembershipCodec.Encode(membership));
        await member.AppendAsync(Second, term: 1, previous: (0, 0), commit: 0, first);
        await member.UntilAsync(() => member.Node.Engine.IsMembershipInForce, ticks: true);
        await member.UntilAsync(() => member.Node.Engine.MayCampaign);
        await member.AppendAsync(Second, term: 1, previous: (1, 1));
        return member;
    }

    public static Entry Command(ulong index, ulong term, string text) =>
        new(new LogIndex(index), new Term(term), EntryKind.Command, Encoding.UTF8.GetBytes(text));

    public async Task RestartAsync()
    {
        await _cluster.KillAsync(0);
        Node = _cluster.Start(0, Disk.Wrap);
        await UntilAsync(() => Node.Engine.IsMembershipInForce, ticks: true);
    }

    public Task<AppendResponse> AppendAsync(
        MemberId from, ulong term, (ulong Index, ulong Term) previous, ulong commit = 0, params Entry[] entries) =>
        CallAsync<AppendResponse>(new AppendRequest(
            from, Replica.Self, new Term(term), new LogIndex(previous.Index), new Term(previous.Term), [.. entries], new LogIndex(commit)));

    /// <param name="transfer">The replica votes although it has just heard a leader.</param>
    public Task<VoteResponse> VoteAsync(
        MemberId from, ulong term, (ulong Index, ulong Term) last, bool preVote = false, bool transfer = true) =>
        CallAsync<VoteResponse>(
            new VoteRequest(from, Replica.Self, new Term(term), preVote, new LogIndex(last.Index), new Term(last.Term), transfer));

    /// <summary>Passes a request to the replica at once, and waits for its answer.</summary>
    public async Task<T> CallAsync<T>(Message request)
        where T : Message
    {
        ulong number = ++_calls;
        Replica.Receive(new CalledMessage(request.From, request.To, request.Term, number, IsAnswer: false, request));
        bool IsIt(CalledMessage call) => call.IsAnswer && call.Call == number;
        await UntilAsync(() => _sent.Any(IsIt));
        return (T)_sent.First(IsIt).Body;
    }

    /// <summary>Lets the replica campaign for term 2, and grants its pre-vote.</summary>
    public async Task CampaignAsync()
    {
        TimeoutNow request = new(Second, Replica.Self, new Term(1));
        Replica.Receive(new CalledMessage(request.From, request.To, request.Term, 0, IsAnswer: false, request));
        Grant(await RequestAsync<VoteRequest>(vote => vote.PreVote));
    }

    /// <summary>Elects the replica for term 2. Returns its first request, which asks whether a member has the entry of that term.</summary>
    public async Task<CalledMessage> ElectAsync()
    {
        await CampaignAsync();
        Grant(await RequestAsync<VoteRequest>(vote => !vote.PreVote));
        return await RequestAsync<AppendRequest>(static _ => true);
    }

    /// <summary>Makes the replica the leader of term 2, with a committed entry of that term.</summary>
    public async Task LeadAsync()
    {
        Accept(await ElectAsync());
        await UntilAsync(() => Replica.Status is var status && status.AppliedIndex == status.LastIndex);
    }

    /// <summary>Waits for the first such request to <see cref="Second"/>.</summary>
    public async Task<CalledMessage> RequestAsync<T>(Func<T, bool> isWanted)
        where T : Message
    {
        bool IsIt(CalledMessage call) => !call.IsAnswer && call.To == Second && call.Body is T body && isWanted(body);
        await UntilAsync(() => _sent.Any(IsIt));
        return _sent.First(IsIt);
    }

    public void Accept(CalledMessage call)
    {
        AppendRequest append = (AppendRequest)call.Body;
        (LogIndex last, Term lastTerm) = append.Entries is [.., var entry] ? (entry.Index, entry.Term)
            : (append.PreviousIndex, append.PreviousTerm);
        Answer(call, new AppendResponse(call.To, call.From, call.Term, true, last, default, lastTerm == call.Term ? lastTerm : default));
    }

    public void Answer(CalledMessage call, Message body) =>
        Replica.Receive(new CalledMessage(body.From, body.To, body.Term, call.Call, IsAnswer: true, body));

    /// <summary>Lets the time between two heartbeats pass.</summary>
    public void Beat() => _time.Advance(TestCluster.Heartbeat);

    /// <param name="ticks">Whether time passes meanwhile.</param>
    public Task UntilAsync(Func<bool> condition, bool ticks = false) =>
        _cluster.UntilAsync("the replica has the state that this test needs", condition, ticks ? TestCluster.Heartbeat : default);

    public ValueTask DisposeAsync()
    {
        Disk.Release();
        return _cluster.DisposeAsync();
    }

    public void Grant(CalledMessage call) =>
        Answer(call, new VoteResponse(call.To, call.From, call.Term, ((VoteRequest)call.Body).PreVote, Granted: true));
}
