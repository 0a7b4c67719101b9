using System.Net;
using GaleLb.DataPlane.Kernel;
using GaleLb.DataPlane.Tests.Support;

namespace GaleLb.DataPlane.Tests.Addresses;

/// <summary>Which service addresses a routing daemon finds on lo.</summary>
public sealed class RoutedAddressesTests : IDisposable
{
    private readonly Lab _lab = new();

    private string Loopback => _lab.Balancer.Run("ip", "address", "show", "dev", "lo");

    public void Dispose() => _lab.Dispose();

    [RootTheory]
    [InlineData("10.79.0.1")]
    [InlineData("fd79::1")]
    public void Restart_AnAddressWasRemovedMeanwhile_WithdrawsOnlyThatOneAfterTheFirstTable(string removed)
    {
        IPAddress address = IPAddress.Parse(removed);
        DataPlaneOptions options = _lab.Options() with { RoutesAddresses = true };
        _lab.Balancer.Ip("address add 10.78.0.1/32 dev lo valid_lft 600 preferred_lft 600");
        using (KernelDataPlane former = _lab.StartDataPlane(options))
        {
            _lab.Balancer.Do(() => former.Apply(Tables.Of(1, [Tables.Service(0, address, Lab.ServicePort, null)], [], [])));
        }

        using KernelDataPlane plane = _lab.StartDataPlane(options);
        // With the real lifetime, the address could expire during a slow test.
        _lab.Balancer.Ip($"address add {removed} dev lo valid_lft 600 preferred_lft 600");
        _lab.Balancer.Do(() => plane.RouteAddresses([]));
        Loopback.Should().Contain(removed);

        _lab.Balancer.Do(() => plane.Apply(Tables.Of(2, [], [], [])));
        _lab.Balancer.Do(() => plane.RouteAddresses([]));

        Loopback.Should().NotContain(removed).And.Contain("10.78.0.1");
    }
}
