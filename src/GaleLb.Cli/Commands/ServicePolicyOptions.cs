using System.CommandLine;
using System.Globalization;
using GaleLb.Api;

namespace GaleLb.Cli.Commands;

/// <summary>The options of <c>galectl services add|set</c> for the policy of a service. Those that are not given are not sent.</summary>
internal sealed class ServicePolicyOptions
{
    private readonly Option<string[]> _nodes = new("--node")
    {
        Description = "Node of the service, with a weight for it if needed; repeat for more, in order; web-* for all that begin with web-; "
            + "all: no list (default); '(none)': no node",
        HelpName = "NAME[=WEIGHT]",
        DefaultValueFactory = _ => [],
    };

    private readonly Option<string?> _failback = new("--failback")
    {
        Description = "For the scheduler first: whether a node that returns takes over from a later one (default: on)",
        HelpName = "on|off",
    };

    private readonly Option<string?> _backupUse = new("--backup-use")
    {
        Description = "Which backup nodes get connections when they are needed (default: all)",
        HelpName = "all|first",
    };

    private readonly Option<string?> _flowGrace = new("--flow-grace")
    {
        Description = "Time after which connections end when their node fails the check, from 0s to forever; default: the cluster's rules",
        HelpName = "DURATION",
    };

    private readonly Option<string?> _idleTimeout = new("--idle-timeout")
    {
        Description = "Time without a packet after which a flow is forgotten; default: that of the replica",
        HelpName = "DURATION",
    };

    private readonly Option<string[]> _limits = new("--client-limit")
    {
        Description = "Limit for each client: connections=N, per_second=N or except=CIDR; repeat for more; none: no limits (default)",
        HelpName = "KEY=VALUE",
        DefaultValueFactory = _ => [],
    };

    public ServicePolicyOptions()
    {
        _failback.AcceptOnlyFromAmong("on", "off");
        _backupUse.AcceptOnlyFromAmong("all", "first");
    }

    public Command AddTo(Command command)
    {
        foreach (Option option in (Option[])[_nodes, _failback, _backupUse, _flowGrace, _idleTimeout, _limits])
            command.Add(option);
        return command;
    }

    /// <param name="present">The policy of the service that is changed; null if it is new or has none.</param>
    public ServiceRequest Fill(ServiceRequest request, ParseResult parsed, ServicePolicyDocument? present) => request with
    {
        Nodes = parsed.GetValue(_nodes) switch { ["all"] => [], { Length: > 0 } nodes => [.. nodes.Select(Node)], _ => null },
        Failback = parsed.GetValue(_failback) is { } failback ? failback == "on" : null,
        BackupUse = parsed.GetValue(_backupUse),
        FlowGrace = parsed.GetValue(_flowGrace),
        IdleTimeout = parsed.GetValue(_idleTimeout),
        ClientLimits = Limits(parsed.GetValue(_limits) ?? [], present?.ClientLimits),
    };

    private static ListedNodeFields Node(string text) =>
        text.Split('=', 2) is [string name, string weight] ? new(name, Number("--node", text, weight)) : new(text);

    /// <summary>Keys that are not given keep their values. The given networks replace the former ones.</summary>
    private static ClientLimitsFields? Limits(string[] fields, ClientLimitsFields? present)
    {
        ClientLimitsFields none = new(null, null, null), limits = present ?? none;
        if (fields is [] or ["none"])
            return fields is [] ? null : none;
        List<string> except = [];
        foreach (string field in fields)
        {
            limits = field.Split('=', 2) switch
            {
                ["connections" or "per_second", "none"] and [string key, _] =>
                    key == "connections" ? limits with { Connections = null } : limits with { PerSecond = null },
                ["connections", string value] => limits with { Connections = Number("--client-limit", field, value) },
                ["per_second", string value] => limits with { PerSecond = Number("--client-limit", field, value) },
                ["except", "none"] => limits with { Except = [] },
                ["except", string value] => limits with { Except = except = [.. except, value] },
                _ => throw new UsageException(
                    $"--client-limit: \"{field}\" is not a limit; expected connections=N, per_second=N, except=CIDR or none"),
            };
        }

        return limits;
    }

    private static int Number(string option, string given, string text) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int number)
            ? number
            : throw new UsageException($"{option}: \"{given}\" has no whole number after '='");
}
