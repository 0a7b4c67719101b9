using System.Text.RegularExpressions;

namespace GaleLb.E2E.Tests.Harness;

/// <summary>
/// Everything that gale-lb can change in a namespace: interfaces with their programs, qdiscs, filters, addresses and routes.
/// </summary>
public sealed partial record NetworkState(string Text)
{
    public bool HasPrograms => Text.Contains("prog/xdp", StringComparison.Ordinal) || Text.Contains("clsact", StringComparison.Ordinal)
        || Text.Contains("tcx/", StringComparison.Ordinal);

    public static async Task<NetworkState> OfAsync(NetworkNamespace space)
    {
        var parts = new List<string>();
        string[] commands =
        [
            "ip -d link", "ip addr", "ip route", "ip rule", "tc qdisc", "tc filter show dev pub ingress", "tc filter show dev priv ingress",
            "bpftool net show",
        ];
        foreach (var command in commands)
        {
            var result = await Command.InAsync(space, "/bin/sh", "-c", command + " 2>&1");
            parts.Add(Changing().Replace($"# {command}\n{result.Output}", ""));
        }

        return new(string.Join('\n', parts));
    }

    // Values that the kernel itself changes all the time, and what ip says while other tests remove their namespaces.
    [GeneratedRegex(
        @"\b(valid_lft|preferred_lft) \S+| tentative\b|Error: Peer netns reference is invalid\.\n",
        RegexOptions.ExplicitCapture, Timeout.Infinite)]
    private static partial Regex Changing();
}
