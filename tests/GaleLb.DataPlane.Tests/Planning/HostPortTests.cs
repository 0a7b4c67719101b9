using System.Net;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Planning;
using GaleLb.State.Forwarding;
using static GaleLb.DataPlane.Tests.Support.Tables;

namespace GaleLb.DataPlane.Tests.Planning;

/// <summary>Which services share ports with this machine's own connections.</summary>
public sealed class HostPortTests
{
    private static readonly IPAddress Self = IPAddress.Parse("192.0.2.1");
    private static readonly IPAddress Moving = IPAddress.Parse("192.0.2.50");
    private static readonly LocalBinding Binding = new([Self]) { HostPorts = new PortRange(32768, 60999) };

    [Theory]
    [InlineData(443, 443, false)]
    [InlineData(32767, 32767, false)]
    [InlineData(32768, 32768, true)]
    [InlineData(51820, 51820, true)]
    [InlineData(61000, 61000, false)]
    [InlineData(49152, 65535, true)]
    [InlineData(20000, 32767, false)]
    [InlineData(61000, 65535, false)]
    public void Service_AtThisMachinesAddress_IsMarkedIfItsPortsOverlap(int first, int last, bool marked)
    {
        Flags(null, first, last).HasFlag(GaleServiceFlag.HostPorts).Should().Be(marked);
        Flags(Self, first, last).HasFlag(GaleServiceFlag.HostPorts).Should().Be(marked);
    }

    [Fact]
    public void Service_AtAnotherAddress_IsNotMarked() => Flags(Moving, 51820, 51820).Should().Be(GaleServiceFlag.None);

    private static GaleServiceFlag Flags(IPAddress? address, int first, int last)
    {
        ServiceRow service = Service(1, address, (ushort)first, null).With(d => d with { LastPort = (ushort)last });
        return Planner.Plan(new MapImage(), Of(1, [service], [], []), Binding, nowMs: 0, graceMs: 0)
            .OfType<WriteService>().Single(written => written.Key.Port.Host == first).Value.Flags;
    }
}
