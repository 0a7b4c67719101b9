using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Manual;

/// <summary>Runs docs/operations/laptop.md with the files of configs/laptop. Only the namespaces around it need root.</summary>
public sealed class LaptopPageTests
{
    private const string Plain = "Start", WithKey = "Or start with a key", Root = "0", Nobody = "65534";

    /// <summary>Gives the account its own /tmp with a clone that it can read. The arguments are clone, account and commands.</summary>
    private const string Machine = """
        cd "$0"
        ip link set lo up
        mount -t tmpfs laptop /tmp
        mkdir /tmp/clone
        cp -rL --parents bin/{gale-lb,gale-node,galectl} configs/laptop /tmp/clone
        chown -R "$1" /tmp/clone
        cd /tmp/clone
        setpriv --reuid "$1" --regid "$1" --clear-groups env -i HOME=/tmp/clone PATH=/usr/bin:/bin bash -euc "$2" ||
            { tail -n 20 /tmp/gale-laptop/*.log; exit 1; }
        """;

    private static readonly string Repeat = $$"""
        repeat() {
            local end=$((SECONDS + {{(int)Eventually.Limit.TotalSeconds}})) output
            until output=$(eval "$1" 2>&1) && [[ $output == *"$2"* ]]; do
                ((SECONDS < end)) || { echo "$1 does not print $2, but: $output"; return 1; }
                sleep 0.5
            done
        }
        """;

    [RootTheory]
    [InlineData(Plain, WithKey)]
    [InlineData(WithKey, Plain)]
    public async Task Page_TypedWithoutRoot_DoesWhatItSays(string start, string otherStart)
    {
        var blocks = ManualPage.Blocks("laptop.md").FindAll(block => block.Heading != otherStart);
        string[] inspection = ["cat lb-2.log", "curl -sS http://127.0.0.1:5556/status"];

        var result = await TypeAsync(Nobody, [.. blocks[..^1].SelectMany(block => block.Lines), .. inspection, .. blocks[^1].Lines]);

        result.ExitCode.Should().Be(0, "{0}", result);
        result.Output.Should().ContainAll("forwards no packets", "There is no /status. The status is at /api/v1/status.")
            .And.NotContainAny("listens on both", "is also the address", "loopback only", "cannot be written");
        result.Output.Contains("sets no certificates", StringComparison.Ordinal).Should().Be(start == Plain);
    }

    [RootTheory]
    [InlineData(Nobody, "missing capabilities")]
    [InlineData(Root, "interface lo has no address")]
    public async Task Replica_WithoutXdpModeOff_NamesThatKey(string account, string cause)
    {
        var result = await TypeAsync(account, ["grep -v xdp_mode configs/laptop/lb-1.toml >lb.toml", "bin/gale-lb --config lb.toml"]);

        result.ExitCode.Should().Be(1);
        result.Errors.Should().ContainAll(cause, "xdp_mode = \"off\"");
    }

    /// <summary>Runs lines of the page in one shell. All processes end with it.</summary>
    private static Task<CommandResult> TypeAsync(string account, string[] lines)
    {
        var commands = lines.Select(line => line.Split("# → ") is [var command, var words] ? $"repeat '{command}' '{words}'" : line);
        return Command.RunAsync(
            "unshare", "--net", "--pid", "--kill-child", "--mount-proc", "bash", "-euc", Machine, Repository.Root, account,
            string.Join('\n', commands.Prepend(Repeat)));
    }
}
