using GaleLb.Consensus.Wire;
using GaleLb.State.Log;

namespace GaleLb.Consensus.Tests;

/// <summary>A majority elects a leader although some of it have missed changes of members. Replica 0 leads first, and then fails.</summary>
[Trait("Category", "Extended")]
public sealed class MissedChangeTests
{
    [Theory]
    [InlineData(1000)]
    [InlineData(4)]
    public async Task Election_AVoterHasMissedTheMoveOfAMember_IsWonByTheNewMember(int snapshotEntries)
    {
        await using TestCluster cluster = new(3, new SnapshotPolicy { EntriesMax = snapshotEntries, TrailingEntries = 1 });
        await StartAsync(cluster);
        MemberId leaving = NodeOf(cluster, 2).Replica.Self;
        await cluster.KillAsync(1);
        await AddAsync(cluster, 3);
        await cluster.ChangeAsync(members => members.Find(leaving) is not null, members => members.Without(leaving));
        for (int i = 0; i < 8; i++)
            await cluster.WriteAsync($"{i}");
        await cluster.ReadAsync(3);
        await cluster.KillAsync(0, 2);
        cluster.Start(1);

        await ElectAsync(cluster, 3);

        await ShouldWorkAsync(cluster);
    }

    [Fact]
    public async Task Election_AVoterHasMissedTheGrowthToFive_IsWonByANewMember()
    {
        await using TestCluster cluster = new(3);
        await StartAsync(cluster);
        await cluster.KillAsync(1);
        await AddAsync(cluster, 3);
        await AddAsync(cluster, 4);
        await cluster.SettleAsync();
        await cluster.KillAsync(0, 2);
        cluster.Start(1);

        await ElectAsync(cluster, 4);

        await ShouldWorkAsync(cluster);
    }

    /// <summary>Replica 2 becomes the third voter. One of the two followers does not get that entry.</summary>
    [Theory]
    [InlineData(1, 2)]
    [InlineData(2, 1)]
    public async Task Election_AVoterHasMissedOnlyAPromotion_IsWonByTheOther(int stale, int candidate)
    {
        await using TestCluster cluster = new(2) { Carry = Withhold(members => members.Voters.Length == 3, [stale]) };
        await StartAsync(cluster);
        TestCluster.Node learner = cluster.Start(2);
        await (await cluster.LeaderAsync()).Replica.ChangeMembershipAsync(members => members.With(LearnerOf(learner)), default);
        await cluster.UntilAsync("one has the promotion", () => NodeOf(cluster, candidate).Replica.Status.Membership.Voters.Length == 3);
        await cluster.KillAsync(0);
        NodeOf(cluster, stale).Replica.Status.Membership.Voters.Should().HaveCount(2);

        await ElectAsync(cluster, candidate);

        await ShouldWorkAsync(cluster);
    }

    /// <summary>With that entry, the removed member would neither campaign nor vote for the two that lack it.</summary>
    [Fact]
    public async Task Election_NoRemainingFollowerHasTheRemovalOfAMember_IsWonWithTheVoteOfThatMember()
    {
        int withheld = 0;
        await using TestCluster cluster = new(4)
        {
            Carry = Withhold(members => members.Voters.Length == 3, [1, 2], () => Interlocked.Increment(ref withheld)),
        };
        await StartAsync(cluster);
        MemberId leaving = NodeOf(cluster, 3).Replica.Self;
        _ = (await cluster.LeaderAsync()).Replica.ChangeMembershipAsync(members => members.Without(leaving), default);
        await cluster.UntilAsync("several requests are lost", () => Volatile.Read(ref withheld) > 6);
        await cluster.KillAsync(0);

        await ElectAsync(cluster, 1);

        await ShouldWorkAsync(cluster);
    }

    [Fact]
    public async Task Removal_Committed_ReachesTheRemovedMember()
    {
        await using TestCluster cluster = new(3);
        await StartAsync(cluster);
        IReplica leaving = NodeOf(cluster, 2).Replica;

        await cluster.ChangeAsync(members => members.Find(leaving.Self) is not null, members => members.Without(leaving.Self));

        await cluster.UntilAsync("it knows that it is no member", () => leaving.Status.Membership.Find(leaving.Self) is null);
    }

    private static TestCluster.Node NodeOf(TestCluster cluster, int number) => cluster.Running.Single(node => node.Number == number);

    private static Member LearnerOf(TestCluster.Node node) =>
        new(node.Replica.Self, TestCluster.AddressOf(node.Number), MemberRole.Learner);

    /// <summary>Loses the messages of replica 0 to some replicas, from the first one that has a certain membership.</summary>
    private static Action<int, int, Message, Action> Withhold(Func<Membership, bool> isWithheld, int[] stale, Action? lost = null)
    {
        bool isCut = false;
        bool IsIt(Entry entry) => entry.Kind == EntryKind.Membership && isWithheld(MembershipCodec.Decode(entry.Payload.Span));
        return (from, to, message, deliver) =>
        {
            if (message is CalledMessage { Body: AppendRequest request } && request.Entries.Any(IsIt))
                Volatile.Write(ref isCut, true);
            if (Volatile.Read(ref isCut) && from == 0 && stale.Contains(to))
                lost?.Invoke();
            else
                deliver();
        };
    }

    private static async Task StartAsync(TestCluster cluster)
    {
        await cluster.StartAllAsync();
        await cluster.WriteAsync("before");
        await cluster.SettleAsync();
    }

    private static async Task AddAsync(TestCluster cluster, int number)
    {
        TestCluster.Node node = cluster.Start(number);
        await cluster.ChangeAsync(members => members.Find(node.Replica.Self) is null, members => members.With(LearnerOf(node)));
        await cluster.UntilAsync("it votes", () => node.Replica.Status.Membership.IsVoter(node.Replica.Self));
        await cluster.WriteAsync($"with {number}");
    }

    /// <summary>Unlike <see cref="TestCluster.ElectAsync"/>, this does not wait until all know the candidate.</summary>
    private static async Task ElectAsync(TestCluster cluster, int number)
    {
        TestCluster.Node candidate = NodeOf(cluster, number);
        await cluster.DrainAsync();
        await cluster.UntilAsync(
            "all use their members", () => candidate.Engine.MayCampaign && cluster.Running.All(node => node.Engine.IsMembershipInForce));
        await candidate.Engine.CampaignAsync();
        await cluster.UntilAsync($"replica {number} leads", () => candidate.Replica.IsLeading);
    }

    private static async Task ShouldWorkAsync(TestCluster cluster)
    {
        await cluster.WriteAsync("after");
        foreach (TestCluster.Node node in cluster.Running)
            (await cluster.ReadAsync(node.Number)).Should().StartWith("before").And.EndWith("after");
    }
}
