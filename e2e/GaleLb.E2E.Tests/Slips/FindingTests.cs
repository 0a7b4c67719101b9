using GaleLb.E2E.Tests.Harness;
using Xunit.Abstractions;

namespace GaleLb.E2E.Tests.Slips;

/// <summary>The slip that is part of <c>./build.sh test --all</c>. It asserts no duration.</summary>
[Trait(ParallelTestFramework.First, "")]
public sealed class FindingTests(SlipFixture fixture, ITestOutputHelper output) : SlipTests(fixture, output), IClassFixture<SlipFixture>
{
    private const string Code = "source_blocked";

    [RootFact]
    public Task Finding_OfBlockedSourceAddresses_IsShownEverywhereUntilTheRepair() => Fixture.WithSiteAsync("web", "", async site =>
    {
        await site.WaitForSuccessAsync();
        await site.RunAsync(AdmitOnlyReplicas);
        await site.WaitForFailureAsync();
        await site.WaitForFindingAsync(Code, Reporter.EachReplica);
        await Task.WhenAll(Cluster.AllReplicas.Select(replica => WaitForSurfacesAsync(site, replica, isShown: true)));
        await ShouldBeReadyAsync();
        Cluster.LoggedFindings().Should().NotBeEmpty().And.OnlyContain(line => line.Contains($"Finding {Code}"));

        await site.RunAsync("flush node");
        await Task.WhenAll(Cluster.AllReplicas.Select(replica => WaitForSurfacesAsync(site, replica, isShown: false)));
        await site.WaitForSuccessAsync();
    });

    private static bool HasLine(string text, params string[] parts) =>
        text.Split('\n').Any(line => parts.All(part => line.Contains(part, StringComparison.Ordinal)));

    private async Task WaitForSurfacesAsync(Site site, int replica, bool isShown)
    {
        var api = Cluster.Api(replica);
        var kind = isShown ? "finding_raised" : "finding_ended";
        Task WaitAsync(string surface, Func<Task<bool>> holds) => Eventually.HoldsAsync($"{kind} in {surface} of lb-{replica}", holds);

        await WaitAsync("the status", async () => (await api.FindingsAsync()).Count(f => f.Code == Code) == (isShown ? 3 : 0));
        foreach (var command in new[] { "status", "services show web" })
        {
            await WaitAsync($"galectl {command}", async () =>
                HasLine(await site.RunAsync($"on lb-{replica} \"$e2e/../bin/galectl\" {command} || true"), Code, site.Node) == isShown);
        }

        await WaitAsync("the events", async () => (await api.EventsAsync()).Exists(e => HasLine($"{e}", kind, Code, site.Node)));
        await WaitAsync("the metrics", async () => (await api.GetTextAsync("/metrics")).Split('\n')
            .Any(line => HasLine(line, "galelb_findings{", Code) && !line.EndsWith(" 0", StringComparison.Ordinal)) == isShown);
    }
}
