using GaleLb.Consensus.Wire;
using GaleLb.State.Log;
using GaleLb.Storage;

namespace GaleLb.Consensus.Tests;

public sealed class DotNextReplicaTests
{
    [Fact]
    public async Task Leader_CutOff_StepsDownAndEndsReadsAfterAnElectionTimeout()
    {
        ManualTime time = new();
        await using TestCluster cluster = new(3, time: time);
        TestCluster.Node leader = await cluster.StartAllAsync();
        await cluster.WriteAsync("before");

        cluster.Cut(leader.Number);
        Task<ReadResult> read = leader.Replica.ReadBarrierAsync(CancellationToken.None);
        time.Advance(leader.Replica.ElectionTimeoutMax);
        leader.Replica.IsLeading.Should().BeTrue("a late answer is no reason to elect another leader");
        time.Advance(TestCluster.Heartbeat);

        (await read.WaitAsync(TestCluster.Patience)).Index.Should().BeNull();
        leader.Replica.IsLeading.Should().BeFalse();
    }

    /// <summary>A candidate that stops while it writes its vote makes DotNext fail for a moment.</summary>
    [Fact]
    [Trait("Category", "Extended")]
    public async Task Stop_WhileTheVoteIsWritten_ReadsOfTheStatusSucceed()
    {
        await using TestCluster cluster = new(1);
        for (int round = 0; round < 20; round++)
        {
            using ManualResetEventSlim writes = new(), mayWrite = new();
            TestCluster.Node candidate = cluster.Start(0, disk => new HookedDisk(disk)
            {
                Before = _ =>
                {
                    if (Thread.CurrentThread.Name != "dotnext-log")
                        return;
                    writes.Set();
                    mayWrite.Wait();
                },
            });
            writes.Wait(TestCluster.Patience).Should().BeTrue("a single member campaigns");
            Task stop = cluster.StopAsync(0);
            for (long until = Environment.TickCount64 + 5; Environment.TickCount64 < until;)
                candidate.Replica.IsLeading.Should().BeFalse();
            mayWrite.Set();
            await stop;
        }
    }

    [Fact]
    public async Task Open_ExportedDirectory_KeepsMemberAndLog()
    {
        await using TestCluster cluster = new(1);
        MemberId self = cluster.Start(0).Replica.Self;
        await cluster.WriteAsync("one");
        await cluster.StopAsync(0);
        Directory.Move(cluster.DirectoryOf(0), cluster.DirectoryOf(1));
        Export(cluster.DirectoryOf(1), cluster.DirectoryOf(0));

        cluster.Start(0).Replica.Self.Should().Be(self);
        await cluster.WriteAsync("two");

        (await cluster.ReadAsync(0)).Should().Equal("one", "two");
    }

    [Fact]
    public async Task Receive_BeforeTheStart_IsDropped()
    {
        await using TestCluster cluster = new(1);
        await using DotNextReplica replica = Open(
            cluster, new ReplicaOptions { Address = TestCluster.AddressOf(0), Addresses = [TestCluster.AddressOf(0)] });
        CalledMessage answer = new(
            new MemberId(2), replica.Self, new Term(1), 1, IsAnswer: true,
            new ReadIndexResponse(new MemberId(2), replica.Self, new Term(1), 1, null));

        replica.Receive(answer).Should().BeFalse();
    }

    [Fact]
    public async Task Receive_SnapshotAboveTheLimit_IsRefused()
    {
        await using TestCluster cluster = new(1);
        await using DotNextReplica replica = Open(cluster, new ReplicaOptions
        {
            Address = TestCluster.AddressOf(0),
            Addresses = [TestCluster.AddressOf(0), TestCluster.AddressOf(1)],
            Raft = new RaftOptions { SnapshotBytesMax = 10 },
        });
        TestKit.AwaitableObserver observer = new();
        replica.Start(new NoTransport(), observer);
        Task next = observer.NextAsync();
        SnapshotMetadata metadata = new(new LogIndex(5), new Term(1), Membership.Empty);

        replica.Receive(new CalledMessage(new MemberId(2), replica.Self, new Term(1), 1, IsAnswer: false,
            new SnapshotChunk(new MemberId(2), replica.Self, new Term(1), metadata, 0, 11, new byte[11])));

        await next.WaitAsync(TestCluster.Patience);
        observer.Notes.Should().ContainMatch("*11 bytes*at most 10*");
    }

    [Fact]
    public async Task Receive_CallForAnotherMember_IsDropped()
    {
        await using ScriptedMember member = await ScriptedMember.StartAsync();
        TimeoutNow request = new(ScriptedMember.Second, ScriptedMember.Third, new Term(1));

        member.Replica.Receive(new CalledMessage(request.From, request.To, request.Term, 0, IsAnswer: false, request)).Should().BeFalse();
    }

    [Fact]
    public async Task Open_DirectoryOfAnotherAddress_IsRefused()
    {
        await using TestCluster cluster = new(1, time: new ManualTime());
        cluster.StartAll();
        await cluster.WriteAsync("one");
        await cluster.StopAsync(0);

        FluentActions.Invoking(() => Open(cluster, new ReplicaOptions { Address = TestCluster.AddressOf(1), Addresses = [] }))
            .Should().Throw<StorageException>().WithMessage($"*belongs to member * at {TestCluster.AddressOf(0)}, but*");
    }

    [Fact]
    public async Task ChangeMembershipAsync_NoChangeOrAnAddressInUse_IsRefused()
    {
        await using TestCluster cluster = new(1);
        IReplica leader = (await cluster.StartAllAsync()).Replica;
        await cluster.WriteAsync("one");
        Member twin = new(new MemberId(2), TestCluster.AddressOf(0), MemberRole.Observer);

        ProposalResult same = await leader.ChangeMembershipAsync(members => members, CancellationToken.None);
        ProposalResult taken = await leader.ChangeMembershipAsync(members => members.With(twin), CancellationToken.None);

        same.Outcome.Should().NotBe(ProposalOutcome.Committed);
        taken.Outcome.Should().NotBe(ProposalOutcome.Committed);
        leader.Status.Membership.Members.Should().ContainSingle();
    }

    [Fact]
    public async Task ChangeMembershipAsync_RemovalOfTheLeader_LeavesThatToTheNextOne()
    {
        await using ScriptedMember member = await ScriptedMember.StartAsync();
        await member.LeadAsync();
        IReplica leader = member.Replica;
        await member.UntilAsync(() => leader.IsLeading);

        ProposalResult result = await leader.ChangeMembershipAsync(members => members.Without(leader.Self), CancellationToken.None)
            .WaitAsync(TestCluster.Patience);

        (result.Outcome, leader.IsLeading, member.Node.Engine.IsYielding).Should().Be((ProposalOutcome.NotLeader, false, true));
        leader.Status.Membership.Voters.Should().HaveCount(3);
    }

    [Fact]
    public async Task Status_OfAFollowerWhoseLeaderIsSilent_HasNoContact()
    {
        await using ScriptedMember member = await ScriptedMember.StartAsync();
        member.Replica.Status.LeaderContact.Should().BeTrue();

        for (int beat = 0; beat <= member.Replica.ElectionTimeoutMax / TestCluster.Heartbeat; beat++)
            member.Beat();

        member.Replica.Status.LeaderContact.Should().BeFalse();
    }

    [Fact]
    public async Task SinceLeaderBefore_AtAFollower_IsKnownOnlyForThePresentTerm()
    {
        await using ScriptedMember member = await ScriptedMember.StartAsync();
        TimeSpan? Since(ulong term) => member.Replica.SinceLeaderBefore(new Term(term));
        member.Beat();
        Since(2).Should().BeNull("the leader of term 1 may still be heard");

        await member.VoteAsync(ScriptedMember.Third, term: 2, last: (1, 1));
        Since(2).Should().Be(TestCluster.Heartbeat);

        for (int beat = 0; beat < 2; beat++)
        {
            await member.AppendAsync(ScriptedMember.Third, term: 2, previous: (1, 1));
            member.Beat();
        }
        Since(2).Should().Be(3 * TestCluster.Heartbeat);
        Since(1).Should().BeNull();
    }

    private static void Export(string from, string to)
    {
        using FileDisk source = FileDisk.Open(from), target = FileDisk.Open(to);
        ReplicaStore.Export(source, target);
    }

    private static DotNextReplica Open(TestCluster cluster, ReplicaOptions options) =>
        DotNextReplica.Open(
            options, FileDisk.Open(cluster.DirectoryOf(0)), new TestKit.RecordingMachine(), TimeProvider.System, new SystemRandomness());
}
