using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Consensus;

/// <summary>Shows that the check of <see cref="MemorySearchTests"/> can fail.</summary>
public sealed class ProcessUseTests
{
    [Theory]
    [InlineData(true, new[] { 40, 44, 48, 52, 56, 60, 64, 68, 72 })]
    [InlineData(true, new[] { 40, 90, 48, 52, 90, 60, 64, 90, 72 })]
    [InlineData(false, new[] { 20, 40, 60, 70, 70, 70, 70, 72, 70 })]
    [InlineData(false, new[] { 40, 40, 40, 40, 70, 40, 40, 100, 40 })]
    public void KeepsGrowing_Samples_IgnoresTheStartAndPeaks(bool grows, int[] megabytes) =>
        ProcessUse.KeepsGrowing([.. megabytes.Select(sample => (long)sample << 20)]).Should().Be(grows);
}
