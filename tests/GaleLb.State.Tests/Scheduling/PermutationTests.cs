using GaleLb.State.Scheduling;

namespace GaleLb.State.Tests.Scheduling;

/// <summary>Replicas of all releases must compute the same rings. The values are those of the reference implementation of XXH64.</summary>
public sealed class PermutationTests
{
    [Theory]
    [InlineData("a", 0, 46963, 52835)]
    [InlineData("web-1", 42, 10466, 15156)]
    [InlineData("db-10.0.0.21", 0xFEDCBA9876543210, 49201, 60390)]
    [InlineData("frontend-canary-7.rack-12.north.example.test", 0x8000000000000000, 3910, 47242)]
    public void Permutation_NameAndSeed_NeverChanges(string name, ulong seed, uint offset, uint skip) =>
        Maglev.Permutation(name, seed).Should().Be(new MaglevPermutation(offset, skip));
}
