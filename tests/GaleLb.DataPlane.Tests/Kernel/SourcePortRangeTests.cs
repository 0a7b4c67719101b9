using GaleLb.DataPlane.Kernel;

namespace GaleLb.DataPlane.Tests.Kernel;

public sealed class SourcePortRangeTests
{
    private static readonly PortRange Ephemeral = new(32768, 60999);

    [Theory]
    [InlineData(32768, 60999, 1024, 32767)]
    [InlineData(55000, 60999, 1024, 54999)]
    [InlineData(10000, 20000, 20001, 65535)]
    [InlineData(100, 500, 1024, 65535)]
    public void Choose_NothingAsked_TakesTheWidestFreeRange(ushort ephemeralFirst, ushort ephemeralLast, ushort first, ushort last) =>
        SourcePortRange.Choose(null, new PortRange(ephemeralFirst, ephemeralLast)).Should().Be(new PortRange(first, last));

    [Theory]
    [InlineData(32000, 33000, "source ports 32000-33000: the range overlaps this machine's own ephemeral ports 32768-60999*")]
    [InlineData(10, 9000, "source ports 10-9000: expected FIRST-LAST from 1024 to 65535")]
    [InlineData(9000, 8000, "source ports 9000-8000: expected *")]
    public void Choose_RangeThatIsTaken_IsRefused(int first, int last, string message)
    {
        Action choose = () => SourcePortRange.Choose(new PortRange((ushort)first, (ushort)last), Ephemeral);
        choose.Should().Throw<DataPlaneException>().WithMessage(message);
    }

    [Fact]
    public void Choose_WhereNothingIsFree_SaysWhatToNarrow()
    {
        Action choose = () => SourcePortRange.Choose(null, new PortRange(1024, 65000));
        choose.Should().Throw<DataPlaneException>().WithMessage("no 1024 adjacent ports*1024-65000*source_addresses");
    }

    [Fact]
    public void ParseSockets_OfProcNetTcp_GivesListeningPortsOfBothFamiliesExceptOnLoopback()
    {
        const string Text = """
              sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode
               0: 0100000A:1F90 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 1 1 0 100 0 0 10 0
               1: 0100007F:C350 0100007F:1F90 01 00000000:00000000 00:00000000 00000000     0        0 1 1 0 20 4 30 10 -1
               2: 00000000000000000000000000000000:15B3 00000000000000000000000000000000:0000 0A 00000000:00000000 00:00000000 0 0 0 1
               3: 3500007F:2382 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 1 1 0 100 0 0 10 0
               4: 00000000000000000000000001000000:2383 00000000000000000000000000000000:0000 0A 00000000:00000000 00:00000000 0 0 0 1
               5: 0000000000000000FFFF00000100007F:2384 00000000000000000000000000000000:0000 0A 00000000:00000000 00:00000000 0 0 0 1
            """;
        SourcePortRange.ParseSockets(Text, "0A").Should().Equal(8080, 5555);
    }

    [Fact]
    public void ParseEphemeral_OfProc_GivesBothEnds() => SourcePortRange.ParseEphemeral("32768\t60999\n").Should().Be(Ephemeral);
}
