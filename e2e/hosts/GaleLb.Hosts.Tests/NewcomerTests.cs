using GaleLb.Hosts.Tests.Harness;

namespace GaleLb.Hosts.Tests;

/// <summary>Follows the tutorial, and then the recipes of an operator's first month, on hosts that no playbook has touched.</summary>
public sealed class NewcomerTests
{
    [NeedsNewHostsFact]
    public async Task TutorialAndRecipes_OnNewHosts_DoWhatThePagesSay()
    {
        var result = await Command.RunAsync(TimeSpan.FromMinutes(20), "python3", "-B", Repository.Script("guides/pages_on_hosts.py"));

        result.ExitCode.Should().Be(0, "{0}", result);
        result.Output.Should().Contain("docs/tutorial.md does what it says\n").And.Contain("docs/peer-list.md does what it says\n")
            .And.EndWith("the recipes of the first month do what they say\n");
    }
}
