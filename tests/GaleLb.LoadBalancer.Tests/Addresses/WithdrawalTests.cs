using System.Net;
using GaleLb.Consensus;
using GaleLb.DataPlane;
using GaleLb.Decisions.Serving;
using GaleLb.LoadBalancer.Addresses;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Findings.Configuration;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using Microsoft.Extensions.Logging.Abstractions;

namespace GaleLb.LoadBalancer.Tests.Addresses;

/// <summary>An announced address has no node. It is withdrawn after 10 s, and announced after 30 s.</summary>
public sealed class WithdrawalTests : IAsyncDisposable
{
    private static readonly DataPlaneOptions Options = new() { MemberId = "m", PublicInterface = "pub", PrivateInterface = "priv" };

    private readonly NodeSide _side = new(services: "[[services]]\nname = 'web'\nport = 80\naddresses = ['192.0.2.1']");
    private readonly WithdrawalLeader _leader;

    public WithdrawalTests()
    {
        _side.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        _side.Apply(new ReplaceService(_side.State.Services["web"].Definition with { WithdrawAfterMs = 10_000 }));
        _leader = new(_side.Replica, _side.Store, _side.Cluster.Proposer, _side.Time, NullLogger<WithdrawalLeader>.Instance);
    }

    public async ValueTask DisposeAsync()
    {
        await _leader.DisposeAsync();
        await _side.DisposeAsync();
    }

    [Fact]
    public async Task Round_NodeComesAndGoes_EachChangeNeedsItsWholeTime()
    {
        (bool HasNode, int Seconds, bool IsAnnounced)[] steps =
        [
            (false, 9, true), (true, 1, true), (false, 9, true), (false, 1, false),
            (true, 29, false), (false, 1, false), (true, 29, false), (true, 1, true),
        ];
        foreach ((bool hasNode, int seconds, bool isAnnounced) in steps)
        {
            SetNode(hasNode);
            (await IsAnnouncedAfterAsync(seconds)).Should().Be(isAnnounced);
        }
    }

    [Theory]
    [InlineData(RaftRole.Follower, true)]
    [InlineData(RaftRole.Leader, false)]
    public async Task Round_LeadershipOrQuorumWasLost_TheTimeBeginsAgain(RaftRole role, bool hasContact)
    {
        await IsAnnouncedAfterAsync(9);
        (_side.Replica.Role, _side.Replica.HasLeaderContact) = (role, hasContact);
        (await IsAnnouncedAfterAsync(60)).Should().BeTrue();

        (_side.Replica.Role, _side.Replica.HasLeaderContact) = (RaftRole.Leader, true);
        (await IsAnnouncedAfterAsync(9)).Should().BeTrue();
        (await IsAnnouncedAfterAsync(1)).Should().BeFalse();
    }

    [Fact]
    public async Task Find_WithAndWithoutBgp_NamesTheAddressOrTheKey()
    {
        DataPlaneOptions routed = Options with { RoutesAddresses = true };
        WithdrawalFindings.Find(routed, _side.State).Should().BeEmpty();

        await IsAnnouncedAfterAsync(10);

        WithdrawalFindings.Find(routed, _side.State).Select(f => (f.Code, f.Service, f.Subject))
            .Should().Equal((FindingCode.AddressWithdrawn, "web", "192.0.2.1"));
        WithdrawalFindings.Find(Options, _side.State).Select(f => f.Code).Should().Equal(FindingCode.WithdrawalWithoutBgp);
    }

    /// <summary>Asks a new state machine each time, as after a restart.</summary>
    private async Task<bool> IsAnnouncedAfterAsync(int seconds)
    {
        await _leader.RunOnceAsync(CancellationToken.None);
        _side.Time.Advance(TimeSpan.FromSeconds(seconds));
        await _leader.RunOnceAsync(CancellationToken.None);
        ServingState started = new(new ServingSetup(SoleReplica.Id, AddressMode.Routed));
        ServingFacts facts = new(TimeSpan.Zero, _side.State, _side.Replica.Membership);
        return started.Next(facts).Decision.Routes!.Value.Single().IsOffered;
    }

    private void SetNode(bool isUp)
    {
        NodeRecord? node = _side.State.FindNode("a");
        if (isUp == node is { InRing: true })
            return;
        LogIndex seen = node?.LastChange ?? LogIndex.Zero;
        if (!isUp)
        {
            _side.Apply(new NodeDown("a", seen, DownReason.Leaving));
            return;
        }

        _side.Apply(new NodeRegister("a", seen, new(seen.Value + 1, IPAddress.Parse("10.98.2.11"), 0, 100, []), Serving: true));
        _side.Apply(new NodeRoutable("a", _side.Node("a").LastChange));
    }
}
