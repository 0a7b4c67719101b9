using System.Collections.Immutable;
using GaleLb.State.Commands;
using GaleLb.State.Nodes;
using GaleLb.State.Rules;
using GaleLb.State.Services;

namespace GaleLb.Decisions.Health;

/// <summary>Decides which services a node passes, at each of its addresses.</summary>
internal sealed class ServiceHealth(LeaderView view, PendingChecks checks)
{
    /// <summary>
    /// Returns the next change of a node's services at either of its addresses. A service returns at the second address first. Otherwise a
    /// new writer would refuse those clients for a moment.
    /// </summary>
    public NodeDecision? DecideBothAddresses(NodeRecord record, NodeInstance process, Heartbeat last)
    {
        NodeSecondAddress? second = DecideSecond(record, last);
        bool isReturning = second is not null && record.SecondNotServing.Except(second.NotServing).Any(record.NotServing.Contains);
        return isReturning ? second : DecideServices(record, process) ?? second;
    }

    /// <summary>
    /// Removes a service as soon as its check fails or asks for a drain, and restores it after checks_before_routing passes.
    /// </summary>
    public NodeDecision? DecideServices(NodeRecord record, NodeInstance process)
    {
        Heartbeat last = checks.Counted(process, record)!;
        // gale-node also checks services whose lists leave it out.
        ImmutableArray<string> reported =
            last.NotServing.RemoveAll(name => view.State.FindService(name)?.Lists(record.Name) == false);
        if (last.Draining.IsEmpty && record.DrainRequests.IsEmpty && reported.AsSpan().SequenceEqual(record.NotServing.AsSpan()))
            return null;
        bool calm = process.PassesSinceNotServingChanged >= view.Settings.ChecksBeforeRouting;
        ImmutableArray<string> next = calm ? reported : NodeDescription.Canonical(reported.AddRange(record.NotServing));
        ImmutableArray<string> draining = [.. next.Where(s => (reported.Contains(s) ? last.Draining : record.DrainRequests).Contains(s))];
        bool isSame = next.AsSpan().SequenceEqual(record.NotServing.AsSpan())
            && draining.AsSpan().SequenceEqual(record.DrainRequests.AsSpan())
            && record.IsDrainRequested == view.State.AsksForDrain(record);
        if (isSame)
            return null;
        return draining.IsEmpty && record.DrainRequests.IsEmpty
            ? new NodeServiceHealth(record.Name, record.LastChange, next)
            : new NodeDrainRequests(record.Name, record.LastChange, next, draining);
    }

    /// <summary>
    /// Returns a change of a node's second address or of the results there. A node that cannot have the address goes on with its first.
    /// </summary>
    private NodeSecondAddress? DecideSecond(NodeRecord record, Heartbeat last)
    {
        bool isSame = Equals(last.Second?.Address, record.SecondPlace?.Address);
        if (record.IsStatic && !isSame)
            return null;
        if (last.Second is not { } second || !SecondAddressRules.CanClaim(view.State, record, second.Address))
            return record.SecondPlace is null ? null : new NodeSecondAddress(record.Name, record.LastChange, Address: null, []);
        ImmutableArray<string> failing = NodeDescription.Canonical([.. second.NotServing.Union(record.SecondNotServing).Where(Fails)]);
        return isSame && failing.SequenceEqual(record.SecondNotServing)
            ? null
            : new NodeSecondAddress(record.Name, record.LastChange, second.Address, failing);

        bool Fails(string name)
        {
            if (view.State.FindService(name) is not { } service || !service.Includes(record) || !service.UsesSecond(second.Address))
                return false;
            return (!isSame || CountsForSecond(last, service) ? second.NotServing : record.SecondNotServing).Contains(name);
        }
    }

    /// <summary>
    /// Whether the result at the second address counts. A result says nothing if the first address fails too, or if it may be for a port
    /// that clients do not use.
    /// </summary>
    private static bool CountsForSecond(Heartbeat last, ServiceRecord service)
    {
        bool isChanging = service is { Pending.IsNew: false, IsHeld: false, SwitchesOnlyNodes: false }
            || last.ChecksIndex < service.CheckChange.Value;
        return !isChanging && (!last.NotServing.Contains(service.Name) || last.Draining.Contains(service.Name));
    }
}
