using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Scripts;

/// <summary>Tests the demo for machines that allow neither BPF nor network namespaces.</summary>
[Trait(ParallelTestFramework.First, "")]
public sealed class DemoTests
{
    [RootFact]
    public async Task LoopbackDemo_WithoutPrivilegeAndWithBlanksInPaths_ObservesAllAndLeavesNoFile()
    {
        var scratch = Repository.Scratch("loopback demo");
        var temporary = Directory.CreateDirectory(Path.Combine(scratch, "tmp")).FullName;
        var clone = Directory.CreateDirectory(Path.Combine(scratch, "clone")).FullName;
        Directory.CreateSymbolicLink(Path.Combine(clone, "bin"), Path.Combine(Repository.Root, "bin"));
        Directory.CreateSymbolicLink(Path.Combine(clone, "e2e"), Path.Combine(Repository.Root, "e2e"));

        // The one capability that stays opens a clone in a closed home directory.
        var result = await Command.RunAsync(
            "setpriv", "--bounding-set=-all,+dac_override", "--inh-caps=-all", "env", $"TMPDIR={temporary}", "GALE_DEMO_LISTEN=127.0.0.1:0",
            Path.Combine(clone, "e2e", "demo.sh"), "--loopback", "--once");

        result.ExitCode.Should().Be(0, "{0}", result);
        result.Output.Should().Contain("No packet was forwarded").And.Contain("All of it was observed");
        Directory.GetFileSystemEntries(temporary).Should().BeEmpty();
    }
}
