namespace GaleLb.E2E.Tests.Harness;

/// <summary>
/// Like <see cref="ManualPage"/>, but for a page whose commands also run on nodes and clients, in a network with the page's own addresses.
/// A machine is a namespace of the lane and a directory that stands for /etc. Disposing removes the namespaces.
/// </summary>
public sealed class PageMachines(string name) : IAsyncDisposable
{
    private readonly string _directory = Repository.Scratch(Path.Combine(Lane.Directory, name));
    private readonly Dictionary<(string Host, string Unit), Daemon> _units = [];

    /// <summary>Returns the <c>toml</c> blocks of a page in docs/operations.</summary>
    public static string[] Files(string page) =>
    [
        .. File.ReadAllText(Path.Combine(Repository.Root, "docs", "operations", page)).Split("```toml\n").Skip(1)
            .Select(rest => rest.Split("```")[0]),
    ];

    public static NetworkNamespace Space(string host) => new(Topology.Prefix + host);

    public string Home(string host) => Directory.CreateDirectory(Path.Combine(_directory, host)).FullName;

    public string Config(string host, string unit) =>
        Path.Combine(Directory.CreateDirectory(Path.Combine(Home(host), unit)).FullName, $"{unit["gale-".Length..]}.toml");

    public void Start(string host, string unit, string file, params string[] arguments) =>
        _units.Add((host, unit), Daemon.Start(Space(host), Path.Combine(Home(host), $"{unit}.log"), file, arguments));

    /// <summary>Runs lines in the form of a page, which must succeed, and returns what they have printed.</summary>
    public async Task<string> RunAsync(string host, params IEnumerable<string> lines)
    {
        var output = "";
        foreach (var line in lines)
        {
            if (line.Split(' ') is ["systemctl", .. var words])
            {
                await ControlAsync(host, words);
                continue;
            }

            var result = await TryAsync(host, line);
            if (line.Split("# → ") is [_, var expected])
            {
                bool Prints() => result.ExitCode == 0 && result.Output.Contains(expected, StringComparison.Ordinal);
                await Eventually.HoldsAsync($"{host}: {line}", async () =>
                {
                    result = Prints() ? result : await TryAsync(host, line);
                    return Prints() ? true : throw new IOException($"{result}");
                });
            }

            result.ExitCode.Should().Be(0, "{0}: {1}: {2}", host, line, result);
            output += result.Output;
        }

        return output;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var daemon in _units.Values)
        {
            daemon.Dispose();
        }

        await Command.SucceedAsync(Repository.Script("topology.sh"), "-p", Topology.Prefix, "down");
    }

    private Task<CommandResult> TryAsync(string host, string line)
    {
        line.Should().NotStartWith("modprobe", "this would change the machine of the test");
        var local = line.Replace("/etc/", $"{Home(host)}/", StringComparison.Ordinal)
            .Replace("/usr/share/doc/gale-node/examples", $"{Repository.Root}/eng/package/gale-node", StringComparison.Ordinal)
            .Replace("journalctl -u gale-node", $"cat {Home(host)}/gale-node.log", StringComparison.Ordinal);
        return Command.InAsync(
            Space(host), "env", "GALECTL_TIMEOUT=1m", "no_proxy=*",
            $"PATH={Path.GetDirectoryName(Repository.Binary("galectl"))}:{Environment.GetEnvironmentVariable("PATH")}",
            "bash", "-euc", local);
    }

    private async Task ControlAsync(string host, string[] words)
    {
        if (words is ["reload", "gale-lb"])
        {
            await RunAsync(host, "gale-lb --config /etc/gale-lb/lb.toml --reload");
            return;
        }

        words[0].Should().BeOneOf("daemon-reload", "restart", "stop");
        if (words is [_, var stopped] && _units.Remove((host, stopped), out var running))
        {
            using (running)
            {
                (await running.TerminateAsync()).Should().Be(0, "{0}", running.Log);
            }
        }

        if (words is ["restart", var unit])
        {
            Start(host, unit, Repository.Binary(unit), "--config", Config(host, unit));
        }
    }
}
