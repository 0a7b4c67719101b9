using System.Collections.Immutable;
using System.Net;
using GaleLb.Decisions.Health;
using GaleLb.LoadBalancer.Access;
using GaleLb.Rpc;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Nodes;
using ServingStatus = GaleLb.Rpc.V1.ServingStatus;

namespace GaleLb.LoadBalancer.Nodes.Heartbeats;

/// <summary>
/// Reads and writes heartbeats. A node sends a <see cref="HeartbeatRequest"/>. A follower passes the same message on to the leader, in an
/// observation that adds its age and the results of the follower's own checks. CONTRIBUTING.md has the recipe for a new fact.
/// </summary>
internal static class HeartbeatMessages
{
    /// <summary>Reads a request. Returns the first wrong field; null if there is none.</summary>
    /// <param name="source">Stands for an empty address; null if the request must have one.</param>
    public static (string Field, string Message)? Read(
        HeartbeatRequest request, IPAddress? source, ClusterState state, out Heartbeat? heartbeat)
    {
        heartbeat = null;
        if (NameRules.CheckNode(request.Node) is { } wrongName)
            return ("node", wrongName);
        if ((request.Address.Length > 0 ? Parse(request.Address) : source) is not { } address)
            return NoAddress("address", request.Address);
        if (request.Port > ushort.MaxValue)
            return ("port", $"0 to 65535 expected, not {request.Port}");
        uint weight = request.HasWeight ? request.Weight : NodeDescription.WeightDefault;
        if (weight > NodeDescription.WeightMax)
            return ("weight", $"0 to {NodeDescription.WeightMax} expected, not {weight}");
        if (request.Status is not (ServingStatus.Serving or ServingStatus.NotServing or ServingStatus.Leaving))
            return ("status", $"SERVING, NOT_SERVING or LEAVING expected, not {request.Status}");
        NodeDescription description = new(
            request.Instance, CallerAddress.Normalize(address)!, (ushort)request.Port, (ushort)weight,
            NodeDescription.Canonical([.. request.Services]))
        {
            MaxConnections = request.MaxConnections,
        };
        ImmutableArray<string> notServing = NodeDescription.Canonical([.. request.NotServing]);
        if ((description.Check() ?? NodeDescription.CheckServices("not_serving", notServing)) is { } wrong)
            return wrong;
        if (ReadSecond(request, out SecondReport? second) is { } wrongSecond)
            return wrongSecond;
        heartbeat = new Heartbeat(request.Node, description, (Decisions.Health.ServingStatus)request.Status, notServing, request.Detail)
        {
            Second = second,
            Load = request.HasLoad ? request.Load : null,
            Draining = notServing.IsEmpty ? [] : [.. notServing.Intersect(request.Draining)],
            ChecksIndex = request.HasChecksIndex ? request.ChecksIndex : null,
            PassedTrials = request.Trials is { } trials ? [.. trials.Passed] : null,
            Logins = LoginMessages.Read(request.Logins, state),
            MayBeOtherRole = request.HasMayBeOtherRole ? request.MayBeOtherRole : null,
            HasWrongAnswer = request.HasGotWrongAnswer ? request.GotWrongAnswer : null,
        };
        return null;
    }

    /// <summary>Returns a heartbeat with the results that an observation adds to its request.</summary>
    public static Heartbeat WithChecks(Heartbeat heartbeat, HeartbeatObservation observation) => heartbeat with
    {
        IsCheck = observation.Check,
        Serial = observation.Serial,
        Unreached = [.. observation.Unreached],
        Silent = [.. observation.Silent],
        SecondSilent = observation.SecondSilent is { } silent ? [.. silent.Services] : [],
        ForwardsNothing = observation.ForwardsNothing,
    };

    public static HeartbeatObservation Observe(Heartbeat heartbeat, TimeSpan age) => new()
    {
        Facts = Write(heartbeat),
        AgeMs = (uint)age.TotalMilliseconds,
        Check = heartbeat.IsCheck,
        Serial = heartbeat.Serial,
        Unreached = { heartbeat.Unreached },
        Silent = { heartbeat.Silent },
        SecondSilent = heartbeat.Second is null ? null : new SilentServices { Services = { heartbeat.SecondSilent } },
        ForwardsNothing = heartbeat.ForwardsNothing,
    };

    /// <summary>Shortens a text of a node for display. A text that is too long is no reason to reject a node.</summary>
    public static string Cut(string text)
    {
        if (text.Length <= NameRules.TextMax)
            return text;
        bool splitsSurrogatePair = char.IsHighSurrogate(text[NameRules.TextMax - 1]);
        return text[..(splitsSurrogatePair ? NameRules.TextMax - 1 : NameRules.TextMax)];
    }

    private static HeartbeatRequest Write(Heartbeat heartbeat)
    {
        NodeDescription description = heartbeat.Description;
        HeartbeatRequest request = new()
        {
            Node = heartbeat.Node,
            Instance = description.Instance,
            Address = description.Address.ToString(),
            Port = description.Port,
            Weight = description.Weight,
            MaxConnections = description.MaxConnections,
            Services = { description.Services },
            Status = (ServingStatus)heartbeat.Status,
            NotServing = { heartbeat.NotServing },
            Detail = heartbeat.Detail,
            SecondAddress = heartbeat.Second?.Address.ToString() ?? "",
            SecondNotServing = { heartbeat.Second?.NotServing ?? [] },
            Draining = { heartbeat.Draining },
            Trials = heartbeat.PassedTrials is { } passed ? new TrialResults { Passed = { passed } } : null,
            Logins = { heartbeat.Logins.Select(LoginMessages.Write) },
        };
        if (heartbeat.Load is { } load)
            request.Load = load;
        if (heartbeat.ChecksIndex is { } checksIndex)
            request.ChecksIndex = checksIndex;
        if (heartbeat.MayBeOtherRole is { } mayBeOtherRole)
            request.MayBeOtherRole = mayBeOtherRole;
        if (heartbeat.HasWrongAnswer is { } hasWrongAnswer)
            request.GotWrongAnswer = hasWrongAnswer;
        return request;
    }

    private static (string Field, string Message)? ReadSecond(HeartbeatRequest request, out SecondReport? second)
    {
        second = null;
        if (request.SecondAddress.Length == 0)
            return null;
        if (Parse(request.SecondAddress) is not { } address)
            return NoAddress(SecondReport.Field, request.SecondAddress);
        // The log stores no IPv6 zone.
        second = new SecondReport(new IPAddress(address.GetAddressBytes()), NodeDescription.Canonical([.. request.SecondNotServing]));
        return NodeDescription.CheckServices("second_not_serving", second.NotServing);
    }

    private static IPAddress? Parse(string text) => IPAddress.TryParse(text, out IPAddress? address) ? address : null;

    private static (string, string) NoAddress(string field, string text) =>
        (field, $"an IPv4 or IPv6 address expected, not \"{Cut(text)}\"");
}
