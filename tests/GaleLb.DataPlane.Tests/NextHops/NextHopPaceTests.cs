using GaleLb.DataPlane.NextHops;

namespace GaleLb.DataPlane.Tests.NextHops;

public sealed class NextHopPaceTests
{
    [Theory]
    [InlineData(2, 0)]
    [InlineData(3, 27)]
    [InlineData(2000, 500)]
    public void RestAfter_OnlyALongPass_DelaysTheNextOneByHalfASecondAtMost(int passMs, int restMs) =>
        NextHopMonitor.RestAfter(TimeSpan.FromMilliseconds(passMs)).Should().Be(TimeSpan.FromMilliseconds(restMs));
}
