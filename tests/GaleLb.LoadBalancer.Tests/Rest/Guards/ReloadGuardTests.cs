using System.Net;
using GaleLb.LoadBalancer.Rest.Guards;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State.Settings;

namespace GaleLb.LoadBalancer.Tests.Rest.Guards;

public sealed class ReloadGuardTests : IAsyncLifetime
{
    private ApiHarness _api = null!;

    public async Task InitializeAsync() => _api = await ApiHarness.StartAsync();

    public async Task DisposeAsync() => await _api.DisposeAsync();

    [Theory]
    [InlineData(false, false, true)]
    [InlineData(true, true, true)]
    [InlineData(true, false, false)]
    public void FindObstacle_FloatingAddress_NeedsAProcessWithArp(bool moves, bool routes, bool isRefused)
    {
        ClusterSettings edited = new(new(), []) { Floating = [new("a", [IPAddress.Parse("203.0.113.9")])] };

        (Guard(moves, routes).FindObstacle(edited) ?? "").Contains("failover = \"arp\"", StringComparison.Ordinal).Should().Be(isRefused);
    }

    [Theory]
    [InlineData(5000, true)]
    [InlineData(5001, false)]
    public void FindObstacle_MergedHealthSettings_NeedForgetAfterBeyondTheTimeout(long forgetAfterMs, bool isRefused) =>
        (Guard().FindObstacle(new(new() { ForgetAfterMs = forgetAfterMs }, [])) is not null).Should().Be(isRefused);

    private ReloadGuard Guard(bool moves = false, bool routes = false) => new(
        _api.Modules.Rest.Obstacles, _api.Context.PlaneOptions with { MovesAddresses = moves, RoutesAddresses = routes },
        _api.Context.DataPlane);
}
