using GaleLb.Consensus;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State.Access;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Cluster;

/// <summary>A letter is an address, and the id of the member there. This replica is "a".</summary>
public sealed class JoinPolicyTests
{
    /// <param name="members">With marks: ? is silent, L a learner, O an observer, V a placeholder.</param>
    /// <param name="answering">Empty replicas, with marks: R is refused, D has data, M has the member's id.</param>
    [Theory]
    [InlineData("a b c?", "a b c", "cR", "c for c")]
    [InlineData("a b c", "a b c", "cR", null)]
    [InlineData("a b c?", "a b c", "cD", null)]
    [InlineData("a b c?", "a b c", "cM", null)]
    [InlineData("a b c?", "a b", "cR", null)]
    [InlineData("a b c?O", "a b c", "cR", null)]
    [InlineData("a b c?V", "a b c", "c", null)]
    [InlineData("a b c?L", "a b c", "cR", "c for c")]
    [InlineData("a b c?", "a b d", "d", "d for c")]
    [InlineData("a b c?", "a b d", "dR", null)]
    [InlineData("a b? c", "a b d", "d", null)]
    [InlineData("a b c?", "b d e", "d", null)]
    [InlineData("a b c?O", "a b d", "d", "d for ")]
    [InlineData("a", "a b c", "b c", "b for ")]
    [InlineData("a", "a b c", "b cR", null)]
    [InlineData("a", "a b", "b", "b for ")]
    [InlineData("a bL", "a b c", "c", null)]
    [InlineData("a b c d?", "a b c d e", "dR e", "e for ")]
    public void Next_TheseReplicas_IsOneSafeChange(string members, string listed, string answering, string? expected)
    {
        ReplicaStatus status = StatusOf(members);
        PeerRecord[] peers = Array.ConvertAll(answering.Split(' '), peer => new PeerRecord(peer[..1])
        {
            Introduction = new() { MemberId = peer[0] + (peer.Contains('M') ? 0UL : 100), Empty = !peer.Contains('D') },
            Refusal = peer.Contains('R') ? "refused" : null,
        });

        Join? join = JoinPolicy.Next(status, listed.Split(' '), peers);

        (join is null ? null : $"{join.Address} for {join.Replaced?.Address}").Should().Be(expected);
        JoinPolicy.Next(status with { Role = RaftRole.Follower }, listed.Split(' '), peers).Should().BeNull();
    }

    [Theory]
    [InlineData("b", null)]
    [InlineData("b c", "b")]
    public void Next_SingleVoterWithInvitations_WaitsForTwo(string invited, string? expected)
    {
        PeerRecord[] peers = Array.ConvertAll(
            invited.Split(' '), peer => new PeerRecord(peer) { Introduction = new() { MemberId = peer[0], Empty = true } });

        Join? join = JoinPolicy.Next(
            StatusOf("a"), $"a {invited}".Split(' '), peers,
            [.. peers.Select(peer => new Invitation(peer.Address, default, null))]);

        (join?.Address).Should().Be(expected);
    }

    [Theory]
    [InlineData('b', "bc", 5, false, true)]
    [InlineData('b', "bc", 5, true, false)]
    [InlineData('b', "bc", 4, false, false)]
    [InlineData('b', "abc", 5, false, false)]
    [InlineData('b', "", 5, false, false)]
    [InlineData('c', "bc", 5, false, false)]
    public void IsRemoved_AnIntroduction_CountsOnlyFromALeaderThatIsNotBehind(
        char leader, string members, ulong lastIndex, bool isEmpty, bool expected)
    {
        Introduction theirs = new() { MemberId = 'b', LeaderId = leader, LastIndex = lastIndex, LastTerm = 2 };
        theirs.Members.AddRange(members.Select(id => new MemberAddress { MemberId = id }));
        ReplicaStatus own = StatusOf("a b c") with { LastIndex = new(5), LastTerm = new(2), DirectoryEmpty = isEmpty };

        JoinPolicy.IsRemoved(own, [theirs]).Should().Be(expected);
    }

    private static ReplicaStatus StatusOf(string members) => new SoleReplica(new StateStore(new LogClock(new ManualTime()))).Status with
    {
        Self = new('a'),
        Role = RaftRole.Leader,
        Membership = new(members.Split(' ').Select(m => new Member(new(m[0]), m[..1], RoleOf(m), m.Contains('V')))),
        Progress = [.. members.Split(' ').Select(m => new MemberProgress(new(m[0]), default, default, !m.Contains('?'), false))],
    };

    private static MemberRole RoleOf(string member) => member[^1] switch
    {
        'L' => MemberRole.Learner,
        'O' => MemberRole.Observer,
        _ => MemberRole.Voter,
    };
}
