using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Addresses;
using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using GaleLb.State.Texts;

namespace GaleLb.State.Rules;

/// <summary>Which replica may hold a service address.</summary>
internal static class AddressRules
{
    public static CommandAnswer Apply(Transition t, Command command) => command switch
    {
        AssignAddress assign => Assign(t, assign),
        MoveAddress move => Move(t, move),
        SetSourceAddresses set => SetSources(t, set),
        InheritSourceAddress inherit => Inherit(t, inherit),
        SetFailoverTime set => SetTime(t, set),
        _ => t.Invalid("kind", $"{command.Kind} has no rule"),
    };

    private static CommandAnswer Assign(Transition t, AssignAddress command)
    {
        IpKey key = IpKey.Of(command.Address);
        AddressAssignment? present = t.State.Addresses.GetValueOrDefault(key);
        if (command.Term != t.Term)
            return t.Stale($"the leader of term {command.Term} decided this, and the entry is of term {t.Term}");
        if ((present?.Epoch ?? LogIndex.Zero) != command.Epoch)
            return t.Stale($"{command.Address} was assigned at index {present?.Epoch ?? LogIndex.Zero}, not at {command.Epoch}");
        bool floats = t.State.FindFloating(command.Address) is not null;
        if (command.To.IsNone && !floats)
            return t.Invalid("to", "the id of a replica expected");
        if (present is not { IsSource: true } && !floats && !ServiceAddresses.Has(t.State, command.Address))
            return t.NotFound($"no service has the address {command.Address}");
        if (command is { Reason: AssignmentReason.First, Machine: > 0 } && present?.Holder == command.To)
        {
            if (present.Machine == 0)
                t.State = t.State with { Addresses = t.State.Addresses.SetItem(key, present with { Machine = command.Machine }) };
            return t.Ok();
        }

        AddressAssignment next = new(
            command.Address, t.Index, command.To, MemberId.None, command.Reason, t.Index, present?.Home ?? MemberId.None);
        t.State = t.State with { Addresses = t.State.Addresses.SetItem(key, next with { Machine = command.Machine }) };
        if (command.To.IsNone)
        {
            t.Record(EventKind.AddressReleased, command.Address.ToString(), TextCode.NoReplicaPasses);
            return t.Ok();
        }

        t.Record(
            EventKind.AddressAssigned, command.Address.ToString(),
            new(TextCode.AssignedTo, $"{command.To}", Describe(command.Reason, present?.Holder ?? MemberId.None)));
        return t.Ok();
    }

    private static CommandAnswer Move(Transition t, MoveAddress command)
    {
        IpKey key = IpKey.Of(command.Address);
        if (t.State.Addresses.GetValueOrDefault(key) is not { } present)
            return t.NotFound($"{command.Address} is not an address that moves between replicas");
        if (command.To.IsNone)
            return t.Invalid("to", "the id of a replica expected");
        if (present.IsSource && command.To != present.Home)
            return t.Conflict($"{command.Address} is the source address of {present.Home}, which needs it to open connections");
        MemberId next = command.To == present.Holder ? MemberId.None : command.To;
        FloatingDefinition? floating = t.State.FindFloating(command.Address);
        // A move to its holder keeps a floating address there.
        AssignmentReason reason = floating is not null && next.IsNone ? AssignmentReason.Moved : present.Reason;
        if (next == present.Next && reason == present.Reason)
        {
            return t.Ok(next.IsNone
                ? new(TextCode.AlreadyHolds, $"{command.To}", $"{command.Address}")
                : new(TextCode.AlreadyMoving, $"{command.Address}", $"{command.To}"));
        }

        foreach (IpKey moved in floating?.Addresses.Select(IpKey.Of) ?? [key])
        {
            if (t.State.Addresses.GetValueOrDefault(moved) is not { } one)
                continue;
            one = one with { Next = next, Reason = reason, LastChange = t.Index };
            t.State = t.State with { Addresses = t.State.Addresses.SetItem(moved, one) };
        }

        t.Record(
            EventKind.AddressMoveRequested, command.Address.ToString(), new(TextCode.MoveRequested, $"{present.Holder}", $"{command.To}"));
        return t.Ok(next.IsNone
            ? new(TextCode.StaysWith, $"{command.Address}", $"{command.To}")
            : new(TextCode.HandsOver, $"{present.Holder}", $"{command.Address}", $"{command.To}"));
    }

    private static CommandAnswer SetTime(Transition t, SetFailoverTime command)
    {
        if (!command.Time.IsValid)
            return t.Invalid("time", $"{FailoverTime.Shortest} to {FailoverTime.Longest} expected");
        FailoverTimes times = t.State.FailoverTimes;
        if (command.Completes == LogIndex.Zero)
            times = new FailoverTimes(command.Time, FailoverTime.Max(command.Time, times.InForce), t.Index);
        else if (command.Completes == times.Since)
            times = times with { InForce = times.Granted };
        else
            return t.Stale($"the failover time last changed at index {times.Since}, not at {command.Completes}");
        t.State = t.State with { FailoverTimes = times };
        return t.Ok();
    }

    private static CommandAnswer Inherit(Transition t, InheritSourceAddress command)
    {
        IpKey key = IpKey.Of(command.Address);
        if (command.To.IsNone)
            return t.Invalid("to", "the id of a replica expected");
        if (t.State.Addresses.GetValueOrDefault(key) is not { IsSource: true } present)
            return t.NotFound($"{command.Address} is no source address");
        // A replica repeats the command if its state is behind.
        if (present.Home != command.From && present.Home != command.To)
            return t.Conflict($"{command.Address} is the source address of {present.Home}, so it cannot be that of {command.To}");
        MemberId next = command.To == present.Holder ? MemberId.None : command.To;
        AddressAssignment inherited = present with { Home = command.To, Next = next, LastChange = t.Index };
        t.State = t.State with { Addresses = t.State.Addresses.SetItem(key, inherited) };
        return t.Ok();
    }

    private static CommandAnswer SetSources(Transition t, SetSourceAddresses command)
    {
        if (command.Home.IsNone)
            return t.Invalid("home", "the id of a replica expected");
        foreach (IPAddress address in command.Addresses)
        {
            if (ServiceAddresses.Has(t.State, address))
                return t.Conflict($"{address} is the address of a service, so it cannot be the source address of {command.Home}");
            if (t.State.Addresses.GetValueOrDefault(IpKey.Of(address)) is { } present && present.Home != command.Home)
                return t.Conflict($"{address} is the source address of {present.Home}, so it cannot be that of {command.Home}");
        }

        if (FloatingRules.CheckUse(t, command.Addresses, "addresses") is { } floats)
            return floats;
        if (PoolRules.CheckUse(t, command.Addresses, owner: "", "addresses") is { } ofGroup)
            return ofGroup;
        ImmutableSortedSet<IpKey> wanted = [.. command.Addresses.Select(IpKey.Of)];
        foreach ((IpKey key, AddressAssignment assigned) in t.State.Addresses.Where(
            a => a.Value.Home == command.Home && !wanted.Contains(a.Key)).ToArray())
        {
            t.State = t.State with { Addresses = t.State.Addresses.Remove(key) };
            t.Record(EventKind.AddressReleased, assigned.Address.ToString(), new(TextCode.NoSourceAnyMore, $"{command.Home}"));
        }

        foreach (IPAddress address in command.Addresses.Where(a => !t.State.Addresses.ContainsKey(IpKey.Of(a))))
        {
            // Nobody has it before the leader assigns it.
            AddressAssignment added = new(address, t.Index, MemberId.None, command.Home, AssignmentReason.First, t.Index, command.Home);
            t.State = t.State with { Addresses = t.State.Addresses.SetItem(IpKey.Of(address), added) };
        }

        return t.Ok();
    }

    /// <summary>Rejects a service at a source or floating address, or at one of another group; null if it has none.</summary>
    public static CommandAnswer? CheckService(Transition t, ServiceDefinition service, string field) =>
        CheckSources(t, service, field) ?? PoolRules.CheckUse(t, service.Addresses, service.Group, field)
        ?? FloatingRules.CheckUse(t, service.Addresses, field);

    /// <summary>Rejects a service at a NAT source address; null if it has none.</summary>
    public static CommandAnswer? CheckSources(Transition t, ServiceDefinition service, string field)
    {
        foreach (IPAddress address in service.Addresses)
        {
            if (t.State.Addresses.GetValueOrDefault(IpKey.Of(address)) is { IsSource: true } source)
                return t.Conflict($"{address} is the source address of {source.Home}, so it cannot be the address of a service", field);
        }

        return null;
    }

    /// <summary>Removes the assignments of addresses that neither float nor have a service any more.</summary>
    public static void Release(Transition t, ClusterState before)
    {
        if (t.State.Addresses.IsEmpty || (!t.HasChangedServices && t.State.Floating == before.Floating))
            return;
        ImmutableSortedDictionary<IpKey, IPAddress> used = ServiceAddresses.Moving(t.State);
        foreach ((IpKey key, AddressAssignment assigned) in t.State.Addresses)
        {
            if (used.ContainsKey(key))
                continue;
            t.State = t.State with { Addresses = t.State.Addresses.Remove(key) };
            t.Record(EventKind.AddressReleased, assigned.Address.ToString(), TextCode.NoServiceUsesIt);
        }
    }

    private static StateText Describe(AssignmentReason reason, MemberId before) => reason switch
    {
        AssignmentReason.HolderLost => new StateText(TextCode.LeaseNotRenewed, $"{before}"),
        AssignmentReason.HandedOver => new StateText(TextCode.HandedOver, $"{before}"),
        AssignmentReason.Moved => new StateText(TextCode.MovedFrom, $"{before}"),
        _ => TextCode.NobodyHadIt,
    };
}
