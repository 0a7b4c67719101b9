using GaleLb.Configuration.Options;
using GaleLb.LoadBalancer.FindingModel;
using static GaleLb.DataPlane.Probes.ProbeAnswer;
using static GaleLb.LoadBalancer.Tests.Paths.WatchedPaths;

namespace GaleLb.LoadBalancer.Tests.Paths;

public sealed class AddressArrivalsTests
{
    [Fact]
    public async Task Fault_RepairedBeforeTheAddressReturns_IsNoOutageAndEndsInOneRound()
    {
        await using WatchedPaths paths = await LoseAddressAsync();
        Severities(paths).Should().Equal(Severity.Risk);

        paths.Answers = _ => Accepted;
        paths.HeldAddresses = [Address];

        (await paths.RunAsync(2)).Should().BeEmpty();
    }

    [Fact]
    public async Task Fault_ThatEndsJustAfterTheAddressReturns_IsNoOutageAndEndsWithTheSecondProbe()
    {
        await using WatchedPaths paths = await LoseAddressAsync();
        paths.HeldAddresses = [Address];
        await paths.RunAsync(2);
        Severities(paths).Should().Equal(Severity.Risk);

        paths.Answers = _ => Accepted;
        await paths.RunAsync(4);

        Severities(paths).Should().BeEmpty();
    }

    [Fact]
    public async Task Fault_ThatNoProbeCanConfirmWithoutTheSourceAddress_StaysARisk()
    {
        await using WatchedPaths paths = await LoseAddressAsync();

        paths.Answers = _ => Accepted;
        paths.Sources = [];
        paths.HeldAddresses = [Address];
        await paths.RunAsync(2);

        Severities(paths).Should().Equal(Severity.Risk);
    }

    [Fact]
    public async Task Fault_ThatLastsWhenTheAddressReturns_IsASteadyOutageAfterTwoProbes()
    {
        await using WatchedPaths paths = await LoseAddressAsync();
        paths.Sent.Clear();

        paths.HeldAddresses = [Address];
        await paths.RunAsync(4);
        for (int seconds = 0; seconds < 60; seconds += 2)
        {
            await paths.RunAsync(2);
            Severities(paths).Should().Equal(Severity.Outage);
        }

        paths.Sent.Count(probe => probe.Source is not null).Should().Be(3, "the third one follows after the usual 32 s");
    }

    [Fact]
    public async Task Fault_WithoutFailover_IsAnOutage()
    {
        await using WatchedPaths paths = new(nodes: 1) { Answers = _ => Silent };

        await paths.RunAsync();

        Severities(paths).Should().Equal(Severity.Outage);
    }

    private static IEnumerable<Severity> Severities(WatchedPaths paths) => paths.Monitor.Findings.Select(finding => finding.Severity);

    /// <summary>Returns a replica whose only path is broken, and is not due for 30 s.</summary>
    private static async Task<WatchedPaths> LoseAddressAsync()
    {
        WatchedPaths paths = new(nodes: 1, failover: AddressFailover.Bgp) { Answers = _ => Silent, HeldAddresses = [Address] };
        await paths.RunAsync(100);
        await paths.RunUntilAsync(probe => probe.Source is not null);
        paths.HeldAddresses = [];
        await paths.RunAsync(2);
        return paths;
    }
}
