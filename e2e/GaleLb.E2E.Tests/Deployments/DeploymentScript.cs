using System.Diagnostics;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Deployments;

/// <summary>Runs the rolling deployment of docs/operations/maintenance.md in a shell on a replica.</summary>
public static class DeploymentScript
{
    /// <summary>These functions print each call of systemctl, and wait until the test has carried it out.</summary>
    private const string StandIns =
        """
        ssh() { machine=$1; eval "$2"; }
        systemctl() { echo "systemctl $machine $*"; read -r _; }
        """;

    /// <summary>The environment in which galectl runs.</summary>
    public static string[] Variables =>
    [
        "GALECTL_TIMEOUT=1m", "no_proxy=*",
        $"PATH={Path.GetDirectoryName(Repository.Binary("galectl"))}:{Environment.GetEnvironmentVariable("PATH")}",
    ];

    /// <summary>Returns the script of the manual with the names of these machines.</summary>
    public static string For(IEnumerable<NodeMachine> machines) =>
        string.Join('\n', ManualPage.Blocks("maintenance.md").Single(block => block.Heading == "A rolling deployment").Lines)
            .Replace("web-1 web-2", string.Join(' ', machines.Select(machine => machine.Name)), StringComparison.Ordinal);

    public static async Task SucceedAsync(NodeMachine[] machines)
    {
        var result = await RunAsync(For(machines), machines);
        result.ExitCode.Should().Be(0, "{0}", result);
        result.Output.Should().ContainAll(machines.Select(machine => $"systemctl {machine.Name} restart nginx"));
    }

    public static async Task<CommandResult> RunAsync(string script, NodeMachine[] machines)
    {
        string[] arguments = [$"--net={Topology.Replica(1).Path}", "env", .. Variables, "sh", "-c", $"{StandIns}\n{script}"];
        using var shell = Process.Start(new ProcessStartInfo("nsenter", arguments)
        {
            UseShellExecute = false,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
        var errors = shell.StandardError.ReadToEndAsync();
        List<string> output = [];
        while (await shell.StandardOutput.ReadLineAsync().WaitAsync(Eventually.Limit + Eventually.Patience) is { } line)
        {
            output.Add($"{line}\n");
            if (line.Split(' ', 3) is ["systemctl", var name, var command])
            {
                await ControlAsync(machines.Single(machine => machine.Name == name), command);
                await shell.StandardInput.WriteLineAsync();
            }
        }

        await shell.WaitForExitAsync();
        return new(shell.ExitCode, string.Concat(output), await errors);
    }

    private static Task ControlAsync(NodeMachine machine, string command) => command switch
    {
        "stop gale-node" => machine.StopAgentAsync(),
        "start gale-node" => machine.StartAgentAsync(),
        "restart nginx" => machine.RestartServerAsync(),
        _ => throw new InvalidOperationException($"The test has no stand-in for: systemctl {command}"),
    };
}
