using System.Collections.Immutable;
using System.Net;
using GaleLb.Consensus;
using GaleLb.DataPlane.Addresses;
using GaleLb.Decisions.Leases;
using GaleLb.Decisions.Serving;
using GaleLb.LoadBalancer.Addresses;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using GaleLb.State.Services;
using Microsoft.Extensions.Logging.Abstractions;

namespace GaleLb.LoadBalancer.Tests.Addresses;

/// <summary>What a replica concludes from its disk, its probes and the introduction of another one, and what it warns of.</summary>
public sealed class ServingMonitorTests : IAsyncDisposable
{
    private static readonly ServiceReach Reached = new(2, 2, false), Recovering = new(2, 0, false), Unreached = new(2, 0, true);

    /// <summary>No probe has run, or clients have refuted those that have failed.</summary>
    private static readonly ServiceReach Unproven = Reached with { Span = ProbeSpan.Empty };

    private readonly LatestFitness _fitness = new();
    private readonly NodeSide _side = new();
    private readonly ServingMonitor _monitor;
    private ImmutableArray<AddressConflict> _conflicts = [];
    private ServiceReach _reach = Reached;
    private ServiceReach? _mail;
    private string[] _unprobed = [];
    private ClusterState _state = ClusterState.Empty;
    private string? _disk;
    private bool _hearsNoNode;
    private ulong _otherIndex = 7;

    public ServingMonitorTests()
    {
        TableView table = new(new ForwardingTable(new LogIndex(7), [], [], []) { Digest = "7" }, InKernel: true, null);
        _monitor = new ServingMonitor(
            new ServingSetup(SoleReplica.Id, AddressMode.Leased), Given.Status(() => _side.Replica.Status with { DiskFailure = _disk }),
            Given.State(() => _state), Given.View(() => table), _side.Network, _side.Plane.DataPlane, _fitness, _side.Time,
            NullLogger<ServingMonitor>.Instance)
        {
            Paths = Given.Reach(OwnReach, () => _hearsNoNode, unprobed: () => _unprobed),
            Public = null,
            Floating = null,
            ReadLocal = () => new LocalFacts(),
        };
    }

    private string[] Warnings => AddressFindings.Find(_fitness.View, _side.State, _conflicts, configured: null).Texts();

    public async ValueTask DisposeAsync()
    {
        await _monitor.DisposeAsync();
        await _side.DisposeAsync();
    }

    [Fact]
    public async Task Disk_FailsAndRecovers_IsOutdatedAfterSecondsAndUntilItHasCaughtUp()
    {
        (await RunAsync(1, Reached)).View.Own.IsCurrent.Should().BeTrue();
        (_disk, _otherIndex) = ("full", 9);
        (await RunAsync(2, Reached)).View.Own.Should().Match<ReplicaFitness>(own => !own.IsCurrent && !own.IsOutdated);
        (await RunAsync(2, Reached)).Decision.Unfitness.Should().Contain("its disk takes no writes");

        _disk = null;
        (await RunAsync(20, Reached)).View.Own.IsOutdated.Should().BeTrue("it is still behind");
        _otherIndex = 7;
        (await RunAsync(1, Reached)).Should().Match<LatestFitness>(now => now.View.Own.IsCurrent && now.Decision.Unfitness == null);
    }

    [Fact]
    public async Task Disk_HasRoomNowAndThen_StaysOutdated()
    {
        _disk = "full";
        await RunAsync(4, Reached);

        _disk = null;

        (await RunAsync(9, Reached)).View.Own.IsOutdated.Should().BeTrue();
    }

    /// <summary>The other one runs a release that reports no fitness.</summary>
    [Fact]
    public async Task Replica_HasFaultsButNoBetterOneIsKnown_WarnsAndStaysReady()
    {
        await RunAsync(1, other: null);
        (_disk, _reach) = ("full", Unreached);

        (await RunAsync(10, other: null)).Decision.Unfitness.Should().BeNull();
        Warnings.Should().ContainSingle().Which.Should().StartWith("this replica reaches no node of service web;");
    }

    [Fact]
    public async Task Nodes_AnswerOnlyTheOtherReplica_IsUnfitUntilTheyAnswerReliably()
    {
        _reach = Unreached;
        (await RunAsync(3, Reached)).Decision.Unfitness.Should().Be("this replica reaches no node, and another one does");
        Warnings.Should().ContainSingle();

        _reach = Recovering;
        (await RunAsync(1, Reached)).Decision.Unfitness.Should().NotBeNull();
        _reach = Reached;
        (await RunAsync(1, Reached)).Decision.Unfitness.Should().BeNull();
        Warnings.Should().BeEmpty();
    }

    /// <summary>A firewall may pass only the packets of clients.</summary>
    [Fact]
    public async Task Nodes_HaveNeverAnsweredAnyReplica_AreNoWarning()
    {
        _reach = Unreached;

        (await RunAsync(3, Unreached)).Decision.Unfitness.Should().BeNull();
        Warnings.Should().BeEmpty();
    }

    [Fact]
    public async Task Conflicts_OfOneMachine_AreOneWarning()
    {
        _conflicts =
            [.. Enumerable.Range(1, 7).Select(n => new AddressConflict(IPAddress.Parse($"192.0.2.{n}"), "02:00:00:00:00:07", "pub"))];

        await RunAsync(3, Reached);

        Warnings.Should().ContainSingle().Which.Should()
            .Match("another machine, 02:00:00:00:00:07 on pub, also answers for 192.0.2.1, *, 192.0.2.5 and 2 more; *");
        AddressFindings.Find(_fitness.View, _side.State, _conflicts, configured: null).Single().Subjects.Should().HaveCount(7);
        AddressFindings.Find(_fitness.View, _side.State, _conflicts, configured: null, nodeAt: mac => $"w{mac[^1]}").Texts()
            .Should().ContainMatch("*keepalived. That machine is the node w7");
        AddressFindings.Find(_fitness.View, _side.State, _conflicts, configured: null, otherLeader: "an image").Texts()
            .Should().ContainMatch("*and 2 more; an image");
    }

    [Theory]
    [InlineData("its file differs", true)]
    [InlineData(null, false)]
    public async Task BetterReplica_IsRefusedOrLost_NoLongerReplacesThisOne(string? refusal, bool isReachable)
    {
        _reach = Unreached;
        await RunAsync(3, Reached);
        _side.Directory.Update("127.0.0.2:9090", r => r with { Refusal = refusal, IntroducedAt = isReachable ? r.IntroducedAt : 0 });

        await _monitor.RunOnceAsync(CancellationToken.None);

        _fitness.Decision.Unfitness.Should().BeNull();
    }

    [Fact]
    public async Task Replica_WithoutALeader_IsNotCurrent()
    {
        _side.Replica.HasLeaderContact = false;

        (await RunAsync(1, Reached)).View.Own.IsCurrent.Should().BeFalse();
    }

    [Theory]
    [InlineData("", true)]
    [InlineData("it has a leader", false)]
    [InlineData("a node outside the sample answers", false)]
    [InlineData("few probes have failed", false)]
    [InlineData("probes have failed everywhere before", false)]
    [InlineData("only clients of the other have passed before", false)]
    [InlineData("only probes of others have ever passed", false)]
    [InlineData("it has sent no probe before", false)]
    [InlineData("the other replica is stopped", false)]
    public async Task PrivateNetwork_SeemsLost_IsCutOffOnlyWithAllEvidenceAndUntilALeaderReturns(string doubt, bool isCutOff)
    {
        _reach = doubt switch
        {
            "only probes of others have ever passed" => Unreached,
            "it has sent no probe before" => Unproven,
            _ => Reached,
        };
        await RunAsync(1, Reached);
        _reach = doubt == "few probes have failed" ? Recovering : Unreached;
        await RunAsync(1, doubt switch
        {
            "probes have failed everywhere before" => Unreached,
            "only clients of the other have passed before" => Unproven,
            _ => Reached,
        });

        _side.Replica.HasLeaderContact = doubt == "it has a leader";
        _hearsNoNode = doubt != "a node outside the sample answers";
        _side.AdvanceWithoutPeers(TimeSpan.FromSeconds(20));
        if (doubt == "the other replica is stopped")
        {
            _side.AddMember(new MemberId(0x22), "127.0.0.2:9090");
            _side.Directory.Update("127.0.0.2:9090", peer => peer with { PortClosedAt = _side.Time.GetTimestamp() });
        }

        await _monitor.RunOnceAsync(CancellationToken.None);
        (_fitness.View.CutOff.Contains("web"), _fitness.Decision.Unfitness is not null).Should().Be((isCutOff, isCutOff));

        _side.Replica.HasLeaderContact = true;
        (await RunAsync(1, Unreached)).View.CutOff.Should().BeEmpty();
    }

    /// <summary>The leader can be the last to count as lost, and another replica can be cut off together with this one.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task PrivateNetwork_IsLostWhileALeaderOrAPeerIsLeft_StillKnowsThatProbesHadPassed(bool isLeaderLeft)
    {
        await RunAsync(1, Reached);
        (_reach, _side.Replica.HasLeaderContact) = (Unreached, isLeaderLeft);
        _side.AdvanceWithoutPeers(TimeSpan.FromSeconds(20));
        await (isLeaderLeft ? _monitor.RunOnceAsync(CancellationToken.None).AsTask() : RunAsync(1, Unreached));

        (_hearsNoNode, _side.Replica.HasLeaderContact) = (true, false);
        await _monitor.RunOnceAsync(CancellationToken.None);

        _fitness.View.CutOff.Should().Equal("web");
    }

    /// <summary>A node gets one probe every 10 s, so many of its services wait minutes for their first one.</summary>
    [Theory]
    [InlineData("unprobed", true)]
    [InlineData("unprobed without a leader", false)]
    [InlineData("unprobed with UDP", false)]
    [InlineData("failed", false)]
    [InlineData("refuted", false)]
    public async Task PrivateNetwork_IsLostBeforeAProbeOfAServiceHasPassed_CutsItOffOnlyIfItHadNone(string mail, bool isCutOff)
    {
        Protocol protocol = mail == "unprobed with UDP" ? Protocol.Udp : Protocol.Tcp;
        _state = _state with { Services = _state.Services.Add("web", Service("web", Protocol.Tcp)).Add("mail", Service("mail", protocol)) };
        _mail = mail == "failed" ? Unreached : Unproven;
        _unprobed = mail.StartsWith("unprobed", StringComparison.Ordinal) ? ["mail"] : [];
        _side.Replica.HasLeaderContact = mail != "unprobed without a leader";
        await RunAsync(1, Reached);

        (_reach, _mail, _unprobed, _hearsNoNode, _side.Replica.HasLeaderContact) = (Unreached, Unreached, [], true, false);
        _side.AdvanceWithoutPeers(TimeSpan.FromSeconds(20));
        await _monitor.RunOnceAsync(CancellationToken.None);

        _fitness.View.CutOff.Should().BeEquivalentTo(isCutOff ? ["web", "mail"] : ["web"]);
        (_fitness.Decision.Unfitness is not null).Should().Be(isCutOff, "it stays ready while it may serve a service");
    }

    [Fact]
    public async Task Rank_AnotherReplicaPassesOnAThirdOne_IsAHandicapOfThisReplica()
    {
        _side.AddMember(new MemberId(0x22), "127.0.0.2:9090");
        _side.AddMember(new MemberId(0x33), "127.0.0.3:9090");
        await RunAsync(1, Reached);
        _side.Network.HandicapsOf(SoleReplica.Id).Should().Be(Handicaps.None);

        _side.Directory.Find(new MemberId(0x22))!.Introduction!.Relayed.Add(new Rpc.V1.Introduction { MemberId = 0x33 });
        await _monitor.RunOnceAsync(CancellationToken.None);

        _side.Network.HandicapsOf(SoleReplica.Id).Should().Be(Handicaps.MissesBalancer);
        FitnessCodec.Read(new() { Fitness = FitnessCodec.Write(_fitness.View.Own) }).Should().Match<ReplicaFitness>(
            own => own.Rank == LeaderRank.MissesBalancer && own.Calls.Single() == new MemberId(0x22));
    }

    private static ServiceRecord Service(string name, Protocol protocol) => new()
    {
        Ring = new RingId(1),
        Definition = new(name, [], 80, protocol, ForwardingMode.L4, HashPolicy.FiveTuple, 80),
        Endpoints = [],
        LastChange = LogIndex.Zero,
    };

    private static ImmutableSortedDictionary<string, ServiceReach> Web(ServiceReach reach) =>
        ImmutableSortedDictionary<string, ServiceReach>.Empty.Add("web", reach);

    private ImmutableSortedDictionary<string, ServiceReach> OwnReach() => _mail is { } mail ? Web(_reach).Add("mail", mail) : Web(_reach);

    /// <param name="other">What the other replica reports each second.</param>
    private async Task<LatestFitness> RunAsync(int seconds, ServiceReach? other)
    {
        for (int second = 0; second < seconds; second++)
        {
            _side.Time.Advance(TimeSpan.FromSeconds(1));
            _side.Meet(new Rpc.V1.Introduction
            {
                MemberId = 0x22,
                Address = "127.0.0.2:9090",
                KernelIndex = _otherIndex,
                Fitness = other is { } reach ? FitnessCodec.Write(new ReplicaFitness(true, true, false, Web(reach), LogIndex.Zero)) : null,
            });
            await _monitor.RunOnceAsync(CancellationToken.None);
        }

        return _fitness;
    }
}
