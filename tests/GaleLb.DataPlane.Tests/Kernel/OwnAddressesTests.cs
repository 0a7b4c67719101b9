using System.Net;
using GaleLb.DataPlane.Kernel;

namespace GaleLb.DataPlane.Tests.Kernel;

public sealed class OwnAddressesTests
{
    private static readonly IPAddress One = IPAddress.Parse("192.0.2.1");
    private static readonly IPAddress Two = IPAddress.Parse("192.0.2.2");

    private readonly OwnAddresses _own = new();

    [Fact]
    public void Update_AnAddressThatIsAwayForAMoment_KeepsIt()
    {
        _own.Update([One, Two], 0).Should().BeEquivalentTo([One, Two]);
        _own.Update([Two], 1_000).Should().BeEquivalentTo([One, Two]);
        _own.Update([One, Two], 2_000).Should().BeEquivalentTo([One, Two]);
        _own.Update([Two], OwnAddresses.HoldMs).Should().BeEquivalentTo([One, Two]);
    }

    [Fact]
    public void Update_AnAddressThatWent_ForgetsItAfterAWhile()
    {
        _own.Update([One, Two], 0);
        _own.Update([Two], OwnAddresses.HoldMs).Should().Equal(Two);
    }
}
