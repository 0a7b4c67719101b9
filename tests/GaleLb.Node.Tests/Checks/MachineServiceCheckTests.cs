using GaleLb.Checks;
using GaleLb.Node.Checks;

namespace GaleLb.Node.Tests.Checks;

public sealed class MachineServiceCheckTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("galelb-probe-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task Node_SystemdFallsSilent_KeepsAnActiveUnitForTenChecks()
    {
        await WriteSystemctlAsync("echo active");
        MachineServiceCheck check = new(new() { Unit = "web" }, new(systemctl: $"{_folder}/systemctl"));
        for (int i = 0; i <= 10; i++)
        {
            (await check.CheckAsync(default)).Detail.Should().BeEmpty();
            File.Delete($"{_folder}/systemctl");
        }

        (await check.CheckAsync(default)).Detail.Should().Contain("cannot be run");
    }

    [Fact]
    public async Task Node_ProcessOrASignal_SaysWhatIsWrong()
    {
        (await new MachineServiceCheck(new() { Process = "galelb-none" }, new()).CheckAsync(default))
            .Detail.Should().Contain("named galelb-none");
        (await new MachineServiceCheck(new() { Exec = ["/bin/sh", "-c", "false && /usr/bin/killall -0 x"] }, new()).CheckAsync(default))
            .Detail.Should().EndWith("so use process or unit in place of exec");
    }

    /// <summary>A file that this process has open for writing could not be run while another test forks.</summary>
    private Task<int> WriteSystemctlAsync(string script) => CheckProgram.RunAsync(
        ["sh", "-c", "echo \"$1\" >\"$0\"; chmod +x \"$0\"", $"{_folder}/systemctl", $"#!/bin/sh\n{script}"], default);
}
