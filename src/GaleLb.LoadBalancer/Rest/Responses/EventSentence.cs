using GaleLb.Configuration.Writing;
using GaleLb.State.Events;
using GaleLb.State.Texts;

namespace GaleLb.LoadBalancer.Rest.Responses;

/// <summary>Describes a stored event in one sentence, with units for durations and addresses for replicas.</summary>
internal static class EventSentence
{
    private const int ChangesMax = 5;
    private const int ChangeLengthMax = 100;

    /// <summary>Returns the sentence. <paramref name="addressOf"/> finds the address for the id of a replica.</summary>
    public static string Of(StateEvent e, Func<string, string> addressOf)
    {
        string cause = Reword(e.Text, addressOf).ToString();
        // Early state versions store a service as a literal text that is hard to read.
        bool isFormerService = e is { Kind: EventKind.ServiceAdded or EventKind.ServiceChanged, Text.Code: TextCode.Literal };
        if (e.Text.Code is TextCode.Ordered or TextCode.Unblocked or TextCode.ServiceCount || isFormerService)
            cause = "";
        return e.Kind switch
        {
            EventKind.LeaderElected => $"A leader was elected for {cause}",
            EventKind.SettingsChanged when IsParticiple(e.Text.Code) => $"{SettingsName(e.Subject)} was {cause}",
            EventKind.MembershipChanged => "The list of replicas changed",
            EventKind.StateVersionRaised => $"The state version was raised {cause}",
            EventKind.NodeBlacklisted => $"Node {e.Subject} is blacklisted {cause}",
            EventKind.AddressAssigned => $"Address {e.Subject} went {cause}",
            EventKind.AddressMoveRequested => $"Address {e.Subject} is moving {cause}",
            EventKind.MemberDrained => $"Replica {addressOf(e.Subject)} is drained",
            EventKind.MemberUndrained => $"Replica {addressOf(e.Subject)} is no longer drained",
            _ when cause.Length == 0 => MainClause(e.Kind, e.Subject),
            _ => $"{MainClause(e.Kind, e.Subject)}: {cause}",
        };
    }

    private static bool IsParticiple(TextCode cause) =>
        cause is TextCode.TokenCreated or TextCode.TokenRevoked or TextCode.GroupBound or TextCode.Withdrawn
            or TextCode.JoinTokenCreated or TextCode.JoinTokenSpent;

    private static string SettingsName(string subject) => subject switch
    {
        "baseline" => "The settings",
        "staged" => "The staged file",
        "file" => "A replica's file",
        "security" => "The security settings",
        _ => $"The {subject}",
    };

    private static string MainClause(EventKind kind, string subject) => kind switch
    {
        EventKind.SettingsChanged => $"{SettingsName(subject)} changed",
        EventKind.ClusterFounded => $"Cluster {subject} was founded",
        EventKind.StateRestored => "A backup was restored",
        EventKind.EntryUnreadable => "An entry of the log cannot be read",
        EventKind.MemberOrdered => "The cluster got a request",
        EventKind.NodeRegistered => $"Node {subject} was registered",
        EventKind.NodeChanged => $"Node {subject} changed",
        EventKind.NodeReturned => $"Node {subject} returned",
        EventKind.NodeRoutable => $"Node {subject} is routable",
        EventKind.NodeDown => $"Node {subject} is down",
        EventKind.NodeSuspect => $"Node {subject} is suspect",
        EventKind.NodeSuspectCleared => $"Node {subject} is no longer suspect",
        EventKind.NodeBlacklistEnded => $"Node {subject} is no longer blacklisted",
        EventKind.NodeFailsReset => $"The failures of node {subject} no longer count",
        EventKind.NodeFlowsRefused => $"The connections of node {subject} were ended",
        EventKind.NodeForgotten => $"Node {subject} was forgotten",
        EventKind.NodeRemoved => $"Node {subject} was removed",
        EventKind.NodeDrained => $"Node {subject} is drained",
        EventKind.NodeUndrained => $"Node {subject} is no longer drained",
        EventKind.NodeAddressLost => $"Node {subject} lost its address",
        EventKind.PlaceReleased => $"A former address of node {subject} left the forwarding table",
        EventKind.NodeBypassed => $"Node {subject} is bypassed",
        EventKind.NodeBypassEnded => $"Node {subject} is no longer bypassed",
        EventKind.ServiceAdded => $"Service {subject} was added",
        EventKind.ServiceChanged => $"Service {subject} changed",
        EventKind.ServiceRemoved => $"Service {subject} was removed",
        EventKind.ClientsBlocked => $"The clients {subject} are blocked",
        EventKind.ClientsUnblocked => $"The clients {subject} are no longer blocked",
        EventKind.AddressReleased => $"Address {subject} was released",
        EventKind.PoolAddressAssigned => $"Address {subject} was taken from its pool",
        EventKind.PoolAddressReleased => $"Address {subject} returned to its pool",
        EventKind.FindingRaised => "A finding began",
        EventKind.FindingEnded => "A finding ended",
        _ => $"{kind} {subject}",
    };

    private static StateText Reword(StateText text, Func<string, string> addressOf) => (text.Code, text.Values) switch
    {
        (TextCode.Literal, _) => text,
        (TextCode.Differences, _) => Summarize(text),
        (TextCode.Service, [.., { Code: TextCode.List } options]) =>
            new StateText(text.Code, [.. text.Values.SkipLast(1), new StateText(TextCode.List, [.. options.Values.Select(Option)])]),

        (TextCode.BannedFor, [var ms, var reason]) => $"for {Duration(ms)}: {reason}".TrimEnd(':', ' '),
        (TextCode.OutForFlowGrace, [var ms]) => $"it was out for flow_grace ({Duration(ms)})",
        (TextCode.SilentForForgetAfter, [var ms]) => $"it was silent for forget_after ({Duration(ms)})",
        (TextCode.HeldByEjectShare, [var allowed, var all, var ms, var gone]) =>
            $"max_eject_share allows the removal of {allowed} of {all} nodes within {Duration(ms)}, and {gone} were removed",

        (TextCode.AssignedTo, [var holder, var reason]) =>
            new StateText(text.Code, addressOf(holder.ToString()), Reword(reason, addressOf)),
        (TextCode.LeaseNotRenewed or TextCode.HandedOver or TextCode.MovedFrom or TextCode.MoveRequested or TextCode.NoSourceAnyMore, _) =>
            new StateText(text.Code, [.. text.Values.Select(id => (StateText)addressOf(id.ToString()))]),
        _ => new StateText(text.Code, [.. text.Values.Select(value => Reword(value, addressOf))]),
    };

    /// <summary>Names the first changes. The keys of an added or removed section count as one.</summary>
    private static string Summarize(StateText differences)
    {
        IEnumerable<KeyChange> keys = differences.Values.Where(one => one.Values.Length == 3)
            .Select(one => new KeyChange(one.Values[0].ToString(), one.Values[1], one.Values[2]));
        string[] changes = [.. keys.GroupBy(key => key.Section).SelectMany(section => DescribeSection([.. section]))];
        string named = string.Join("; ", changes.Take(ChangesMax));
        if (changes.Length > ChangesMax)
            return $"{named}; and more";
        return differences.Values.Length < StateText.DifferencesMax ? named : $"{named}; and perhaps more";
    }

    private static IEnumerable<string> DescribeSection(KeyChange[] keys) => Array.Find(keys, key => key.IsAlwaysStored) switch
    {
        { Before.Code: TextCode.Absent } => [$"added {keys[0].Section}"],
        { After.Code: TextCode.Absent } => [$"removed {keys[0].Section}"],
        _ => keys.Select(key => Difference(key.Key, key.Before, key.After)),
    };

    private static string Difference(string key, StateText before, StateText after)
    {
        if (after.Code == TextCode.Absent)
            return $"removed {key}";
        string full = before.Code == TextCode.Absent
            ? $"set {key} to {Show(after)}"
            : $"changed {key} from {Show(before)} to {Show(after)}";
        return full.Length > ChangeLengthMax ? $"changed {key}" : full;

        string Show(StateText value) => value.ToString() is { Length: > 0 } stored ? SettingText.Of(key, stored) : "default";
    }

    /// <summary>The state stores an option of a service as its key, a blank and its value.</summary>
    private static StateText Option(StateText option)
    {
        if (option.Code == TextCode.Literal && option.ToString().Split(' ', 2) is [var key, var value])
            return $"{key} {SettingText.Of(key, value)}";
        return option;
    }

    private static string Duration(StateText ms) => SettingText.Duration(ms.ToString());

    private sealed record KeyChange(string Key, StateText Before, StateText After)
    {
        public string Section => string.Join('.', Key.Split('.')[..^1]);

        /// <summary>Services and nodes always have a port in the digest, and pools and floating sections have addresses.</summary>
        public bool IsAlwaysStored => Key.Split('.')[^1] is "port" or "addresses";
    }
}
