using System.Net;
using GaleLb.State.Blocks;
using GaleLb.State.Commands;
using GaleLb.State.Nodes;

namespace GaleLb.State.Tests.Rules;

public sealed class ClientRangeTests
{
    private static readonly ClientPrefix Mistyped = new(IPAddress.Parse("2001:db8::"), 0);

    [Theory]
    [InlineData(8, "2001:db8::", 0, "2001:db8:: has bits set after its prefix length of 0")]
    [InlineData(7, "2001:db8::", 0, "")]
    [InlineData(8, "2001:db8::", 32, "")]
    [InlineData(8, "::", 0, "")]
    public void Apply_AddressWithTheLengthZero_IsRefusedFromVersion8On(uint version, string address, byte length, string message)
    {
        Cluster cluster = Cluster.BootstrappedAt(version);
        ClientPrefix range = new(IPAddress.Parse(address), length);

        cluster.Apply(new BlockClients(range, null, "")).Message.Should().Be(message);
        cluster.Apply(new ReplaceService(Cluster.Web with { Allow = [range] })).Message.Should().Be(message);
        cluster.Apply(new ReplaceService(Cluster.Web with { ClientLimits = new(1, 1) { Except = [range] } })).Message.Should().Be(message);
    }

    [Fact]
    public void Unblock_RangeThatOnlyVersion7Accepts_StillWorksAfterAnUpgrade()
    {
        Cluster cluster = Cluster.BootstrappedAt(7);
        cluster.Apply(new BlockClients(Mistyped, null, ""));
        cluster.Apply(new RaiseStateVersion(8));

        Mistyped.Check().Should().BeNull("a request must be able to name it");
        cluster.Apply(new UnblockClients(Mistyped)).IsOk.Should().BeTrue();
    }

    [Fact]
    public void Check_NetworkOfATokenWithTheLengthZero_IsRefused() =>
        new TargetLimits(false, false, [Mistyped]).Check().Should().Be("2001:db8:: has bits set after its prefix length of 0");
}
