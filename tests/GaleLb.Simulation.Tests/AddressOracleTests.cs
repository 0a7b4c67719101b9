using System.Net;
using GaleLb.Simulation.Tests.Leases;

namespace GaleLb.Simulation.Tests;

public sealed class AddressOracleTests
{
    private static readonly IPAddress Address = IPAddress.Parse("192.0.2.1");
    private readonly AddressOracle _oracle = new();
    private readonly AddressOracle.Kernel _slow, _fast;
    private TimeSpan _now;

    public AddressOracleTests()
    {
        _slow = _oracle.AddMachine("a", () => _now);
        _fast = _oracle.AddMachine("b", () => _now * 2);
        _slow.Hold(Until(500));
    }

    [Theory]
    [InlineData(499, "one holder: b gets 192.0.2.1 while a has it for 1.0 ms more")]
    [InlineData(500, null)]
    public void Hold_AroundTheEndOfAnotherLease_ComparesByTheClockOfItsHolder(int at, string? violation)
    {
        _now = TimeSpan.FromMilliseconds(at);

        _fast.Hold(Until(2000));

        _oracle.Violation.Should().Be(violation);
    }

    [Fact]
    public void Hold_AddressThatWasGivenUp_IsTakenOnceMore()
    {
        _slow.Hold(Until(600));
        _slow.Hold(new Dictionary<IPAddress, TimeSpan>());

        _fast.Hold(Until(500));

        (_oracle.Violation, _oracle.Taken).Should().Be((null, 2));
    }

    [Fact]
    public void Hold_LeaseThatHasEnded_IsNoUse()
    {
        _now = TimeSpan.FromMilliseconds(300);

        _fast.Hold(Until(600));

        (_oracle.Violation, _oracle.Taken).Should().Be((null, 1));
    }

    private static Dictionary<IPAddress, TimeSpan> Until(int milliseconds) => new() { [Address] = TimeSpan.FromMilliseconds(milliseconds) };
}
