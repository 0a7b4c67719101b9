using GaleLb.Configuration.Options;
using GaleLb.Node.Heartbeats;
using GaleLb.Rpc.V1;
using GaleLb.State.Nodes;

namespace GaleLb.Node;

/// <summary>The identity of this node, which each heartbeat contains.</summary>
/// <param name="Instance">A random number, created at the start. It distinguishes a restart from a second node with the same name.</param>
internal sealed record NodeIdentity(string Name, ulong Instance, NodeIdentityOptions Options)
{
    private const int NameCharactersMax = 253;

    /// <summary>Whether a node name is valid: 1 to 253 characters of <c>[a-zA-Z0-9._-]</c>.</summary>
    public static bool IsName(string name) =>
        name.Length is > 0 and <= NameCharactersMax && name.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-');

    /// <param name="load">Null if the load is unknown or not needed.</param>
    /// <param name="faults">Null if the replica already has them.</param>
    public HeartbeatRequest Form(
        Beat beat, uint? load = null, HostFaults? faults = null, TrialResults? trials = null, SecondReport? second = null)
    {
        HeartbeatRequest request = new()
        {
            Node = Name,
            Instance = Instance,
            Sequence = beat.Sequence,
            Address = Options.Ip?.ToString() ?? "",
            Port = Options.ServicePort,
            Weight = (uint)Options.Weight,
            MaxConnections = (uint)Options.MaxConnections,
            Status = beat.Status,
            Detail = beat.Report.Text,
            ChecksIndex = beat.Report.ChecksIndex,
            ChecksPostgresql = true,
            ChecksGrpc = true,
            Faults = faults,
            Trials = trials,
            SecondAddress = second?.Address.ToString() ?? "",
            SecondNotServing = { second?.NotServing ?? [] },
            SecondIsAutomatic = second is not null && Options.SecondIp is null,
        };
        if (load is { } value)
            request.Load = value;
        if (beat.Report.Detail.Length > 0)
            (request.MayBeOtherRole, request.GotWrongAnswer) = (beat.Report.MayBeOtherRole, beat.Report.HasWrongAnswer);
        request.Services.AddRange(Options.Services);
        request.NotServing.AddRange(beat.Report.NotServing);
        request.Draining.AddRange(beat.Report.Draining);
        return request;
    }
}
