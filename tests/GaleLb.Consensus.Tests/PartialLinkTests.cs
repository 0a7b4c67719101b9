using GaleLb.Consensus.Tests.Campaign;
using GaleLb.Consensus.Wire;
using GaleLb.State.Log;

namespace GaleLb.Consensus.Tests;

/// <summary>Replica 0 transfers the leadership to replica 1, while any of the four one-way links of replica 2 have failed.</summary>
[Trait("Category", "Extended")]
public sealed class PartialLinkTests : IDisposable
{
    private const int Third = 2;

    private static readonly string[] Links = ["02", "20", "12", "21"];

    private readonly string _directory = Directory.CreateTempSubdirectory("galelb-links-").FullName;
    private readonly TaskCompletionSource _preVoteAnswered = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile string _open = string.Join(' ', Links);
    private volatile bool _isThirdLate;

    /// <summary>The links that work, and whether the third replica has a later term. That would depose a leader that it talks to.</summary>
    public static TheoryData<string, bool> Cases()
    {
        TheoryData<string, bool> cases = [];
        for (int set = 0; set < 1 << Links.Length; set++)
        {
            string open = string.Join(' ', Links.Where((_, link) => (set & (1 << link)) != 0));
            cases.Add(open, false);
            if (!open.Contains("02 20", StringComparison.Ordinal))
                cases.Add(open, true);
        }

        return cases;
    }

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task TransferLeadershipAsync_ThirdVoterHasAnOldLog_TheSuccessorLeadsAndStays(string open, bool hasLaterTerm)
    {
        MemoryDisk[] disks = [.. Enumerable.Range(0, 3).Select(n => new MemoryDisk(Path.Combine(_directory, $"{n}"), static work => work))];
        await using TestCluster cluster = new(3)
        {
            OpenDisk = n => disks[n],
            Carry = Carry,
            Configure = static options => options with { Store = options.Store with { SegmentBytes = 64 << 10 } },
        };
        await cluster.StartAllAsync();
        await cluster.SettleAsync();
        _open = "";
        await cluster.WriteAsync("missed");
        await cluster.StopAsync(Third);
        if (hasLaterTerm)
            disks[Third].RaiseTerm();
        TestCluster.Node third = cluster.Start(Third), successor = cluster.Running.Single(n => n.Number == 1);
        _open = open;
        if (IsOpen(Third, 1))
            await AskForPreVoteAsync(third, successor);

        _isThirdLate = true;
        await cluster.TransferAsync(successor);
        _isThirdLate = false;

        Term term = successor.Engine.Term;
        await cluster.UntilAsync("the third replica follows if it can", () =>
            !successor.Replica.IsLeading || !IsOpen(1, Third) || !IsOpen(Third, 1) || third.Machine.Commands.Contains("missed"));
        (successor.Replica.IsLeading, successor.Engine.Term).Should().Be((true, term));
        await cluster.WriteAsync("after");
    }

    private bool IsOpen(int from, int to) => (from != Third && to != Third) || _open.Contains($"{from}{to}", StringComparison.Ordinal);

    private void Carry(int from, int to, Message message, Action deliver)
    {
        if (to == Third && message is CalledMessage { Body: VoteResponse })
            _preVoteAnswered.TrySetResult();
        // The successor wins with the vote of the former leader, before it has an answer of the third replica.
        if (IsOpen(from, to) && !(_isThirdLate && from == Third))
            deliver();
    }

    /// <summary>Sends what a replica without a leader sends after each election timeout.</summary>
    private Task AskForPreVoteAsync(TestCluster.Node from, TestCluster.Node to)
    {
        ReplicaStatus own = from.Replica.Status;
        VoteRequest request = new(own.Self, to.Replica.Self, own.Term, PreVote: true, own.LastIndex, own.LastTerm, Transfer: false);
        to.Replica.Receive(new CalledMessage(request.From, request.To, request.Term, ulong.MaxValue, IsAnswer: false, request));
        return _preVoteAnswered.Task.WaitAsync(TestCluster.Patience);
    }
}
