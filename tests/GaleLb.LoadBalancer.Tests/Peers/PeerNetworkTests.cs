using System.Net;
using GaleLb.Consensus;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;
using Grpc.Core;

namespace GaleLb.LoadBalancer.Tests.Peers;

public sealed class PeerNetworkTests : IAsyncDisposable
{
    private const string Own = "127.0.0.1:9090";
    private const string Other = "10.98.2.2:9090";
    private readonly ToldLogger<PeerNetwork> _told = new();
    private readonly PeerDirectory _directory = new();
    private readonly ManualTime _time = new();
    private readonly PeerNetwork _network;
    private readonly SoleReplica _replica;
    private readonly List<PeerIntroduction> _introduced = [];

    public PeerNetworkTests()
    {
        // The list contains only this replica, so that it connects to no other.
        ReplicaIdentity identity = new(IPEndPoint.Parse(Own), [Own], "10.98.2.1:5555", "1.0");
        _network = new PeerNetwork(identity, _directory, tls: null, _time, _told) { ConnectionTimeout = TimeSpan.FromMinutes(2) };
        StateStore store = new(new LogClock(new ManualTime()));
        _replica = new(store) { Membership = Membership.Empty };
        _network.Start(
            SoleReplica.Id,
            new PeerHandshake(
                identity, new FileSettings(SampleOptions.Of(enforce: true)), _replica, store, Given.EmptyTable, Given.Heard(() => [])),
            _introduced.Add, addReport: _ => { });
    }

    public ValueTask DisposeAsync() => _network.DisposeAsync();

    [Fact]
    public void Met_OtherConfiguration_LogsEachDifferingKeyWithBothValuesOnce()
    {
        Introduction theirs = With(SampleOptions.Of(checksTimeout: "7s", clientsPort: 9000, enforce: true));

        _network.ProcessHandshake(theirs, dialled: null).Should().BeFalse();
        _network.ProcessHandshake(theirs, Other).Should().BeFalse();

        _told.Lines.Should().HaveCount(4, "it introduces itself again and again, and is told of once");
        _told.Lines.First().Should().StartWith($"Replica {Other} is refused: the configurations of {Own} and {Other} differ");
        _told.Lines.Skip(1).Should().Equal(
            $"  node_health.checks_timeout: here 5000, at {Other} 7000",
            $"  services.default.port: here 8080, at {Other} 9000",
            $"  services.default.target_port: here 8080, at {Other} 9000");
        _introduced.Should().BeEmpty();
    }

    [Fact]
    public void Met_KeyThatOneSideLacks_SaysNotSet()
    {
        Introduction theirs = With(SampleOptions.Of(enforce: true));
        theirs.Settings.Remove(theirs.Settings.Single(s => s.Key == "node_health.min_routable"));
        theirs.ConfigDigest = "another";

        _network.ProcessHandshake(theirs, dialled: null).Should().BeFalse();

        _told.Lines.Should().Contain($"  node_health.min_routable: here 0, at {Other} (not set)");
    }

    [Fact]
    public void Met_ConfigurationAgreesAgain_IsAdmittedAndSaysSo()
    {
        _network.ProcessHandshake(With(SampleOptions.Of(checksTimeout: "7s", enforce: true)), dialled: null).Should().BeFalse();

        _network.ProcessHandshake(With(SampleOptions.Of(enforce: true)), dialled: null).Should().BeTrue();

        _told.Lines.Last().Should().Be($"Replica {Other} is accepted again");
        _introduced.Should().ContainSingle();
    }

    [Fact]
    public void Met_RefusedByTheOtherSide_SaysItsWords()
    {
        Introduction theirs = With(SampleOptions.Of(enforce: true));
        theirs.Refusal = "your file is not ours";

        _network.ProcessHandshake(theirs, Other).Should().BeFalse();

        _told.Lines.Should().Equal($"Replica {Other} is refused: your file is not ours");
    }

    [Fact]
    public void Met_CallOfAPeerThatRefusesThisReplica_StaysRefusedUntilItsAnswerChanges()
    {
        Introduction call = With(SampleOptions.Of(enforce: true));
        Introduction refusal = new(call) { Refusal = "your address belongs to another member" };

        for (int i = 0; i < 3; i++)
        {
            _network.ProcessHandshake(refusal, Other);
            _network.Answer(call).Refusal.Should().BeEmpty("this replica has nothing against the other");
        }

        _told.Lines.Should().ContainSingle();
        _introduced.Should().NotBeEmpty("an empty replica must know that a cluster exists");
        _network.ProcessHandshake(call, Other).Should().BeTrue();
    }

    [Fact]
    public void SinceMet_PeerHasCalled_IsTheTimeSinceThen()
    {
        _time.Advance(TimeSpan.FromSeconds(1));
        _network.SinceMet(Other).Should().BeNull();

        _network.ProcessHandshake(With(SampleOptions.Of(enforce: true)), dialled: null);

        _time.Advance(TimeSpan.FromMilliseconds(800));
        _network.SinceMet(Other).Should().Be(TimeSpan.FromMilliseconds(800));
    }

    [Fact]
    public void SinceMet_PeerWasLost_IsNull()
    {
        _time.Advance(TimeSpan.FromSeconds(1));
        _network.ProcessHandshake(With(SampleOptions.Of(enforce: true)), dialled: null);

        _network.Lost(Other, Status.DefaultCancelled);

        _network.SinceMet(Other).Should().BeNull();
    }

    /// <summary>Two invitations of the same replica overlap, or the caller disconnects before the entry is committed.</summary>
    [Fact]
    public async Task EndInvitation_OfAMemberThatAnotherAdmitted_StaysLinkedToIt()
    {
        await using WaitingReplica waiting = await new WaitingReplica(new Introduction { MemberId = 0x99, Empty = true }).StartAsync();
        Membership before = new([new Member(SoleReplica.Id, Own, MemberRole.Voter)]);
        _network.Follow(before);
        await _network.InviteAsync(waiting.Address, CancellationToken.None);

        _network.Follow(before.With(new Member(new MemberId(0x99), waiting.Address, MemberRole.Learner)));
        await _network.EndInvitationAsync(waiting.Address, admitted: false);

        _network.Links.Should().ContainSingle().Which.Address.Should().Be(waiting.Address);
        _network.Follow(before);
        _network.Links.Should().BeEmpty();
    }

    [Theory]
    [InlineData("", 2, true)]
    [InlineData("", 3, false)]
    [InlineData("your file is not ours", 0, false)]
    public void Reports_OfAPeer_CountOnlyWhileItIsAcceptedAndReachable(string refusal, int secondsAgo, bool counts)
    {
        MemberId id = new(0x22);
        _network.ProcessHandshake(new(With(SampleOptions.Of())) { Refusal = refusal, KernelIndex = 7, TakesFlows = true }, Other);

        _time.Advance(TimeSpan.FromSeconds(secondsAgo));

        (_network.KernelIndexOf(id, _replica) == new LogIndex(7)).Should().Be(counts);
        (_network.ConfigDigestOf(id) is not null).Should().Be(counts);
        _network.TakesFlows(_directory.Find(id)!).Should().Be(counts);
    }

    [Fact]
    public void KernelIndex_OfAPeerWithEntriesThatThisReplicaLacks_CountsOnlyIfItLeads()
    {
        MemberId id = new(0x22);
        _network.ProcessHandshake(new(With(SampleOptions.Of())) { KernelIndex = 7, CommittedIndex = 7 }, Other);
        _network.KernelIndexOf(id, _replica).Should().Be(LogIndex.Zero);

        (_replica.Role, _replica.Follows) = (RaftRole.Follower, id);
        _network.KernelIndexOf(id, _replica).Should().Be(new LogIndex(7));
    }

    [Theory]
    [InlineData(0UL)]
    [InlineData(1UL)]
    public void Met_APeer_TellsTheEngineOfItsLogAndCluster(ulong known)
    {
        _network.ProcessHandshake(new(With(SampleOptions.Of())) { KernelIndex = known, LoggedClusterId = known, LastIndex = 9 }, Other);

        _introduced.Select(peer => (peer.HasHadLeader, peer.IsOfSameCluster, peer.End.Index.Value))
            .Should().Equal((known > 0, known > 0, 9UL));
    }

    /// <summary>The machine has booted 30 s ago, and its replica started 1 s ago. The token 2 is of a container on the same host.</summary>
    [Theory]
    [InlineData(1UL, 0, false)]
    [InlineData(1UL << 32, 29, true)]
    [InlineData(1UL << 32, 30, false)]
    [InlineData(2UL, 0, true)]
    [InlineData(2UL, 1, false)]
    public void Met_AnotherMachineOfAMember_IsADuplicateIfItRanWhileTheFirstWasHeard(ulong token, int silence, bool isDuplicate)
    {
        _network.ProcessHandshake(new(With(SampleOptions.Of())) { Machine = new() { Token = 1, Mac = "first" } }, Other);
        _time.Advance(TimeSpan.FromSeconds(silence));

        RunningMachine next = new() { Token = token, Mac = "second", BootAgeMs = 30_000, StartAgeMs = 1000 };
        _network.ProcessHandshake(new(With(SampleOptions.Of())) { Machine = next }, Other);

        _network.Duplicates.Findings.Select(f => (f.Subject, f.Severity, f.Message.Split("address ")[^1]))
            .Should().Equal(isDuplicate ? [(Other, Severity.Risk, "second took the place of first")] : []);
        _time.Advance(TimeSpan.FromMinutes(10));
        _network.Duplicates.Findings.Select(f => f.Severity).Should().Equal(isDuplicate ? [Severity.Note] : []);
        _time.Advance(TimeSpan.FromDays(1));
        _network.Duplicates.Findings.Should().BeEmpty();
    }

    [Fact]
    public void Met_CallOfANewReplicaAtTheAddressOfOneThatRefused_IsAccepted()
    {
        _network.ProcessHandshake(new(With(SampleOptions.Of())) { Refusal = "another cluster" }, Other);

        _network.ProcessHandshake(new(With(SampleOptions.Of())) { MemberId = 0x99 }, dialled: null).Should().BeTrue();
    }

    [Fact]
    public void Lost_Repeatedly_IsLoggedOnce()
    {
        _network.ProcessHandshake(With(SampleOptions.Of()), Other);

        _network.Lost(Other, Status.DefaultCancelled);
        _network.Lost(Other, Status.DefaultCancelled);

        _told.Lines.Should().ContainSingle().Which.Should().StartWith($"Replica {Other} cannot be reached");
        _introduced.Should().ContainSingle();
    }

    [Theory]
    [InlineData(6, false)]
    [InlineData(7, true)]
    [InlineData(20, true)]
    public void Peer_ThatCallsAndCannotBeCalled_IsNamedOnceIfThatLasts(int calls, bool isNamed)
    {
        CallOneWay(calls);

        _network.IsAvailableBothWays(_directory.Find(Other)).Should().Be(!isNamed);
        string[] expected = isNamed ? [$"{Other} runs, but accepts no connections from 127.0.0.1"] : [];
        _network.Findings.Texts().Should().Equal(expected, (warning, text) => warning.Contains(text, StringComparison.Ordinal));
    }

    [Fact]
    public void Peer_ThatCanBeCalledAgain_IsAvailable()
    {
        CallOneWay();

        _network.ProcessHandshake(With(SampleOptions.Of()), Other);

        _network.IsAvailableBothWays(_directory.Find(Other)).Should().BeTrue();
        _directory.Find(Other)!.HasCallFailed.Should().BeFalse();
    }

    [Fact]
    public void Peer_ThatHasStoppedCalling_IsNotSaidToRun()
    {
        CallOneWay();

        _time.Advance(TimeSpan.FromSeconds(6));

        _network.FindObstacle(_directory.Find(Other)).Should().BeNull();
        _network.Lost(Other, Status.DefaultCancelled);
        _network.Lost(Other, Status.DefaultCancelled);
        _told.Lines.Should().ContainSingle(line => line.Contains("cannot be reached", StringComparison.Ordinal));
    }

    [Fact]
    public void Peer_ThatCallsAgainAfterAPause_GetsTimeToBeCalled()
    {
        CallOneWay(calls: 1);
        _time.Advance(TimeSpan.FromSeconds(6));

        _network.Answer(With(SampleOptions.Of()));

        _network.IsAvailableBothWays(_directory.Find(Other)).Should().BeTrue();
    }

    [Fact]
    public void Peer_WhosePortAcceptsConnections_IsNotBlamedOnAFirewall()
    {
        CallOneWay();

        _network.Diagnosed(Other, new Status(StatusCode.DeadlineExceeded, ""));

        _network.Findings.Texts().Should().BeEmpty();
        _network.FindObstacle(_directory.Find(Other)).Should().Contain("does not answer");
    }

    [Fact]
    public Task Invite_OwnAddress_IsRefused() =>
        _network.Invoking(n => n.InviteAsync(Own, CancellationToken.None)).Should().ThrowAsync<RpcException>().WithMessage("*itself*");

    [Fact]
    public async Task Link_AfterIntroductionsAndFailures_WaitsAtMostASecondAndLeavesRepetitionsToTheCaller()
    {
        await using PeerDouble peer = await PeerDouble.StartAsync(new MemberId(0x22));
        ReplicaIdentity identity = new(IPEndPoint.Parse(Own), [Own, peer.Address], "10.98.2.1:5555", "1.0");
        await using NodeSide side = new();
        await using PeerNetwork network = new(identity, _directory, null, _time, _told) { ConnectionTimeout = TimeSpan.FromMinutes(2) };
        peer.Introduced = () => throw new RpcException(new Status(StatusCode.Unavailable, "starting"));
        network.Start(SoleReplica.Id, side.Cluster.PeerHandshake, _ => { }, addReport: _ => { });

        await WaitsAsync(0, 100);
        await WaitsAsync(100, 200);
        await WaitsAsync(200, 400);
        await WaitsAsync(400, 800);
        await WaitsAsync(800, 1000);
        peer.Introduced = () => { };
        await WaitsAsync(1000, 500);
        await WaitsAsync(500, 700);
        await WaitsAsync(700, 1000);
        await WaitsAsync(900, 100);
        network.Answer(peer.Introduction);
        await WaitsAsync(100, 1100);
        await WaitsAsync(1000, 100);
        // After a failure, only a call of this side shows that the way is open.
        network.Lost(peer.Address, Status.DefaultCancelled);
        network.Answer(peer.Introduction);
        await WaitsAsync(100, 1000);

        Task WaitsAsync(int afterMs, int nextMs)
        {
            _time.Advance(TimeSpan.FromMilliseconds(afterMs));
            return _time.UntilDueAsync(TimeSpan.FromMilliseconds(nextMs)).WaitAsync(TimeSpan.FromMinutes(2));
        }
    }

    private void CallOneWay(int calls = 7)
    {
        for (int call = 0; call < calls; call++)
        {
            _time.Advance(TimeSpan.FromSeconds(1));
            _network.Lost(Other, Status.DefaultCancelled);
            _network.Answer(With(SampleOptions.Of()));
        }
    }

    private static Introduction With(Configuration.Options.LoadBalancerOptions options)
    {
        FileSettings file = new(options);
        Introduction said = new()
        {
            MemberId = 0x22,
            Address = Other,
            StateVersionMax = Given.Newest,
            ConfigDigest = file.Digest,
            EnforceSingleConfiguration = file.Enforce,
        };
        said.Settings.AddRange(file.List.Select(s => new Setting { Key = s.Key, Value = s.Value }));
        return said;
    }
}
