using GaleLb.Decisions.Pools;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Pools;
using static GaleLb.State.Tests.Pools.PoolCluster;

namespace GaleLb.State.Tests.Pools;

public sealed class ClaimPlannerTests
{
    private const string Empty = "no IPv4 address is free in pool 'a'";

    private readonly PoolCluster _pools = new();

    [Fact]
    public void Claims_OfTwoGroupsWithTheSameKeys_ShareAPoolUntilItIsEmpty()
    {
        _pools.Claim("prod", "web", "db").Should().Equal("192.0.2.1", "192.0.2.2");
        _pools.Claim("test", "web", "db", "dns").Should().Equal("192.0.2.3", Empty, Empty);

        _pools.Claim("prod", "db").Should().Equal("192.0.2.2");

        _pools.Claim("test", "web", "db", "dns").Should().Equal("192.0.2.3", "192.0.2.1", Empty);
    }

    [Fact]
    public void Claim_ThatReturns_GetsItsAddressBecauseFreedOnesComeLast()
    {
        _pools.Claim("prod", "one", "two");
        _pools.Claim("prod", "one");
        _pools.Claim("prod");

        _pools.Claim("test", "one").Should().Equal("192.0.2.3");
        _pools.Claim("prod", "new", "two").Should().Equal("192.0.2.1", "192.0.2.2");
    }

    [Fact]
    public void Claims_WithOnlyFreedAddressesLeft_GetTheOneThatIsFreeLongest()
    {
        _pools.Claim("prod", "one", "two", "three");
        _pools.Claim("prod", "one", "three");
        _pools.Claim("prod");

        _pools.Claim("test", "x", "y").Should().Equal("192.0.2.2", "192.0.2.1");
        _pools.Claim("prod", "two").Should().Equal("192.0.2.3");
    }

    [Fact]
    public void Assignment_StaysThroughChangesOfItsPoolAndOfTheList()
    {
        _pools.Claim("prod", "web@a", "db", "dns=192.0.2.3");
        _pools.Define(Pool("a", "192.0.2.9"), Pool("b", "198.51.100.1"));
        _pools.Claim("prod", "web@a", "db", "dns=192.0.2.3", "x").Should().Equal("192.0.2.1", "192.0.2.2", "192.0.2.3", "192.0.2.9");

        _pools.Define();
        _pools.From = ["b"];

        _pools.Claim("prod", "web@a", "db", "y").Should().Equal("192.0.2.1", "192.0.2.2", "no pool is named 'b'");
    }

    [Theory]
    [InlineData("web=192.0.2.2", "192.0.2.2 is assigned to group 'test'")]
    [InlineData("web=192.0.2.3", "192.0.2.3 is assigned to db")]
    [InlineData("web=192.0.2.9", "192.0.2.9 is not in pool 'a'")]
    [InlineData("web=198.51.100.1", "198.51.100.1 is not in pool 'a'")]
    [InlineData("web=2001:db8::1", "2001:db8::1 is no IPv4 address")]
    [InlineData("web@b", "group 'prod' takes no addresses from pool 'b', only from 'a'")]
    [InlineData("web@c", "no pool is named 'c'")]
    public void Wish_ThatCannotBeHad_KeepsTheAssignmentAndGivesNoOther(string claim, string refusal)
    {
        _pools.Define(Pool("a", "192.0.2.1-192.0.2.4"), Pool("b", "198.51.100.1"));
        _pools.Claim("test", "x=192.0.2.2");
        _pools.Claim("prod", "web", "db");

        _pools.Claim("prod", claim, "db", $"new{claim}", "last").Should().Equal($"192.0.2.1 {refusal}", "192.0.2.3", refusal, "192.0.2.4");
    }

    [Fact]
    public void Preferred_IsAdoptedIfFreeAndNotTakenByAnEarlierClaim()
    {
        _pools.Claim("prod", "new", "old~192.0.2.1", "far~198.51.100.1").Should().Equal("192.0.2.2", "192.0.2.1", "192.0.2.3");

        _pools.Claim("prod", "new~192.0.2.1").Should().Equal("192.0.2.2");
    }

    [Fact]
    public void Claim_ForTheAddressThatALaterOneLeaves_GetsItInTheSameRequest()
    {
        _pools.Define(Pool("a", "192.0.2.1-192.0.2.3"), Pool("b", "198.51.100.1"));
        _pools.From = ["a", "b"];
        _pools.Claim("prod", "one", "two");

        _pools.Claim("prod", "one=192.0.2.2", "two@b").Should().Equal("192.0.2.2", "198.51.100.1");
    }

    [Fact]
    public void Addresses_OfServices_AreSkippedAndCanBeNamedOnlyByTheirOwnGroup()
    {
        _pools.Cluster.Apply(new AddService(Cluster.Service("plain", 80, "192.0.2.1"))).IsOk.Should().BeTrue();
        _pools.Put("prod", Cluster.Service("own", 80, "192.0.2.2")).Items.Should().BeEmpty();

        _pools.Claim("prod", "a", "b", "c=192.0.2.1").Should()
            .Equal("192.0.2.3", Empty, "192.0.2.1 is the address of service 'plain', which is not of group 'prod'");
        _pools.Claim("test", "a~192.0.2.2").Should().Equal(Empty);
        _pools.Claim("prod", "old~192.0.2.2").Should().Equal("192.0.2.2");
        _pools.Claim("prod", "renamed=192.0.2.2").Should().Equal("192.0.2.2");
    }

    [Fact]
    public void Addresses_OfMachinesThatCameAfterThePool_AreNeverAssigned()
    {
        _pools.Cluster.Route("node-1", "192.0.2.1");
        _pools.Cluster.Apply(new SetSourceAddresses(new MemberId(0x11), [Ip("192.0.2.2").ToAddress()])).IsOk.Should().BeTrue();
        _pools.Machines[Ip("192.0.2.3")] = "a gateway";

        _pools.Claim("prod", "a", "b~192.0.2.1", "c=192.0.2.1", "d=192.0.2.2", "e=192.0.2.3").Should().Equal(
            Empty, Empty, "192.0.2.1 is the address of node 'node-1'", "192.0.2.2 is the source address of replica 0000000000000011",
            "192.0.2.3 is a gateway");
        PoolUse.All(_pools.State.Pools, new AddressUsers(_pools.State, _pools.Machines)).Single().Families.Should()
            .Equal(new FamilyUse(V6: false, Size: 3, Assigned: 0, Free: 0));
    }

    [Fact]
    public void Claims_OfBothFamilies_TakeThePoolsInOrder()
    {
        _pools.Claim("prod", "web/6").Should().Equal("there are no IPv6 addresses in pool 'a'");
        _pools.Define(Pool("a", "192.0.2.1-192.0.2.3"), Pool("b", "2001:db8::/32", "198.51.100.1"));
        _pools.From = ["b", "a"];

        _pools.Claim("prod", "web/6", "web", "db").Should().Equal("2001:db8::1", "198.51.100.1", "192.0.2.1");
    }

    [Fact]
    public void Claims_InAHugePool_AreLimitedAndLeaveABoundedMemory()
    {
        _pools.Define(Pool("a", "2001:db8::/32"));

        for (int round = 0; round < 4; round++)
        {
            string[] got = Apply(round);
            got.Should().HaveCount(PoolState.AssignedToGroupMax);
            got[0].Should().Be($"2001:db8::{(round * PoolState.AssignedToGroupMax) + 1:x}");
        }

        _pools.State.Pools.Freed.Should().HaveCount(PoolState.FreedMax);

        string[] Apply(int round)
        {
            string[] claims = [.. Enumerable.Range(0, PoolState.AssignedToGroupMax + 1).Select(i => $"k{round}-{i}/6")];
            ChangeClaims command = _pools.Plan("prod", claims).Command;
            _pools.Cluster.Apply(command).IsOk.Should().BeTrue();
            return [.. command.Assigned.Select(item => $"{item.Address.ToAddress()}")];
        }
    }

    [Theory]
    [InlineData("", "web", "no pool is given that the address could come from")]
    [InlineData("", "web@a", "group 'prod' takes no addresses from pool 'a'")]
    [InlineData("a b", "web/6", "there are no IPv6 addresses in pool 'a'; no pool is named 'b'")]
    public void Plan_PoolsOfTheGroupAreMissing_SaysWhich(string from, string claim, string refusal) =>
        new PoolCluster { From = from.Split(' ', StringSplitOptions.RemoveEmptyEntries) }.Claim("prod", claim).Should().Equal(refusal);

    [Fact]
    public void Plan_OnlyFreedAddressesOfAnotherFamilyOrPool_FindsNone()
    {
        PoolCluster pools = new() { From = ["a", "b"] };
        pools.Define(Pool("a", "192.0.2.1", "2001:db8::1"), Pool("b", "192.0.2.2"));
        pools.Claim("test", "x", "y", "z/6");
        pools.Claim("test", "x");

        pools.Claim("prod", "web@a").Should().Equal("no IPv4 address is free in pool 'a'");
    }

    [Fact]
    public void Plan_AddressesOfASourceAndOfAStagedService_AreSkipped()
    {
        PoolCluster pools = new();
        pools.Cluster.Apply(new SetSourceAddresses(new MemberId(1), [Ip("192.0.2.1").ToAddress()]));
        pools.Cluster.Apply(new StageSettings(pools.State.Baseline with { Services = [Cluster.Service("next", 80, "192.0.2.2")] }));

        pools.Claim("prod", "web").Should().Equal("192.0.2.3");
    }
}
