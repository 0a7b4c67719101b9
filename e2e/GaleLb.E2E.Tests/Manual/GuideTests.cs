using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Manual;

/// <summary>The short case of <c>./build.sh guides</c>.</summary>
[Trait(ParallelTestFramework.First, "")]
public sealed class GuideTests
{
    [RootFact]
    public async Task RedisExample_PrimaryHandsOver_ConnectedWritersFollow()
    {
        var result = await Command.RunAsync(
            "env", $"GALE_GUIDES_PREFIX={Topology.Prefix}", Repository.Script("guides/run.sh"), "redis", "--quick");

        result.ExitCode.Should().Be(0, "{0}", result);
        result.Output.Should().Contain("holds   all writers move to the new primary");
    }
}
