using System.Collections.Immutable;
using GaleLb.Consensus.Bootstrapping;
using GaleLb.State.Log;
using GaleLb.TestKit;

namespace GaleLb.Consensus.Tests.Bootstrapping;

public sealed class BootstrapPolicyTests
{
    private const string A = "10.0.0.1:9090";
    private const string B = "10.0.0.2:9090";
    private const string C = "10.0.0.3:9090";
    private const string Stranger = "10.0.0.9:9090";
    private static readonly ImmutableArray<string> List = [A, B, C];
    private static readonly MemberId IdA = new(0xa);
    private static readonly MemberId IdB = new(0xb);
    private static readonly MemberId IdC = new(0xc);
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Long = TimeSpan.FromMinutes(1);

    [Fact]
    public void Decide_WholeListPresent_FirstBootstrapsAtOnceWithRealIds()
    {
        BootstrapPolicy policy = Policy(A, IdA, Empty(B, IdB), Empty(C, IdC));

        Membership founded = policy.Decide(TimeSpan.Zero).Membership!;

        founded.Voters.Should().Equal(IdA, IdB, IdC);
        founded.Members.Should().NotContain(m => m.Vacant);
    }

    [Fact]
    public void Decide_MajorityPresent_WaitsTheGraceThenLeavesAMemberVacant()
    {
        BootstrapPolicy policy = Policy(A, IdA, Empty(B, IdB));

        policy.Decide(TimeSpan.Zero).Membership.Should().BeNull();
        policy.Decide(Grace - TimeSpan.FromMilliseconds(1)).Reason.Should().Contain(C);
        Membership founded = policy.Decide(Grace).Membership!;

        founded.Members.Should().HaveCount(3);
        founded.Quorum.Should().Be(2);
        founded.Members.Single(m => m.Vacant).Address.Should().Be(C);
    }

    [Fact]
    public void Decide_NobodyAnswers_SaysHowItJoinsAClusterThatIsThere()
    {
        Policy(A, IdA).Decide(Long).Reason.Should().Contain($"{B}, {C}").And.EndWith($"(`galectl cluster add {A}`)");
        Policy(A, IdA, Empty(Stranger, IdB)).Decide(Long).Reason.Should().EndWith($"{B}, {C}");
    }

    [Fact]
    public void Decide_Twice_BootstrapsOnceUntilMoreIsKnown()
    {
        BootstrapPolicy policy = Policy(A, IdA, Empty(B, IdB));
        policy.Decide(TimeSpan.Zero);
        policy.Decide(Grace).Membership.Should().NotBeNull();

        policy.Decide(Long).Membership.Should().BeNull("the engine repeats its own attempt");
        policy.Introduced(Empty(C, IdC));

        policy.Decide(Long).Membership!.Voters.Should().Equal(IdA, IdB, IdC);
    }

    [Fact]
    public void Decide_SecondInTheList_BootstrapsAtOnceToo() =>
        Policy(B, IdB, Empty(A, IdA), Empty(C, IdC)).Decide(TimeSpan.Zero).Membership!.Voters.Should().Equal(IdA, IdB, IdC);

    [Fact]
    public void Decide_FirstOfTheListAbsent_BootstrapsWithoutIt()
    {
        BootstrapPolicy policy = Policy(B, IdB, Empty(C, IdC));
        policy.Decide(TimeSpan.Zero);

        policy.Decide(Grace).Membership.Should().NotBeNull();
    }

    public static TheoryData<string, PeerIntroduction[], string> Waiting => new()
    {
        { "nobody else", [], B },
        { "other list", [Empty(B, IdB) with { Peers = [A, B] }], "list differs" },
        { "other only joins", [Empty(B, IdB) with { Peers = [] }], $"{B} (it has join_only)" },
        { "other has a cluster", [Empty(B, IdB), Empty(C, IdC) with { Empty = false }], "belongs to a cluster" },
        { "stranger has a cluster", [Empty(B, IdB), Empty(Stranger, IdC) with { Empty = false }], "belongs to a cluster" },
        { "only strangers", [Empty(Stranger, IdB)], B },
        { "two with one id", [Empty(B, IdB), Empty(C, IdB)], "same member id" },
        { "our id elsewhere", [Empty(B, IdA)], "same member id" },
        { "no id", [Empty(B, MemberId.None)], B },
    };

    [Theory]
    [MemberData(nameof(Waiting))]
    public void Decide_NoMajorityAgrees_WaitsAndSaysWhy(string name, PeerIntroduction[] heard, string reason)
    {
        BootstrapPolicy policy = Policy(A, IdA, heard);
        policy.Decide(TimeSpan.Zero);

        BootstrapDecision decision = policy.Decide(Long);

        decision.Membership.Should().BeNull(name);
        decision.Reason.Should().Contain(reason, name);
        policy.MustGiveUp.Should().BeTrue(name);
    }

    [Fact]
    public void Decide_OwnAddressNotInTheList_WaitsToBeAdded()
    {
        BootstrapPolicy policy = Policy(Stranger, IdA, Empty(A, IdB), Empty(B, IdC));

        policy.Decide(Long).Reason.Should().Contain(Stranger).And.Contain("not in the list");
    }

    [Fact]
    public void Decide_JoinsOnly_WaitsAlthoughAllAreEmpty()
    {
        BootstrapPolicy policy = new(IdA, A, List, new BootstrapOptions { JoinsOnly = true }, () => IdC);
        policy.Introduced(Empty(B, IdB));
        policy.Introduced(Empty(C, IdC));

        policy.Decide(Long).Should().Be(
            new BootstrapDecision(null, $"has join_only, so it creates no cluster: waits to be added to one (`galectl cluster add {A}`)"));
    }

    [Fact]
    public void Decide_AListedReplicaRefuses_WaitsUntilItHasBeenAbsentForLongerThanARestart()
    {
        BootstrapPolicy policy = Policy(A, IdA, Empty(B, IdB));
        policy.Decide(TimeSpan.Zero);
        policy.Refused(C, $"{C} refuses", Long);

        BootstrapDecision decision = policy.Decide(Long + TimeSpan.FromSeconds(10));

        decision.Membership.Should().BeNull();
        decision.Reason.Should().StartWith($"{C} refuses. ").And.Contain($"galectl cluster add {A}");
        policy.Decide(Long + TimeSpan.FromSeconds(11));
        policy.Decide(Long + TimeSpan.FromSeconds(12)).Membership.Should().NotBeNull();
    }

    [Fact]
    public void Decide_RefusalOfAStrangerOrBeforeAnIntroduction_Bootstraps()
    {
        BootstrapPolicy policy = Policy(A, IdA, Empty(B, IdB));
        policy.Refused(Stranger, "it refuses", TimeSpan.Zero);
        policy.Refused(C, "it refuses", TimeSpan.Zero);
        policy.Introduced(Empty(C, IdC));

        policy.Decide(TimeSpan.Zero).Membership.Should().NotBeNull();
    }

    [Fact]
    public void Decide_ListInAnotherOrder_IsTheSameList()
    {
        BootstrapPolicy policy = Policy(A, IdA, Empty(B, IdB) with { Peers = [C, A, B] }, Empty(C, IdC) with { Peers = [B, C, A] });

        policy.Decide(TimeSpan.Zero).Membership.Should().NotBeNull();
    }

    [Fact]
    public void Decide_PeerWipedSince_TakesItsLatestId()
    {
        BootstrapPolicy policy = Policy(A, IdA, Empty(B, new MemberId(0xdead)), Empty(B, IdB), Empty(C, IdC));

        policy.Decide(TimeSpan.Zero).Membership!.Voters.Should().Equal(IdA, IdB, IdC);
    }

    [Fact]
    public void Decide_ClusterShowsItself_GivesUp()
    {
        BootstrapPolicy policy = Policy(A, IdA, Empty(B, IdB), Empty(C, IdC));
        policy.Decide(TimeSpan.Zero).Membership.Should().NotBeNull();
        policy.MustGiveUp.Should().BeFalse();

        policy.Introduced(Empty(C, IdC) with { Empty = false });

        policy.MustGiveUp.Should().BeTrue();
        policy.Decide(Long).Membership.Should().BeNull();
    }

    [Fact]
    public void Decide_ClusterKnowsAnotherReplicaAtTheOwnAddress_Waits() =>
        Policy(A, IdA, Empty(A, IdC) with { Empty = false }, Empty(B, IdB)).Decide(Long).Reason.Should().Contain("belongs to a cluster");

    [Fact]
    public void Decide_HearsItself_IsNoCopy() =>
        Policy(A, IdA, Empty(A, IdA), Empty(B, IdB), Empty(C, IdC)).Decide(Long).Membership.Should().NotBeNull();

    [Fact]
    public void Decide_PeerWithoutAnId_DoesNotBlameItsList() =>
        Policy(A, IdA, Empty(B, MemberId.None)).Decide(Long).Reason.Should().EndWith($"waits for {B}, {C}");

    [Fact]
    public void Members_EmptyReplicaAndACopyOfThisOne_AreLeftOut() =>
        Policy(A, IdA, Empty(B, IdB), Empty(C, IdC) with { Empty = false }, Empty(Stranger, IdA) with { Empty = false })
            .Members.Voters.Should().Equal(IdC);

    private static PeerIntroduction Empty(string address, MemberId id) => new(id, address, Empty: true, List);

    private static BootstrapPolicy Policy(string address, MemberId self, params PeerIntroduction[] heard)
    {
        SeededRandomness randomness = new(1);
        BootstrapPolicy policy = new(self, address, List, new BootstrapOptions(), randomness.NewMemberId);
        foreach (PeerIntroduction peer in heard)
            policy.Introduced(peer);
        return policy;
    }
}
