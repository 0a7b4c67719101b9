using GaleLb.Consensus.Bootstrapping;
using GaleLb.State.Log;

namespace GaleLb.Consensus.Tests.Bootstrapping;

public sealed class VacantMembersTests
{
    private static readonly Member First = new(new MemberId(1), "10.0.0.1:9090", MemberRole.Voter);
    private static readonly Member Placeholder = new(new MemberId(7), "10.0.0.2:9090", MemberRole.Voter, Vacant: true);
    private static readonly PeerIntroduction Fresh = new(
        new MemberId(2), Placeholder.Address, Empty: true, [First.Address, Placeholder.Address]);

    [Fact]
    public void Next_EmptyReplicaAtAPlaceholder_TakesItsPlaceInTwoSteps()
    {
        VacantMembers vacant = new();
        Membership founded = new([First, Placeholder]);
        vacant.Apply(founded);
        vacant.Next(founded).Should().BeNull("no replica is there");
        vacant.Introduced(Fresh);

        Membership without = vacant.Next(founded)!;
        without.Members.Should().Equal(First);
        vacant.Apply(without);
        Membership with = vacant.Next(without)!;
        with.Members.Should().Equal(First, new Member(Fresh.Id, Fresh.Address, MemberRole.Learner));
        vacant.Apply(with);

        vacant.Next(with).Should().BeNull();
    }

    [Fact]
    public void Next_ReplicaThatHasData_IsNotAdded()
    {
        VacantMembers vacant = new();
        Membership founded = new([First, Placeholder]);
        vacant.Apply(founded);
        vacant.Introduced(Fresh with { Empty = false });

        vacant.Next(founded).Should().BeNull();
    }

    [Fact]
    public void Next_MemberThatAnOperatorRemoved_IsNotAddedAgain()
    {
        VacantMembers vacant = new();
        vacant.Apply(new Membership([First, Placeholder with { Vacant = false }]));
        Membership left = new([First]);
        vacant.Apply(left);
        vacant.Introduced(Fresh);

        vacant.Next(left).Should().BeNull();
    }

    [Theory]
    [InlineData(0, true)]
    [InlineData(1, true)]
    [InlineData(2, false)]
    public void Next_ReplicaWithoutAnIdOfItsOwnOrAtARealMember_IsNotAdded(ulong id, bool isVacant)
    {
        VacantMembers vacant = new();
        Membership present = new([First, Placeholder with { Vacant = isVacant }]);
        vacant.Apply(present);

        vacant.Introduced(Fresh with { Id = new MemberId(id) });

        vacant.Next(present).Should().BeNull();
    }
}
