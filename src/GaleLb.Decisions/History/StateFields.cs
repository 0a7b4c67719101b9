using System.Globalization;
using System.Text.Json;
using GaleLb.State;
using GaleLb.State.Blocks;
using GaleLb.State.Keys;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using GaleLb.State.Settings;

namespace GaleLb.Decisions.History;

/// <summary>Converts the fields of records to text for comparison. Fields without a value are omitted.</summary>
internal static class StateFields
{
    public static List<Setting> Of(ClusterState state)
    {
        List<Setting> fields =
        [
            new("state_version", Text(state.StateVersion)),
            new("cluster_id", state.ClusterId.ToString()),
            new("hash_seed", Text(state.HashSeed)),
            .. SettingsDigest.List(new ClusterSettings(state.NodeHealth, []) { Pools = state.Pools.Defined, Floating = state.Floating }),
            .. state.Pools.Assigned.Values.Select(a => new Setting($"assigned.{a.Address.ToAddress()}", $"{a.Key} of group {a.Group}")),
            .. state.Access.Tokens.Values.Select(token => new Setting($"tokens.{token.Name}", token.Role)),
            .. SettingsDigest.List(state.Baseline).Select(s => s with { Key = "baseline." + s.Key }),
        ];
        if (state.Staged is { } staged)
            fields.AddRange(SettingsDigest.List(staged.Settings).Select(s => s with { Key = "staged." + s.Key }));
        return fields;
    }

    public static List<Setting> Of(ServiceRecord service)
    {
        ServiceDefinition defined = service.Definition;
        List<Setting> fields =
        [
            .. ServiceKeys.All.DigestOf(defined).Select(setting => setting.Key switch
            {
                // "nodes" is the number of those in the ring.
                "nodes" => setting with { Key = "listed_nodes" },
                "slow_start" => setting with { Key = "slow_start_ms" },

                // The digest sorts the networks.
                "allow" => setting with { Value = ServiceKeys.Allow.TextIn(defined) },
                _ => setting,
            }),
            new("nodes", Text((ulong)service.Input.Nodes)),
        ];
        Add(fields, "group", defined.Group);
        Add(fields, "target_port_set", defined.TargetPortSet ? "true" : null);
        Add(fields, "addresses", string.Join(',', defined.Addresses));
        Add(fields, "change_held", service.HasFailedChange ? "true" : null);
        Add(fields, "checking", service.Pending is null ? null : "true");
        Add(
            fields, "starting",
            string.Join(
                ',', service.SlowStart.Nodes.Keys.Select(node => $"{node} {service.SlowStart.PercentOf(node, defined.SlowStartMs)} %")));
        Add(fields, "chosen", service.Chosen);
        return fields;
    }

    public static List<Setting> Of(NodeRecord node)
    {
        List<Setting> fields =
        [
            new("state", Word(node.State)),
            .. NodeKeys.Parameters.DigestOf(node with { Weight = node.EffectiveWeight }).Where(setting => setting.Value.Length > 0),
            new("fails", Text((ulong)node.Fails)),
            new("instance", Text(node.Instance)),
        ];
        Add(fields, "address", node.Place?.Address.ToString());
        Add(fields, "second_address", node.SecondPlace?.Address.ToString());
        Add(fields, "second_not_serving", string.Join(',', node.SecondNotServing));
        Add(fields, "closed", string.Join(',', node.Closed));
        Add(fields, "generation", node.Place is { } place ? Text(place.Generation.Value) : null);
        Add(fields, "ordered_weight", node.WeightOverride is { } weight ? Text(weight) : null);
        Add(fields, "former_port", node.FormerPort is { } port ? Text(port) : null);
        Add(fields, "load_share", node.LoadShare < 100 ? Text(node.LoadShare) : null);
        Add(fields, "group", node.Group);
        Add(fields, "not_serving", string.Join(',', node.Failing));
        Add(fields, "drain_requests", string.Join(',', node.DrainRequests));
        Add(fields, "bypassed", string.Join(',', node.Bypassed));
        Add(fields, "reason", node.Phase == NodePhase.Down ? Word(node.DownReason) : null);
        Add(fields, "defined", node.IsStatic ? "true" : null);
        Add(fields, "draining", node.Draining ? "true" : null);
        Add(fields, "suspect", node.IsSuspect ? "true" : null);
        Add(fields, "spared", node.IsSpared ? "true" : null);
        Add(fields, "flows_refused", node.FlowsRefused ? "true" : null);
        Add(fields, "keeps_active_flows", node.Refusal == FlowRefusal.Silent ? "true" : null);
        return fields;
    }

    public static List<Setting> Of(BlacklistEntry ban)
    {
        List<Setting> fields =
        [
            new("ordered", ban.Ordered ? "true" : "false"),
            new("until_log_ms", Text((ulong)ban.Until.Milliseconds)),
        ];
        Add(fields, "reason", ban.Reason);
        return fields;
    }

    public static List<Setting> Of(BlockRecord block)
    {
        List<Setting> fields = [];
        Add(fields, "until_log_ms", block.Until is { } until ? Text((ulong)until.Milliseconds) : "unblocked");
        Add(fields, "reason", block.Reason);
        return fields;
    }

    private static void Add(List<Setting> fields, string name, string? value)
    {
        if (!string.IsNullOrEmpty(value))
            fields.Add(new Setting(name, value));
    }

    private static string Text(ulong number) => number.ToString(CultureInfo.InvariantCulture);

    private static string Word<T>(T value)
        where T : struct, Enum => JsonNamingPolicy.SnakeCaseLower.ConvertName(value.ToString());
}
