namespace GaleLb.Checks.Tests;

public sealed class MachineCheckRunnerTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("galelb-probe-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData("/bin/true -phunter2", "/bin/true… does not exist*")]
    [InlineData("PGPASSWORD=hunter2", "PGPASSWORD… does not exist*")]
    public async Task Exec_CommandLineInPlaceOfTheProgram_QuotesOnlyItsFirstWord(string program, string detail) =>
        (await MachineCheckRunner.ExecAsync([program], CancellationToken.None)).Detail.Should().Match(detail).And.NotContain("hunter2");

    [Theory]
    [InlineData("1", "(nginx) S 0", "nginx", CheckOutcome.Passed)]
    [InlineData("1", "(nginx-debug) S 0", "nginx", CheckOutcome.Failed)]
    [InlineData("1", "(a) Z (b) R 0", "a) Z (b", CheckOutcome.Passed)]
    [InlineData("1", "(kube-controller) S 0", "kube-controller-manager", CheckOutcome.Passed)]
    [InlineData("7", "(nginx) Z 1", "nginx", CheckOutcome.Unreached)]
    [InlineData("self", "(nginx) S 1", "nginx", CheckOutcome.Unreached)]
    public void FindProcess_OnlyOneIsVisible(string id, string stat, string name, CheckOutcome outcome)
    {
        File.WriteAllText(Path.Combine(Directory.CreateDirectory($"{_folder}/{id}").FullName, "stat"), $"{id} {stat}");

        new MachineCheckRunner(_folder).FindProcess(name).Outcome.Should().Be(outcome);
    }

    [Theory]
    [InlineData("echo reloading", "loaded", "Passed ")]
    [InlineData("echo activating; exit 3", "loaded", "Failed unit web is activating")]
    [InlineData("echo inactive; exit 3", "not-found", "Failed there is no unit web")]
    [InlineData("exit 1", "loaded", "Unreached systemd does not tell*")]
    public async Task Unit_AnswerOfSystemctl(string isActive, string load, string expected)
    {
        await WriteSystemctlAsync($"if [ \"$*\" = 'is-active -- web' ]; then {isActive}; else echo LoadState={load}; fi");

        CheckResult result = await new MachineCheckRunner(systemctl: $"{_folder}/systemctl").UnitAsync("web", CancellationToken.None);

        $"{result.Outcome} {result.Detail}".Should().Match(expected);
    }

    [Fact]
    public async Task Unit_WithoutSystemd_CannotRun() =>
        (await new MachineCheckRunner(systemctl: $"{_folder}/none").UnitAsync("web", default)).Outcome.Should().Be(CheckOutcome.Unreached);

    /// <summary>A file that this process has open for writing could not be run while another test forks.</summary>
    private Task<int> WriteSystemctlAsync(string script) => CheckProgram.RunAsync(
        ["sh", "-c", "echo \"$1\" >\"$0\"; chmod +x \"$0\"", $"{_folder}/systemctl", $"#!/bin/sh\n{script}"], default);
}
