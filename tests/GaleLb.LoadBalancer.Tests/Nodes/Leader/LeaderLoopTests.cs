using System.Collections.Immutable;
using GaleLb.Consensus;
using GaleLb.Decisions.Health;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Tests.Nodes.Leader;

public sealed class LeaderLoopTests
{
    private static readonly (string, string) One = ("n1", "10.98.2.101");
    private static readonly (string, string) Two = ("n2", "10.98.2.102");
    private static readonly MemberId Second = new(0x22);

    [Fact]
    public async Task Round_NotLeading_ProposesNothing()
    {
        await using NodeSide side = new(founded: false);
        side.Replica.Role = RaftRole.Follower;

        await side.RoundAsync();

        side.Store.AppliedIndex.Should().Be(LogIndex.Zero);
        side.Told.Lines.Should().BeEmpty("nothing was tried either");
    }

    [Fact]
    public async Task Round_NewCluster_BootstrapsItOnceWithTheFilesSettings()
    {
        await using NodeSide side = new(founded: false, checksTimeout: "7s");

        await side.RoundAsync();
        ClusterId founded = side.State.ClusterId;
        await side.RoundAsync();
        LogIndex versionRaised = side.Store.AppliedIndex;
        await side.RoundAsync();

        side.State.IsBootstrapped.Should().BeTrue();
        side.State.NodeHealth.ChecksTimeoutMs.Should().Be(7000);
        side.State.ClusterId.Should().Be(founded);
        side.Store.AppliedIndex.Should().Be(versionRaised, "there is nothing more to say");
    }

    [Fact]
    public async Task Round_NodeHeard_IsRegisteredAndRoutedAfterItsPasses()
    {
        await using NodeSide side = new();

        await side.RunAsync(1.9, One);
        side.Node("n1").Phase.Should().Be(NodePhase.Probing);
        await side.RunAsync(1.2, One);

        side.Node("n1").Phase.Should().Be(NodePhase.Routable);
    }

    /// <summary>A follower receives the heartbeats of one of the nodes.</summary>
    [Fact]
    public async Task Round_ServiceByLeastLoad_LowersTheShareOfTheNodeWithMostConnections()
    {
        await using NodeSide side = new();
        await side.RunAsync(1);
        ServiceDefinition service = side.State.FindService("default")!.Definition;
        side.Replica.Apply(new ReplaceService(service with { Scheduler = Scheduler.LeastLoad })).IsOk.Should().BeTrue();
        HeartbeatObservation slow = new()
        {
            Node = "n3",
            Instance = 1,
            Address = "10.98.2.103",
            Weight = 100,
            Status = (uint)Rpc.V1.ServingStatus.Serving,
            Load = 500,
        };

        for (int second = 0; second < 20; second++)
        {
            side.Registry.Hear(NodeSide.Heartbeat("n1", "10.98.2.101") with { Load = 50 });
            side.Registry.Hear(NodeSide.Heartbeat("n2", "10.98.2.102") with { Load = 60 });
            side.Registry.Receive(new MemberId(0x22), new ObservationBatch { Heartbeats = { slow }, NextWithinMs = 2000 });
            await side.RunAsync(1);
        }

        side.Node("n3").LoadShare.Should().BeInRange(70, 90, "the ring changes slowly");
        (side.Node("n1").LoadShare, side.Node("n2").LoadShare).Should().Be((100, 100));
    }

    [Fact]
    public async Task Round_NobodyConfirmsTheLeader_DoesNotLeadUntilConfirmed()
    {
        await using NodeSide side = new();
        side.Replica.Confirms = false;
        side.Hear("n1", "10.98.2.101");

        await side.RoundAsync();
        side.State.Nodes.Should().BeEmpty("what earlier leaders committed may not be applied here yet");
        side.Health.Liveness("n1").Should().BeNull();
        side.Replica.Confirms = true;
        await side.RunAsync(1.1, One);

        side.Node("n1").Phase.Should().Be(NodePhase.Probing);
    }

    [Fact]
    public async Task Round_LeadershipLost_ResignsAndStartsOverWhenItIsBack()
    {
        await using NodeSide side = new();
        await side.RunAsync(1.9, One);
        side.Replica.Role = RaftRole.Follower;
        await side.RoundAsync();
        side.Health.Liveness("n1").Should().BeNull();

        side.Replica.Role = RaftRole.Leader;
        await side.RoundAsync();
        await side.RunAsync(1.9, One);

        side.Node("n1").Phase.Should().Be(NodePhase.Probing, "passes start at 0 with every new leader");
        side.Health.Liveness("n1")!.Value.Passes.Should().Be(2);
    }

    [Fact]
    public async Task BecomeLeader_TimeoutGotShorterAMomentAgo_WaitsAsLongAsTheFormerLeader()
    {
        await using NodeSide side = new();
        side.Replica.Role = RaftRole.Follower;
        foreach ((string name, string address) in new[] { One, Two })
        {
            side.Replica.Apply(new NodeRegister(name, LogIndex.Zero, NodeSide.Heartbeat(name, address).Description, Serving: true)).IsOk
                .Should().BeTrue();
            side.Replica.Apply(new NodeRoutable(name, side.Node(name).LastChange)).IsOk.Should().BeTrue();
        }
        await side.RoundAsync();
        side.Replica.Apply(new StageSettings(new FileSettings(SampleOptions.Of(checksTimeout: "500ms")).Cluster)).IsOk.Should().BeTrue();
        side.Replica.Apply(new SwitchSettings(side.State.Staged!.Index)).IsOk.Should().BeTrue();
        await side.RoundAsync();

        side.Replica.Role = RaftRole.Leader;
        await side.RunAsync(1.9, One, Two);

        side.State.Tally.Routable.Should().Be(2, "nodes beat once a second until they are told otherwise");
        await side.RunAsync(0.4, One);
        side.Node("n2").Phase.Should().Be(NodePhase.Down);
    }

    [Fact]
    public async Task Round_ProposalIsNotCommitted_IsDecidedAgainAtOnce()
    {
        await using NodeSide side = new();
        await side.RoundAsync();
        side.Hear("n1", "10.98.2.101");
        side.Replica.Refuses = ProposalOutcome.Busy;
        await side.RoundAsync();
        side.State.Nodes.Should().BeEmpty();

        side.Replica.Refuses = null;
        await side.RoundAsync();

        side.Node("n1").Phase.Should().Be(NodePhase.Probing);
        side.Told.Lines.Should().ContainSingle(line => line.Contains("not committed (Busy)"));
    }

    [Fact]
    public async Task Round_MoreDecisionsThanAreAppliedInOneGo_TakesAsManyEntriesAsNeeded()
    {
        const int nodes = 600;
        await using NodeSide side = new();
        await side.RoundAsync();
        LogIndex before = side.Store.AppliedIndex;
        for (int i = 0; i < nodes; i++)
            side.Hear($"n{i}", $"10.99.{i / 250}.{i % 250 + 1}");

        await side.RoundAsync();

        side.State.Nodes.Should().HaveCount(nodes);
        side.Store.AppliedIndex.Value.Should().Be(before.Value + 3);
    }

    [Fact]
    public async Task Round_DecisionsOfMoreThanAMessageHolds_TakeSeveralEntries()
    {
        await using NodeSide side = new();
        await side.RoundAsync();
        LogIndex before = side.Store.AppliedIndex;
        ImmutableArray<string> services =
            [.. Enumerable.Range(0, NodeDescription.ServicesMax).Select(n => $"{n:D3}".PadRight(NameRules.ShortNameMax, 'x'))];
        for (int i = 1; i <= 40; i++)
        {
            Heartbeat heard = NodeSide.Heartbeat($"n{i}", $"10.99.0.{i}");
            side.Registry.Hear(heard with { Description = heard.Description with { Services = services } });
        }

        await side.RoundAsync();

        side.State.Nodes.Should().HaveCount(40);
        side.Store.AppliedIndex.Value.Should().Be(before.Value + 2, "they take 1.3 MB");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task BecomeLeader_AgesOfTheOthers_CountOnlyWhenAllReportThem(bool tells)
    {
        await using PeerDouble peer = await PeerDouble.StartAsync(Second);
        await using NodeSide side = await NodeSide.LinkedToAsync(peer);
        await side.RunAsync(4, One, Two);
        side.Replica.Role = RaftRole.Follower;
        await side.RoundAsync();
        side.Time.Advance(TimeSpan.FromSeconds(3));
        LastHeardResponse ages = new();
        ages.Ages.Add(new NodeAge { Node = "n2", Instance = 1, AgeMs = 3_000 });
        peer.Heard = tells ? ages : null;

        side.Replica.Role = RaftRole.Leader;
        await side.RunAsync(2.9, One);

        side.Node("n2").Phase.Should().Be(tells ? NodePhase.Down : NodePhase.Routable);
        side.Told.Lines.Any(line => line.Contains($"{peer.Address} did not report the heartbeats")).Should().Be(!tells);
        await side.RunAsync(3, One);
        side.Node("n2").Phase.Should().Be(NodePhase.Down, "a whole checks_timeout has passed");
        side.Node("n1").Phase.Should().Be(NodePhase.Routable);
    }

    [Fact]
    public async Task Round_StagedSettings_AreSwitchedToOnceEveryVotersFileSaysSo()
    {
        await using NodeSide side = new(checksTimeout: "7s");
        FileSettings former = new(SampleOptions.Of(checksTimeout: "5s"));
        side.Replica.Membership = new Membership(
            [new Member(SoleReplica.Id, SoleReplica.Address, MemberRole.Voter), new Member(Second, "10.98.2.2:9090", MemberRole.Voter)]);
        side.Replica.Apply(new StageSettings(former.Cluster)).IsOk.Should().BeTrue();
        side.Replica.Apply(new SwitchSettings(side.State.Staged!.Index)).IsOk.Should().BeTrue();
        side.Replica.Apply(new StageSettings(side.File.Cluster)).IsOk.Should().BeTrue();

        await side.RoundAsync();
        side.State.NodeHealth.ChecksTimeoutMs.Should().Be(5000, "nobody knows the other voter's file");
        side.Meet(new Introduction { MemberId = Second.Value, Address = "10.98.2.2:9090", ConfigDigest = former.Digest });
        await side.RoundAsync();
        side.State.NodeHealth.ChecksTimeoutMs.Should().Be(5000, "it is the former one");
        side.Meet(new Introduction { MemberId = Second.Value, Address = "10.98.2.2:9090", ConfigDigest = side.File.Digest });
        await side.RoundAsync();

        side.State.NodeHealth.ChecksTimeoutMs.Should().Be(7000);
        side.State.Staged.Should().BeNull();
        side.Told.Lines.Should().ContainSingle(line => line.Contains("they are in effect"));
    }

    [Fact]
    public async Task Round_StagedSettingsBesideAServiceInTheirPlace_AreSwitchedToOnceItHasGone()
    {
        await using NodeSide side = new();
        side.Replica.Apply(new StageSettings(new FileSettings(SampleOptions.Of(clientsPort: 8081)).Cluster)).IsOk.Should().BeTrue();
        side.Replica.Apply(new SwitchSettings(side.State.Staged!.Index)).IsOk.Should().BeTrue();
        side.Replica.Apply(new StageSettings(side.File.Cluster)).IsOk.Should().BeTrue();
        ServiceDefinition service = side.File.Cluster.Services.Single();
        side.Replica.Apply(new AddService(service with { Name = "late" })).IsOk.Should().BeTrue("nothing is at that port yet");
        await side.RunAsync(1);
        LogIndex refused = side.Store.AppliedIndex;
        await side.RunAsync(1);
        side.Store.AppliedIndex.Should().Be(refused, "it would be refused again");
        side.Told.Lines.Should().ContainSingle(line => line.Contains("cannot take effect") && line.Contains("'late'"));

        side.Replica.Apply(new RemoveService("late")).IsOk.Should().BeTrue();
        await side.RunAsync(1.1);

        side.State.Staged.Should().BeNull();
        side.State.FindService(service.Name)!.Definition.Should().Be(service);
    }

    [Fact]
    public async Task Round_WallClockJumps_ChangesNothing()
    {
        await using NodeSide side = new();
        await side.RunAsync(4, One, Two);
        LogIndex steady = side.Store.AppliedIndex;

        foreach (int days in new[] { 3650, -3650, 0 })
        {
            side.Time.SetWrong(TimeSpan.FromDays(days));
            await side.RunAsync(3, One, Two);
        }

        side.Store.AppliedIndex.Should().Be(steady, "nothing depends on the time of day");
        side.Replica.Apply(new BanNode("n2", 10_000, "test", Force: false)).IsOk.Should().BeTrue();
        side.Time.SetWrong(TimeSpan.FromDays(1));
        await side.RunAsync(9, One, Two);
        side.Node("n2").Phase.Should().Be(NodePhase.Blacklisted);
        await side.RunAsync(2, One, Two);
        side.Node("n2").Phase.Should().NotBe(NodePhase.Blacklisted);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Round_BarrierFailsOrEndsInAnotherTerm_ProposesNothing(bool termChanges)
    {
        await using NodeSide side = new(founded: false);
        if (termChanges)
            side.Engine.ChangeTermDuringBarrier();
        else
            side.Engine.FailBarriers();

        await side.RoundAsync();

        side.Store.AppliedIndex.Should().Be(LogIndex.Zero);
    }

    [Fact]
    public async Task Round_OnAWitness_NeitherBeginsNorCompletesTheBootstrap()
    {
        await using NodeSide side = new(founded: false, isWitness: true);
        await side.RoundAsync();
        side.State.IsBootstrapped.Should().BeFalse();

        BootstrapPartly(side);
        await side.RunAsync(1);

        side.State.IsBootstrapIncomplete.Should().BeTrue();
        side.Plane.Sharing.Balancers.Should().BeEmpty();
    }

    [Fact]
    public async Task Round_RestOfTheBootstrapIsRefused_SaysSoOnce()
    {
        await using NodeSide side = new(founded: false, services: "[[services]]\nname = 'db'\nport = 5432\nproxy_protocol = true");
        BootstrapPartly(side);
        side.Apply(new AddService(side.File.Cluster.Services[0] with { Name = "late", ProxyProtocol = false }));

        await side.RunAsync(1);

        side.Told.Lines.Should().ContainSingle().Which.Should().Contain("the others cannot be added");
    }

    [Fact]
    public async Task Round_RestOfTheBootstrapNeedsALaterVersion_WaitsForIt()
    {
        await using NodeSide side = new(founded: false, services: "[[services]]\nname = 'db'\nport = 5432\nproxy_protocol = true");
        side.AddMember(Second, "127.0.0.2:9090");
        await side.RunAsync(1);

        side.Replica.Membership = side.Replica.Membership.Without(Second);
        await side.RunAsync(1);

        side.State.Services.Keys.Should().Equal("db");
        side.Told.Lines.Should().BeEmpty();
    }

    [Theory]
    [InlineData("7s", MemberRole.Observer, false, 7000)]
    [InlineData("7s", MemberRole.Voter, true, 7000)]
    [InlineData("9s", MemberRole.Observer, false, 5000)]
    public async Task Round_StagedSettings_WaitForTheLeadersFileButNotForObserversOrPlaceholders(
        string own, MemberRole role, bool isVacant, long expected)
    {
        await using NodeSide side = new(founded: false, checksTimeout: own);
        side.Apply(new Bootstrap(new ClusterId(0xC1), 42, SampleOptions.Of().ToClusterSettings()));
        side.Apply(new StageSettings(SampleOptions.Of(checksTimeout: "7s").ToClusterSettings()));
        side.AddMember(Second, "127.0.0.2:9090", role, isVacant);

        await side.RoundAsync();

        side.State.NodeHealth.ChecksTimeoutMs.Should().Be(expected);
    }

    [Fact]
    public async Task Round_BatchIsNotCommitted_DecidesAllOfItAgainAtOnce()
    {
        await using NodeSide side = new();
        await side.RoundAsync();
        side.Replica.Refuses = ProposalOutcome.Busy;
        await side.RunAsync(0.1, One, Two);

        side.Replica.Refuses = null;
        await side.RoundAsync();

        side.State.Nodes.Should().HaveCount(2);
    }

    private static void BootstrapPartly(NodeSide side) => side.Replica.Apply(
        new CommandEnvelope(new Bootstrap(new ClusterId(0xC1), 42, side.File.Cluster.For(1))) { Origin = Bootstrap.PartialOrigin });
}
