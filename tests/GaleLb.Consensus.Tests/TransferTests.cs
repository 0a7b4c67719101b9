using System.Collections.Concurrent;
using GaleLb.Consensus.Wire;
using GaleLb.State.Log;

namespace GaleLb.Consensus.Tests;

[Trait("Category", "Extended")]
public sealed class TransferTests
{
    [Fact]
    public async Task Start_OfASingleReplica_LeadsWithoutAnElectionTimeout()
    {
        await using TestCluster cluster = new(1, time: new ManualTime());
        cluster.StartAll();

        await cluster.WriteAsync("one");
    }

    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    public async Task TransferLeadershipAsync_ToEachMember_ItLeadsWithoutAnElectionTimeout(int count)
    {
        ManualTime time = new();
        ConcurrentQueue<Action> requests = new();
        bool isLed = false;
        await using TestCluster cluster = new(count, time: time)
        {
            Carry = (_, _, message, deliver) =>
            {
                if (Volatile.Read(ref isLed) && message is CalledMessage { Body: VoteRequest })
                    requests.Enqueue(deliver);
                else
                    deliver();
            },
        };
        await cluster.StartAllAsync();
        Volatile.Write(ref isLed, true);

        // The requests of the pre-vote and of the vote each arrive after another heartbeat of the leader.
        // A late request of the first election may be among them.
        async Task VoteAsync()
        {
            for (int ballot = 0; ballot < 2; ballot++)
            {
                await cluster.UntilAsync("the successor has asked all", () => requests.Count >= count - 1);
                time.Advance(TestCluster.Heartbeat);
                for (int left = count - 1; left > 0 && requests.TryDequeue(out Action? deliver); left--)
                    deliver();
            }
        }

        foreach (TestCluster.Node next in cluster.Running.Reverse())
        {
            await cluster.SettleAsync();
            await cluster.BeatAsync(2);
            await cluster.TransferAsync(next, VoteAsync);
            (await cluster.LeaderAsync()).Should().Be(next);
            await cluster.WriteAsync("more");
        }
    }

    /// <summary>With that entry, the others would refuse the successor. Leases would end during the ordinary election.</summary>
    [Fact]
    public async Task TransferLeadershipAsync_AProposalComesMeanwhile_ItIsLeftToTheSuccessor()
    {
        ConcurrentQueue<Action> requests = new();
        await using TestCluster cluster = new(3, time: new ManualTime())
        {
            Carry = (_, _, message, deliver) =>
            {
                if (message is CalledMessage { Body: TimeoutNow })
                    requests.Enqueue(deliver);
                else
                    deliver();
            },
        };
        await cluster.StartAllAsync();
        await cluster.SettleAsync();
        TestCluster.Node leader = await cluster.LeaderAsync();

        await cluster.TransferAsync(cluster.Running.First(n => n != leader), async () =>
        {
            await cluster.UntilAsync("the leader asks its successor", () => !requests.IsEmpty);
            ProposalResult result = await leader.Replica.ProposeAsync("late"u8.ToArray(), default).WaitAsync(TestCluster.Patience);
            result.Outcome.Should().Be(ProposalOutcome.NotLeader);
            requests.Single()();
        });

        await cluster.WriteAsync("late");
    }

    /// <summary>A leader that is about to stop would be elected again, and the others would wait for two elections.</summary>
    [Fact]
    public async Task TransferLeadershipAsync_TheSuccessorEndsTheTermButLoses_LetsTheOthersCampaignFirst()
    {
        await using ScriptedMember member = await ScriptedMember.StartAsync();
        await member.LeadAsync();
        Task<bool> transfer = member.Replica.TransferLeadershipAsync(ScriptedMember.Second, CancellationToken.None);

        (await member.VoteAsync(ScriptedMember.Second, term: 3, last: (1, 1))).Granted.Should().BeFalse();

        member.Replica.IsLeading.Should().BeFalse();
        member.Node.Engine.IsYielding.Should().BeTrue();
        await member.UntilAsync(() => transfer.IsCompleted, ticks: true);
    }

    [Fact]
    public async Task TransferLeadershipAsync_IsCancelled_TheLeaderTakesProposalsAgain()
    {
        await using ScriptedMember member = await ScriptedMember.StartAsync();
        await member.LeadAsync();
        LogIndex last = member.Replica.Status.LastIndex;

        Task transfer = member.Replica.TransferLeadershipAsync(ScriptedMember.Third, new CancellationToken(canceled: true));
        await transfer.Invoking(t => t).Should().ThrowAsync<OperationCanceledException>();
        _ = member.Replica.ProposeAsync("one"u8.ToArray(), CancellationToken.None);

        await member.UntilAsync(() => member.Replica.Status.LastIndex > last);
    }

    /// <summary>DotNext then still names the former leader as the leader.</summary>
    [Fact]
    public async Task TransferLeadershipAsync_TheLeaderLearnsTheNextTermFromAnAnswer_KnowsNoLeaderUntilItHearsTheSuccessor()
    {
        int unreachable = -1;
        await using TestCluster cluster = new(3, time: new ManualTime())
        {
            Carry = (_, to, message, deliver) =>
            {
                if (to != Volatile.Read(ref unreachable) || message is CalledMessage { IsAnswer: true })
                    deliver();
            },
        };
        await cluster.StartAllAsync();
        await cluster.WriteAsync("one");
        await cluster.SettleAsync();
        TestCluster.Node leader = await cluster.LeaderAsync();
        MemberId next = cluster.Running.First(n => n != leader).Replica.Self;
        Volatile.Write(ref unreachable, leader.Number);

        Task<bool> transfer = leader.Replica.TransferLeadershipAsync(next, CancellationToken.None);

        await cluster.UntilAsync("the successor leads", () => cluster.Running.Any(n => n != leader && n.Replica.IsLeading));
        // A heartbeat that is not accepted leads to a round.
        await cluster.BeatAsync(3);
        await cluster.UntilAsync("the leader steps down", () => !leader.Replica.IsLeading);
        leader.Replica.Status.Leader.Should().Be(MemberId.None);
        (await leader.Replica.ProposeAsync("two"u8.ToArray(), CancellationToken.None)).Leader.Should().Be(MemberId.None);
        Volatile.Write(ref unreachable, -1);
        await cluster.BeatAsync(2);
        await cluster.UntilAsync("it hears the successor", () => leader.Replica.Status.Leader == next);
        (await cluster.BeatUntilAsync(transfer)).Should().BeTrue();
    }

    [Fact]
    public async Task TransferLeadershipAsync_AtAFollower_IsRefused()
    {
        await using ScriptedMember member = await ScriptedMember.StartAsync();

        Task<bool> transfer = member.Replica.TransferLeadershipAsync(ScriptedMember.Third, CancellationToken.None);

        (await transfer.WaitAsync(TestCluster.Patience)).Should().BeFalse();
    }

    [Fact]
    public async Task TransferLeadershipAsync_SuccessorLacksEntriesAndIsSilent_WaitsForItAndThenStepsDown()
    {
        await using ScriptedMember member = await ScriptedMember.StartAsync();
        await member.LeadAsync();
        await member.UntilAsync(() => member.Replica.IsLeading);

        Task<bool> transfer = member.Replica.TransferLeadershipAsync(ScriptedMember.Third, CancellationToken.None);

        member.Sent.Should().NotContain(call => call.Body is TimeoutNow);
        await member.UntilAsync(() => transfer.IsCompleted, ticks: true);
        (await transfer, member.Replica.IsLeading).Should().Be((false, false));
    }

    [Theory]
    [InlineData(2, 0)]
    [InlineData(3, 1)]
    public async Task TimeoutNow_OfAnotherTermOrMember_IsIgnored(ulong from, ulong term)
    {
        await using ScriptedMember member = await ScriptedMember.StartAsync();
        TimeoutNow request = new(new MemberId(from), member.Replica.Self, new Term(term));

        member.Replica.Receive(new CalledMessage(request.From, request.To, request.Term, 0, IsAnswer: false, request));

        member.Node.Engine.IsSuccessorIn(new Term(1), preVote: true).Should().BeFalse();
        (await member.AppendAsync(ScriptedMember.Second, term: 1, previous: (1, 1))).Accepted.Should().BeTrue();
    }
}
