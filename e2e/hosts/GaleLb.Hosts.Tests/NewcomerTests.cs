using GaleLb.Hosts.Tests.Harness;

namespace GaleLb.Hosts.Tests;

/// <summary>Follows the tutorial on hosts that no playbook has touched.</summary>
public sealed class NewcomerTests
{
    [NeedsNewHostsFact]
    public async Task Tutorial_OnNewHosts_DoesWhatThePageSays()
    {
        var result = await Command.RunAsync(TimeSpan.FromMinutes(10), "python3", "-B", Repository.Script("guides/pages_on_hosts.py"));

        result.ExitCode.Should().Be(0, "{0}", result);
        result.Output.Should().EndWith("docs/tutorial.md does what it says\n");
    }
}
