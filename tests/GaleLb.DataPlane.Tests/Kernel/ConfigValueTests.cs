using System.Net;
using GaleLb.DataPlane.Kernel;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Netlink;

namespace GaleLb.DataPlane.Tests.Kernel;

public sealed class ConfigValueTests
{
    private static readonly Link Public = new(1, "pub0", new MacAddress(2, 0, 0, 0, 0, 1), 1500, IsUp: true, 0, 0, 0);

    [Fact]
    public void Build_WithoutTunnelSources_OuterAddressIsTheFirstSource()
    {
        GaleConfig config = Build([]);

        (config.TunnelSourceV4, config.TunnelBitsV4).Should().Be((GaleAddress.From(IPAddress.Parse("10.0.0.1")), (byte)0));
        (config.TunnelSourceV6, config.TunnelBitsV6).Should().Be((GaleAddress.From(IPAddress.Parse("fd00::1")), (byte)0));
    }

    [Fact]
    public void Build_WithTunnelSources_OuterAddressesAreOfTheirNetworks()
    {
        GaleConfig config = Build([IPNetwork.Parse("10.99.0.0/16"), IPNetwork.Parse("fd99::/64")]);

        (config.TunnelSourceV4, config.TunnelBitsV4).Should().Be((GaleAddress.From(IPAddress.Parse("10.99.0.0")), (byte)16));
        (config.TunnelSourceV6, config.TunnelBitsV6).Should().Be((GaleAddress.From(IPAddress.Parse("fd99::")), (byte)32));
        config.SourceV4[0].Should().Be(GaleAddress.From(IPAddress.Parse("10.0.0.1")), "NAT has to be answered");
    }

    /// <summary>Linux rounds a timer of 60 s up to 512 ticks, or to 4,096 with 1,000 ticks a second.</summary>
    [Theory]
    [InlineData(100, 512)]
    [InlineData(250, 512)]
    [InlineData(1_000, 4_096)]
    public void Build_DefaultTimeouts_ClosedFlowOutlastsTheTimeWaitOfLinux(uint ticksPerSecond, uint roundingTicks)
    {
        const uint TimeWaitMs = 60_000, LastSeenGrainMs = 1_000;

        GaleConfig config = Build([]);

        config.TimeoutMs[(int)GaleFlowState.TimeWait]
            .Should().BeGreaterThan(LastSeenGrainMs + TimeWaitMs + (roundingTicks * 1_000 / ticksPerSecond));
    }

    private static GaleConfig Build(IPNetwork[] tunnelSources) => ConfigValue.Build(
        new DataPlaneOptions { MemberId = "one", PublicInterface = "pub0", PrivateInterface = "pub0", TunnelSources = [.. tunnelSources] },
        [Public], Public, [IPAddress.Parse("10.0.0.1"), IPAddress.Parse("fd00::1")], new PortRange(1024, 2048));
}
