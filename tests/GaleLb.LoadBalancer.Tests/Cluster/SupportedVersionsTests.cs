using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Peers;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Log;
using Microsoft.Extensions.Logging.Abstractions;

namespace GaleLb.LoadBalancer.Tests.Cluster;

public sealed class SupportedVersionsTests
{
    private const uint Floor = ClusterState.StateVersionFloor;

    private static readonly MemberId One = new(0x11);
    private static readonly Member Two = new(new MemberId(0x22), "10.98.2.2:9090", MemberRole.Voter);
    private static readonly Member Three = new(new MemberId(0x33), "10.98.2.3:9090", MemberRole.Learner);
    private static readonly Membership All = new([new Member(One, "10.98.2.1:9090", MemberRole.Voter), Two, Three]);
    private static readonly Membership WithPlaceholder =
        All.Without(Three.Id).With(new Member(new MemberId(0x44), Three.Address, MemberRole.Voter, Vacant: true));
    private static readonly ClusterState Old = ClusterState.Empty;

    private readonly PeerDirectory _directory = new();

    [Fact]
    public void Due_WhenEveryMemberCanApplyIt_IsTheHighestVersion()
    {
        ReportVersion(Two, ClusterState.StateVersionMax);
        ReportVersion(Three, ClusterState.StateVersionMax + 1);

        Due(Old, All).Should().Be(ClusterState.StateVersionMax);
        Due(Old with { StateVersion = ClusterState.StateVersionMax }, All).Should().BeNull();
    }

    [Fact]
    public void Due_WhileAMemberIsOfAnOlderRelease_IsNone()
    {
        ReportVersion(Two, ClusterState.StateVersionMax);
        ReportVersion(Three, Floor);

        Due(Old with { StateVersion = Floor }, All).Should().BeNull();
    }

    [Fact]
    public void Due_WhileAMemberHasSaidNothing_IsNone()
    {
        ReportVersion(Two, ClusterState.StateVersionMax);

        Due(Old, All).Should().BeNull();
    }

    [Theory]
    [InlineData(ClusterState.StateVersionMax)]
    [InlineData(Floor)]
    public void Due_WhileAMemberIsVacant_IsWhatTheOthersSupport(uint version)
    {
        ReportVersion(Two, version);

        Due(Old, WithPlaceholder).Should().Be(version);
    }

    /// <summary>The placeholder is removed before its replica is added.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Due_OlderReplicaIsAboutToJoin_IsWhatItSupports(bool hasPlaceholder)
    {
        ReportVersion(Two, ClusterState.StateVersionMax);
        ReportVersion(Three, Floor);

        Due(Old, hasPlaceholder ? WithPlaceholder : All.Without(Three.Id), [.. _directory.All]).Should().Be(Floor);
    }

    [Fact]
    public void Due_OlderReplicaIsRefused_DoesNotWaitForIt()
    {
        ReportVersion(Two, ClusterState.StateVersionMax);
        ReportVersion(Three, Floor);
        _directory.Update(Three.Address, record => record with { Refusal = "the configurations differ" });

        Due(Old, WithPlaceholder, [.. _directory.All]).Should().Be(ClusterState.StateVersionMax);
    }

    [Fact]
    public void Due_Alone_IsTheHighestVersion() =>
        Due(Old, All.Without(Two.Id).Without(Three.Id)).Should().Be(ClusterState.StateVersionMax);

    [Fact]
    public void Rehearsed_WithoutTheVariable_IsWhatThisReleaseApplies() =>
        SupportedVersions.Rehearsed(_ => null, NullLogger.Instance).Should().Be(ClusterState.StateVersionMax);

    [Fact]
    public void Rehearsed_OlderVersion_IsThatOne() =>
        SupportedVersions.Rehearsed(_ => $"{Floor}", NullLogger.Instance).Should().Be(Floor);

    [Theory]
    [InlineData("10")]
    [InlineData("99")]
    [InlineData("-1")]
    [InlineData("one")]
    public void Rehearsed_NoVersionOfThisRelease_IsRefusedByName(string text) =>
        FluentActions.Invoking(() => SupportedVersions.Rehearsed(_ => text, NullLogger.Instance))
        .Should().Throw<InvalidDataException>().WithMessage(
            $"GALE_STATE_VERSION_MAX: \"{text}\"; expected {Floor} to {ClusterState.StateVersionMax}");

    [Fact]
    public void Due_OnALeaderOfAnOlderRelease_IsNone()
    {
        ReportVersion(Two, ClusterState.StateVersionMax);
        ReportVersion(Three, ClusterState.StateVersionMax);

        SupportedVersions.Due(Old with { StateVersion = Floor }, ownMax: Floor, All, One, _directory, []).Should().BeNull();
    }

    private uint? Due(ClusterState state, Membership members, params PeerRecord[] running) =>
        SupportedVersions.Due(state, ClusterState.StateVersionMax, members, One, _directory, running);

    private void ReportVersion(Member member, uint version) => _directory.Update(
        member.Address,
        record => record with { Introduction = new Introduction { MemberId = member.Id.Value, StateVersionMax = version } });
}
