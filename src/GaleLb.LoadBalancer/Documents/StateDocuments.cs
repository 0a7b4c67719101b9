using System.Text.Json;
using GaleLb.Api;
using GaleLb.State;
using GaleLb.State.Blocks;
using GaleLb.State.Keys;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using GaleLb.State.Settings;
using GaleLb.State.Snapshots;

namespace GaleLb.LoadBalancer.Documents;

/// <summary>Converts the whole replicated state to a JSON document.</summary>
internal static class StateDocuments
{
    /// <summary>Why a node is down or blacklisted; null for other nodes.</summary>
    public static string? ReasonOf(NodeRecord node, ClusterState state) =>
        state.Blacklist.GetValueOrDefault(node.Name)?.Reason ?? node switch
        {
            { Phase: NodePhase.Down } => Word(node.DownReason),
            { IsStatic: true, State: NodeState.Routable } when !state.ServicesOf(node).Any() => "unused",
            _ => null,
        };

    public static StateDocument Of(ClusterState state, string tableDigest) => new()
    {
        AppliedIndex = state.AppliedIndex.Value,
        StateDigest = StateSnapshotCodec.Digest(state),
        TableDigest = tableDigest,
        LogTimeMs = state.LogTime.Milliseconds,
        StateVersion = state.StateVersion,
        ClusterId = state.ClusterId.ToString(),
        HashSeed = state.HashSeed.ToString(),
        SettingsIndex = state.SettingsLastChange.Value,
        NodeHealth = Keys(new ClusterSettings(state.NodeHealth, [])),
        Baseline = Keys(state.Baseline),
        Staged = state.Staged is { } staged ? Keys(staged.Settings) : null,
        Services = [.. state.Services.Values.Select(service => Of(service, state.StateVersion))],
        Nodes = [.. state.Nodes.Values.Select(Of)],
        RetiredPlaces = [.. state.Retired.Values.Select(Of)],
        LingeringPlaces = [.. state.Lingering.Select(Of)],
        Blacklist = [.. state.Blacklist.Values.Select(Of)],
        Blocks = [.. state.Blocks.Values.Select(Of)],
        Ejections = [.. state.Ejections.Select(e => new EjectionDocument { Node = e.Node, AtLogMs = e.At.Milliseconds })],
        Events = state.Events.Count,
    };

    private static Dictionary<string, string> Keys(ClusterSettings settings) =>
        SettingsDigest.List(settings).ToDictionary(s => s.Key, s => s.Value, StringComparer.Ordinal);

    private static ServiceStateDocument Of(ServiceRecord service, uint stateVersion)
    {
        ServiceDefinition defined = service.Definition;
        return new ServiceStateDocument
        {
            Port = defined.Port,
            LastPort = defined.LastPort,
            Ports = defined.Ports.Listed,
            TargetPort = defined.TargetPort,
            TargetPortSet = defined.TargetPortSet,
            SlowStartMs = defined.SlowStartMs,
            Policy = KeyDocuments.PolicyOf(defined, stateVersion),
            Chosen = service.Chosen,
            Ids = [.. service.Endpoints.Select(e => (int)e.Id.Value)],
            Ring = service.Ring?.Value,
            Nodes = service.Input.Nodes,
            Index = service.LastChange.Value,
        }.With(ServiceKeys.All.Keys, defined);
    }

    private static NodeStateDocument Of(NodeRecord node) => new NodeStateDocument
    {
        Id = node.Name,
        Instance = node.Instance.ToString(),
        Address = node.Place?.Address.ToString(),
        SecondAddress = node.SecondPlace?.Address.ToString(),
        SecondNotServing = node.SecondPlace is null ? null : node.SecondNotServing,
        Place = node.Place?.Index.Value,
        Generation = node.Place?.Generation.Value,
        Port = node.Port,
        State = Word(node.State),
        Phase = Word(node.Phase),
        PhaseSinceLogMs = node.PhaseSince.Milliseconds,
        Reason = node.Phase == NodePhase.Down ? Word(node.DownReason) : null,
        Draining = node.Draining,
        SuspectSinceLogMs = node.SuspectSince?.Milliseconds,
        Weight = node.Weight,
        OrderedWeight = node.WeightOverride,
        LoadShare = node.LoadShare,
        Fails = node.Fails,
        FlowsRefused = node.FlowsRefused,
        Services = node.Services,
        NotServing = node.Failing,
        DrainRequests = node.DrainRequests,
        Bypassed = node.Bypassed,
        RegisteredIndex = node.RegisteredIndex.Value,
        Index = node.LastChange.Value,
    }.With(NodeKeys.Parameters.Keys, node);

    private static RetiredPlaceDocument Of(RetiredPlace retired) => new()
    {
        Node = retired.Name,
        Address = retired.Place.Address.ToString(),
        Place = retired.Place.Index.Value,
        Generation = retired.Place.Generation.Value,
        SinceLogMs = retired.Since.Milliseconds,
    };

    private static LingeringPlaceDocument Of(LingeringPlace left) => new()
    {
        Node = left.Name,
        Address = left.Place.Address.ToString(),
        Place = left.Place.Index.Value,
        Generation = left.Place.Generation.Value,
        Index = left.Since.Value,
    };

    private static BanStateDocument Of(BlacklistEntry ban) =>
        new BanStateDocument
        {
            Node = ban.Node,
            SinceLogMs = ban.Since.Milliseconds,
            UntilLogMs = ban.Until.Milliseconds,
            Ordered = ban.Ordered,
            Reason = ban.Reason,
            Index = ban.LastChange.Value,
        };

    private static BlockStateDocument Of(BlockRecord block) =>
        new BlockStateDocument
        {
            Cidr = block.Prefix.ToString(),
            UntilLogMs = block.Until?.Milliseconds,
            Reason = block.Reason,
            Index = block.LastChange.Value,
        };

    /// <summary>The name of a value in the REST API: in snake case.</summary>
    public static string Word<T>(T value)
        where T : struct, Enum => JsonNamingPolicy.SnakeCaseLower.ConvertName(value.ToString());
}
