using GaleLb.Checks;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Tests.Nodes.Checks;

/// <summary>Checks that take much longer than their interval, and longer than checks_timeout.</summary>
public sealed class LongTimeoutTests
{
    [Fact]
    public async Task Round_CheckOutlastsManyIntervals_KeepsTheNodeAndStartsNoSecondCheck()
    {
        await using ControlledGroup group = new(workers: 2);
        await group.Side.RoundAsync();
        ServiceDefinition service = ControlledGroup.Everywhere(1);
        group.Put(service with { HealthCheck = service.HealthCheck! with { TimeoutMs = 60_000 } });
        await group.RunAsync(5);
        List<CancellationToken> slow = [];
        group.Side.Checks.Run = (target, timeout) =>
        {
            if (target.EndPoint.Address.GetAddressBytes()[3] != 1)
                return Task.FromResult(CheckResult.Passed);
            slow.Add(timeout);
            return new TaskCompletionSource<CheckResult>().Task;
        };

        await group.RunAsync(59, () => group.Ring(1).Should().Be("w1 w2"));

        slow.Should().ContainSingle().Which.IsCancellationRequested.Should().BeFalse();
        await group.RunAsync(3);
        slow[0].IsCancellationRequested.Should().BeTrue();
    }
}
