using System.Net;
using GaleLb.State.Blocks;
using GaleLb.State.Nodes;

namespace GaleLb.State.Tests.Nodes;

public sealed class TargetLimitsTests
{
    [Theory]
    [InlineData("10.0.0.1", false, null, null)]
    [InlineData("10.0.0.1", false, "10.0.0.0/8", null)]
    [InlineData("::ffff:10.0.0.1", false, "10.0.0.0/8", null)]
    [InlineData("::ffff:10.0.0.1", false, "::/0", "is in none of the networks of the group's token (::/0)")]
    [InlineData("192.0.2.1", true, "10.0.0.0/8", "is in none of the networks of the group's token (10.0.0.0/8)")]
    [InlineData("127.0.0.1", true, "10.0.0.0/8", null)]
    [InlineData("::ffff:127.0.0.1", false, null, "is a loopback or link-local address; the group's token needs allow:local for that")]
    public void FindObstacle_AnyAddress_AllowsOnlyWhatTheTokenDoes(string address, bool allowsLocal, string? network, string? obstacle)
    {
        TargetLimits limits = new(allowsLocal, AllowsOwnPorts: false, network is null ? [] : [Prefix(network)]);

        limits.FindObstacle(IPAddress.Parse(address)).Should().Be(obstacle is null ? null : $"{address} {obstacle}");
    }

    [Fact]
    public void Equals_OneRightDiffers_IsFalse()
    {
        TargetLimits?[] others = [null, new(true, false, []), new(false, true, []), new(false, false, [Prefix("10.0.0.0/8")])];

        others.Where(other => TargetLimits.Default.Equals(other)).Should().BeEmpty();
        TargetLimits.Default.Should().Be(new TargetLimits(false, false, []));
    }

    [Theory]
    [InlineData(128, null)]
    [InlineData(129, "at most 128 networks expected, not 129")]
    public void Check_ManyNetworks_NamesTheLimit(int count, string? fault) =>
        new TargetLimits(false, false, [.. Enumerable.Repeat(Prefix("10.0.0.0/8"), count)]).Check().Should().Be(fault);

    private static ClientPrefix Prefix(string text) => new(IPNetwork.Parse(text).BaseAddress, (byte)IPNetwork.Parse(text).PrefixLength);
}
