using GaleLb.State.Log;

namespace GaleLb.Consensus.Tests.Contract;

/// <content>The bootstrap of a cluster, changes of its members, and transfers of leadership.</content>
public sealed partial class ReplicaContractTests
{
    /// <summary>A cluster may be installed while one machine is down.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Start_OfTwoListedReplicas_FormsAClusterThatTheThirdJoins(bool isRestartedBefore)
    {
        await using TestCluster cluster = Create(3);
        cluster.Start(0);
        cluster.Start(1);
        await cluster.ElectAsync();
        await cluster.WriteAsync("one");
        cluster.Running.First().Replica.Status.Membership.Members.Should().ContainSingle(m => m.Vacant).Which.Address
            .Should().Be(TestCluster.AddressOf(2));
        if (isRestartedBefore)
        {
            await cluster.KillAsync(0, 1);
            cluster.Start(0);
            cluster.Start(1);
            await cluster.ElectAsync();
            await cluster.WriteAsync("two");
        }

        TestCluster.Node third = cluster.Start(2);

        await cluster.EventuallyAsync("it votes", () => third.Replica.Status.Membership.IsVoter(third.Replica.Self) ? "" : null);
        (await cluster.ReadAsync(2)).Should().Equal(isRestartedBefore ? ["one", "two"] : ["one"]);
        (await cluster.LeaderAsync()).Replica.Status.Membership.Members.Should().HaveCount(3).And.NotContain(m => m.Vacant);
        await cluster.SettleAsync();
        await cluster.KillAsync(0);
        await cluster.ElectAsync();
        await cluster.WriteAsync("three");
    }

    [Fact]
    public async Task ChangeMembershipAsync_MemberReplaced_NewOneHasTheLog()
    {
        await using TestCluster cluster = Create(3);
        await cluster.StartAllAsync();
        await cluster.WriteAsync("one");
        TestCluster.Node leader = await cluster.LeaderAsync();
        int number = (leader.Number + 1) % 3;
        MemberId old = cluster.Running.Single(n => n.Number == number).Replica.Self;
        await cluster.StopAsync(number);
        Directory.Delete(cluster.DirectoryOf(number), recursive: true);
        TestCluster.Node fresh = cluster.Start(number);

        await cluster.ChangeAsync(m => m.Find(old) is not null, m => m.Without(old));
        Member added = new(fresh.Replica.Self, TestCluster.AddressOf(number), MemberRole.Learner);
        await cluster.ChangeAsync(m => m.Find(added.Id) is null, m => m.With(added));

        (await cluster.ReadAsync(number)).Should().Equal("one");
        await cluster.EventuallyAsync("it votes", () => fresh.Replica.Status.Membership.IsVoter(added.Id) ? "" : null);
    }

    [Fact]
    public async Task ChangeMembershipAsync_NewMemberDoesNotAnswerYet_IsAddedAndVotesLater()
    {
        await using TestCluster cluster = Create(3);
        await cluster.StartAllAsync();
        await cluster.WriteAsync("one");
        TestCluster.Node leader = await cluster.LeaderAsync(), silent = cluster.Running.First(n => n != leader);
        Member member = leader.Replica.Status.Membership.Find(silent.Replica.Self)!;
        cluster.Cut(silent.Number);
        Task RemoveAsync() => cluster.ChangeAsync(m => m.Find(member.Id) is not null, m => m.Without(member.Id));
        Task AddAsync() => cluster.ChangeAsync(m => m.Find(member.Id) is null, m => m.With(member with { Role = MemberRole.Learner }));

        await RemoveAsync();
        await AddAsync();
        await cluster.WriteAsync("two");
        (await cluster.LeaderAsync()).Replica.Status.Membership.Find(member.Id)!.Role.Should().Be(MemberRole.Learner);
        // Sending the log to it does not prevent other changes.
        await RemoveAsync();
        await AddAsync();
        cluster.Cut(silent.Number, isCut: false);

        await cluster.EventuallyAsync("it votes", () => silent.Replica.Status.Membership.IsVoter(member.Id) ? "" : null);
        (await cluster.ReadAsync(silent.Number)).Should().Equal("one", "two");
    }

    [Fact]
    public async Task ChangeMembershipAsync_ClusterGrowsToFiveMembers_TwoMayFail()
    {
        await using TestCluster cluster = Create(3);
        await cluster.StartAllAsync();
        await cluster.WriteAsync("one");
        foreach (int number in (int[])[3, 4])
        {
            MemberId id = cluster.Start(number).Replica.Self;
            await cluster.ChangeAsync(
                m => m.Find(id) is null, m => m.With(new Member(id, TestCluster.AddressOf(number), MemberRole.Learner)));
            await cluster.EventuallyAsync("it votes", () => cluster.Running.All(n => n.Replica.Status.Membership.IsVoter(id)) ? "" : null);
        }

        int leader = (await cluster.LeaderAsync()).Number;
        await cluster.KillAsync(leader, (leader + 1) % 5);
        await cluster.ElectAsync();
        await cluster.WriteAsync("two");

        (await cluster.ReadAsync((leader + 2) % 5)).Should().Equal("one", "two");
    }

    [Fact]
    public async Task TransferLeadershipAsync_ToEachMember_ItLeads()
    {
        await using TestCluster cluster = new(3, time: new ManualTime());
        await cluster.StartAllAsync();
        await cluster.WriteAsync("before");
        foreach (TestCluster.Node next in cluster.Running.Reverse())
        {
            await cluster.SettleAsync();

            await cluster.TransferAsync(next);

            (await cluster.LeaderAsync()).Should().Be(next);
        }

        await cluster.WriteAsync("after");
    }

    [Fact]
    public async Task ChangeMembershipAsync_ObserverIsAdded_HasTheLogAndNoVote()
    {
        await using TestCluster cluster = Create(1);
        await cluster.StartAllAsync();
        await cluster.WriteAsync("one");
        MemberId id = cluster.Start(1).Replica.Self;

        await cluster.ChangeAsync(m => m.Find(id) is null, m => m.With(new Member(id, TestCluster.AddressOf(1), MemberRole.Observer)));

        (await cluster.ReadAsync(1)).Should().Equal("one");
        await cluster.KillAsync(1);
        await cluster.WriteAsync("without the observer");
    }

    [Fact]
    public async Task Introduced_ReplicaWithAnotherList_NoClusterFormsAndTheStatusNamesIt()
    {
        await using TestCluster cluster = Create(2);
        TestCluster.Node first = cluster.Start(0);
        first.Replica.Introduced(
            new PeerIntroduction(
                new MemberId(7), TestCluster.AddressOf(1), Empty: true, [TestCluster.AddressOf(1), TestCluster.AddressOf(4)]));

        await cluster.UntilAsync(
            "the status names it", () => first.Replica.Status.Bootstrap.Reason.Contains("its list differs", StringComparison.Ordinal));

        first.Replica.Status.Should().BeEquivalentTo(
            new { DirectoryEmpty = true, Role = RaftRole.Follower, Membership = Membership.Empty });
    }

    [Fact]
    public async Task ChangeMembershipAsync_ToAFollower_IsRefused()
    {
        await using TestCluster cluster = Create(3);
        await cluster.StartAllAsync();
        TestCluster.Node leader = await cluster.LeaderAsync(), follower = cluster.Running.First(n => n != leader);

        ProposalResult result = await follower.Replica.ChangeMembershipAsync(m => m.Without(follower.Replica.Self), CancellationToken.None)
            .WaitAsync(Patience);

        result.Outcome.Should().Be(ProposalOutcome.NotLeader);
    }
}
