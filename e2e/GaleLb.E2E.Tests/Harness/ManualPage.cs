using System.Text.RegularExpressions;

namespace GaleLb.E2E.Tests.Harness;

/// <summary>
/// Runs the <c>sh</c> blocks of a page in docs/operations on a test cluster. The first line of a block says where, as "# on each replica".
/// A line that ends with "# → words" is repeated until it prints them.
/// </summary>
/// <remarks>The page's paths and addresses become those of the test. systemctl and apt-get act on its processes.</remarks>
public sealed partial class ManualPage(string name, Cluster cluster)
{
    private readonly Dictionary<int, Func<string, string>> _installed = Cluster.AllReplicas.ToDictionary(r => r, _ => cluster.Binary);

    /// <summary>The directory that stands for /var/backups on all machines.</summary>
    public string Backups => Directory.CreateDirectory(Path.Combine(cluster.Directory, "backups")).FullName;

    /// <summary>Returns the blocks of a page: the heading above each, where it runs, and its commands.</summary>
    public static List<(string Heading, string Where, string[] Lines)> Blocks(string name)
    {
        List<(string, string, string[])> blocks = [];
        var heading = "";
        var lines = File.ReadAllLines(Path.Combine(Repository.Root, "docs", "operations", name));
        for (var i = 0; i < lines.Length; i++)
        {
            if (lines[i].StartsWith("##", StringComparison.Ordinal))
            {
                heading = lines[i].TrimStart('#', ' ');
            }
            else if (lines[i].Trim() == "```sh")
            {
                string[] block = [.. lines.Skip(i + 1).Select(line => line.Trim()).TakeWhile(line => line != "```")];
                block[0].Should().StartWith("# on ", "a block says where it runs");
                blocks.Add((heading, block[0]["# on ".Length..], block[1..]));
            }
        }

        return blocks;
    }

    /// <summary>Runs all blocks below a heading, and returns what they have printed.</summary>
    /// <param name="places">For each block in turn, the replicas that run it, one after the other.</param>
    public async Task<string> RunAsync(string heading, params IReadOnlyList<int>[] places)
    {
        Blocks(name).Where(block => block.Heading == heading).Should().HaveSameCount(places, "every block of \"{0}\" runs", heading);
        var output = "";
        for (var number = 0; number < places.Length; number++)
        {
            output += await RunBlockAsync(heading, number, places[number]);
        }

        return output;
    }

    /// <summary>Runs one block below a heading, for tests that do something between two.</summary>
    public async Task<string> RunBlockAsync(string heading, int number, params IEnumerable<int> replicas)
    {
        var output = "";
        foreach (var replica in replicas)
        {
            foreach (var line in Blocks(name).Where(block => block.Heading == heading).ElementAt(number).Lines)
            {
                output += await RunLineAsync(replica, line);
            }
        }

        return output;
    }

    /// <summary>Runs a command as the page would have it, and returns its result, whatever it is.</summary>
    public Task<CommandResult> TryAsync(int replica, string command)
    {
        var home = Path.Combine(cluster.Directory, $"lb-{replica}");
        var local = command.Replace("/var/backups", Backups, StringComparison.Ordinal)
            .Replace("10.0.0.3", Topology.PrivateAddress(3).ToString(), StringComparison.Ordinal)
            .Replace("/var/lib/gale-lb", $"{home}/data", StringComparison.Ordinal).Replace("/etc/gale-lb", home, StringComparison.Ordinal);
        return Command.RunWithInputAsync(
            Eventually.Limit, "yes\n", "nsenter",
            [
                $"--net={Topology.Replica(replica).Path}", "env", "GALECTL_TIMEOUT=1m",
                $"PATH={Path.GetDirectoryName(_installed[replica]("galectl"))}:{Environment.GetEnvironmentVariable("PATH")}",
                "bash", "-euc", local,
            ]);
    }

    /// <summary>Runs a line in the form of the page. It must succeed.</summary>
    public async Task<string> RunLineAsync(int replica, string line)
    {
        var parts = Line().Match(line).Groups;
        var command = parts["command"].Value;
        if (await ControlAsync(replica, command))
        {
            return "";
        }

        var result = await TryAsync(replica, command);
        if (parts["words"].Success)
        {
            bool Prints() => result.ExitCode == 0 && result.Output.Contains(parts["words"].Value, StringComparison.Ordinal);
            await Eventually.HoldsAsync($"lb-{replica}: {line}", async () =>
            {
                result = Prints() ? result : await TryAsync(replica, command);
                return Prints() ? true : throw new IOException($"{result}");
            });
        }

        result.ExitCode.Should().Be(0, "lb-{0}: {1}: {2}", replica, command, result);
        return result.Output;
    }

    private async Task<bool> ControlAsync(int replica, string command)
    {
        switch (command)
        {
            case "systemctl stop gale-lb":
                await StopAsync(replica);
                return true;
            case "systemctl restart gale-lb":
                await StopAsync(replica);
                Start(replica);
                return true;
            case "systemctl start gale-lb" or "systemctl enable --now gale-lb":
                Start(replica);
                return true;
            case "systemctl enable --now gale-lb-backup.timer":
                var unit = await File.ReadAllLinesAsync(Path.Combine(Repository.Root, "eng/package/gale-lb/gale-lb-backup.service"));
                var start = unit.Single(line => line.StartsWith("ExecStart=", StringComparison.Ordinal))["ExecStart=".Length..];
                await RunLineAsync(
                    replica, start.Replace("$$", "$", StringComparison.Ordinal).Replace("%%", "%", StringComparison.Ordinal));
                return true;
            case "apt-get install ./new/{gale-lb,galectl}_*.deb":
                await InstallAsync(replica, Repository.Binary);
                return true;
            case "apt-get install --allow-downgrades ./old/{gale-lb,galectl}_*.deb":
                await InstallAsync(replica, Repository.ReleasedBinary);
                return true;
            default:
                command.Should().NotStartWith("systemctl").And.NotStartWith("apt-get", "this would change the machine of the test");
                return false;
        }
    }

    /// <summary>The package restarts a running replica, and starts no other.</summary>
    private async Task InstallAsync(int replica, Func<string, string> release)
    {
        _installed[replica] = release;
        if (cluster.Replica(replica).IsRunning)
        {
            await StopAsync(replica);
            Start(replica);
        }
    }

    private async Task StopAsync(int replica)
    {
        if (cluster.Replica(replica).IsRunning)
        {
            (await cluster.Replica(replica).TerminateAsync()).Should().Be(0);
        }
    }

    private void Start(int replica)
    {
        cluster.Binary = _installed[replica];
        cluster.StartReplica(replica);
    }

    [GeneratedRegex(@"^(?<command>.*?)(?:\s+# (?:→ (?<words>.*)|.*))?$", RegexOptions.ExplicitCapture, Timeout.Infinite)]
    private static partial Regex Line();
}
