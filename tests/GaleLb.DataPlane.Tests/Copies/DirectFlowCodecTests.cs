using GaleLb.DataPlane.Copies;

namespace GaleLb.DataPlane.Tests.Copies;

public sealed class DirectFlowCodecTests
{
    [Fact]
    public void Decode_OnAnotherClock_KeepsTheAges()
    {
        DirectFlow own = new(5, 0x1122_3344_0002_c009, ChangedAt: 90), copy = new(DirectFlow.Sets - 1, 0xc001, 0, IsCopy: true);

        byte[] bytes = DirectFlowCodec.Encode([own, copy], now: 100);

        Convert.ToHexString(bytes).Should().Be("09C0020044332211050000000A000000" + "01C0000000000000FFFF0180FFFFFFFF");
        DirectFlowCodec.Decode(bytes, sentAt: 9).Should().Equal(own with { ChangedAt = uint.MaxValue }, copy);
    }

    [Theory]
    [InlineData("00", "1 bytes of L2 and L3 flows; expected a multiple of 16")]
    [InlineData("01C00000000000000000030000000000", "bucket 196608 of an L2 or L3 flow; expected one of 196608")]
    public void Decode_MalformedBytes_SaysWhy(string bytes, string reason) =>
        FluentActions.Invoking(() => DirectFlowCodec.Decode(Convert.FromHexString(bytes), 1))
            .Should().Throw<InvalidDataException>().WithMessage(reason);
}
