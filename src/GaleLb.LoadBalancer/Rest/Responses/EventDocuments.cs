using System.Net;
using GaleLb.Api;
using GaleLb.LoadBalancer.Documents;
using GaleLb.State.Events;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Rest.Responses;

/// <summary>Converts events of the history to JSON documents.</summary>
/// <remarks>A stream creates one for each change, so the history is searched only for the few events that need it.</remarks>
internal sealed class EventDocuments(EventList history, Membership members)
{
    private HashSet<LogIndex>? _elections;
    private ILookup<string, string?>? _requested;

    public EventDocument Of(StateEvent source)
    {
        EventOrigin origin = source.Origin;
        string? machine = MachineOf(origin);
        string text = IsEmptyEntry(source) ? $"The leader wrote an empty entry in {source.Cause}" : EventSentence.Of(source, AddressOf);
        return new()
        {
            Index = source.Index.Value,
            LogTimeMs = source.LogTime.Milliseconds,
            Time = source.WallTimeMs == 0 ? null : DateTimeOffset.FromUnixTimeMilliseconds(source.WallTimeMs),
            Kind = StateDocuments.Word(source.Kind),
            Subject = source.Subject,
            Origin = origin.Source,
            Machine = machine,
            Token = origin.Token,
            Cause = source.Cause,
            Text = text + Describe(origin, machine),
            Routine = source.Kind == EventKind.PlaceReleased || IsEmptyEntry(source),
        };
    }

    /// <summary>Names who has asked for a change. The many decisions of the cluster have their machine only in its field.</summary>
    private static string Describe(EventOrigin origin, string? machine) => origin switch
    {
        { Token: { } token } => $" (from {machine}, by token {token})",
        { Caller: not null } => $" (from {machine})",
        { Kind: OriginKind.File } => $" (from the file of {machine})",
        _ => "",
    };

    /// <summary>A caller on loopback is on the machine of the replica that has taken its request.</summary>
    private string? MachineOf(EventOrigin origin)
    {
        bool isOnReplica = !IPAddress.TryParse(origin.Caller, out IPAddress? caller) || IPAddress.IsLoopback(caller);
        return isOnReplica && !origin.Replica.IsNone ? AddressOf($"{origin.Replica}") : origin.Caller;
    }

    /// <summary>The state records each empty entry as an election, but only the first one of a term follows one.</summary>
    private bool IsEmptyEntry(StateEvent source) =>
        source.Kind == EventKind.LeaderElected && !(_elections ??= FindElections()).Contains(source.Index);

    private HashSet<LogIndex> FindElections()
    {
        HashSet<LogIndex> elections = [];
        string? term = null;
        foreach (StateEvent entry in history.Where(one => one.Kind == EventKind.LeaderElected))
        {
            if (entry.Cause != term)
                elections.Add(entry.Index);
            term = entry.Cause;
        }

        return elections;
    }

    /// <summary>The address of a former member is in the stored request that removed it. An unknown member keeps its id.</summary>
    private string AddressOf(string id)
    {
        if (MemberId.TryParse(id, out MemberId parsed) && members.Find(parsed) is { } member)
            return member.Address;
        _requested ??= history.Where(one => one.Kind == EventKind.MemberOrdered)
            .ToLookup(one => one.Subject, one => one.Cause.Split(' ').FirstOrDefault(word => word.Contains(':')));
        return _requested[id].LastOrDefault() ?? id;
    }
}
