namespace GaleLb.E2E.Tests.Harness;

/// <summary>Base of tests that run a copy of the build scripts. Stand-ins in its directory tools replace the programs they call.</summary>
public abstract class ScriptTests(string directory) : IAsyncLifetime
{
    private readonly string _root = Repository.Scratch(directory);

    public Task InitializeAsync() => Command.SucceedAsync(
        "env", "-C", Repository.Root, "cp", "-r", "--parents", "build.sh", "eng/build", "tests/scripts", ".ci/run",
        "ansible/lint.sh", "Directory.Build.props", "Directory.Packages.props", ".editorconfig", "GaleLb.sln", "global.json", _root);

    public Task DisposeAsync() => Task.CompletedTask;

    protected async Task WriteScriptAsync(string name, string text) => (await Command.RunWithInputAsync(
        Eventually.Patience, $"#!/bin/sh\n{text}\n", "install", "-D", "/dev/stdin", Path.Combine(_root, name))).ExitCode.Should().Be(0);

    protected Task<CommandResult> RunAsync(string script) => Command.RunAsync(
        "env", "-i", "-C", _root, $"PATH={_root}/tools:/usr/bin:/usr/sbin", $"GALE_DEMO_PREFIX={Topology.Prefix}", "bash", "-c", script);
}
