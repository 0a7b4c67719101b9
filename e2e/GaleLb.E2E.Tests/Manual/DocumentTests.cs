using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Manual;

/// <summary>Tests the commands on the pages for new users.</summary>
[Trait(ParallelTestFramework.First, "")]
[Trait("Category", "Native")]
public sealed class DocumentTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(9);

    [RootFact]
    public async Task ReadmeTutorialAndGuide_TypedAsTheyStand_DoWhatThePagesSay()
    {
        var result = await Command.RunAsync(
            Limit, "env", $"GALE_GUIDES_PREFIX={Topology.Prefix}", Repository.Script("guides/run.sh"), "redis-pages");

        result.ExitCode.Should().Be(0, "{0}", result);
        result.Output.Should().Contain("docs/guides/redis.md does what it says");
    }

    [RootFact]
    public async Task RestExamples_TypedAsTheyStand_DoWhatThePageSays()
    {
        var result = await Command.RunAsync(Limit, Repository.Script("guides/rest-examples.sh"), Topology.Prefix);

        result.ExitCode.Should().Be(0, "{0}", result);
        result.Output.Should().EndWith("rest.md: every block ran as the page says\n");
    }
}
