using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Addresses;
using GaleLb.State.Commands;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using GaleLb.State.Settings;

namespace GaleLb.State.Rules;

/// <summary>Changes the floating addresses with the files, and keeps them apart from all other addresses that move.</summary>
internal static class FloatingRules
{
    /// <inheritdoc cref="NamedSections.After"/>
    public static ImmutableArray<FloatingDefinition> After(
        ClusterState state, ClusterSettings next, IEnumerable<FloatingDefinition> wanted, bool prunes)
    {
        ImmutableArray<FloatingDefinition> after =
            NamedSections.After(state.Floating, state.Baseline.Floating, next.Floating, wanted, prunes);
        return after.SequenceEqual(state.Floating) ? state.Floating : after;
    }

    /// <summary>Returns the same for staged settings, which set only the sections that they change.</summary>
    public static ImmutableArray<FloatingDefinition> After(ClusterState state, ClusterSettings next) =>
        After(state, next, next.Floating.Except(state.Baseline.Floating), prunes: false);

    /// <summary>Refuses sections that cannot be in effect beside these services and the addresses of pools.</summary>
    public static CommandAnswer? Check(
        Transition t, ImmutableArray<FloatingDefinition> all, IEnumerable<ServiceDefinition> services, Pools.PoolState pools)
    {
        if (all.IsEmpty)
            return null;
        if (FloatingDefinition.Check(all) is { } wrong)
            return t.Conflict(wrong.Message, wrong.Field);
        ILookup<IPAddress, string> users =
            services.SelectMany(s => s.Addresses, (s, address) => (address, s.Name)).ToLookup(pair => pair.address, pair => pair.Name);
        foreach (FloatingDefinition one in all)
        {
            if (one.Addresses.FirstOrDefault(address => FindUse(address) is not null) is { } used)
                return t.Conflict($"{used} is {FindUse(used)}, so it cannot be a floating address", $"floating.{one.Name}.addresses");
        }

        return null;

        string? FindUse(IPAddress address)
        {
            if (users[address].FirstOrDefault() is { } service)
                return $"the address of service '{service}'";
            if (pools.Assigned.GetValueOrDefault(IpKey.Of(address)) is { } assigned)
                return $"assigned to group '{assigned.Group}'";
            return t.State.Addresses.GetValueOrDefault(IpKey.Of(address)) is { IsSource: true } source
                ? $"the source address of {source.Home}"
                : null;
        }
    }

    /// <summary>Refuses a state whose floating addresses have another use.</summary>
    public static CommandAnswer? Check(Transition t, ClusterState state) =>
        Check(t, state.Floating, state.Services.Values.Select(service => service.Definition), state.Pools);

    /// <summary>Refuses another use of floating addresses.</summary>
    public static CommandAnswer? CheckUse(Transition t, ImmutableArray<IPAddress> addresses, string field)
    {
        foreach (IPAddress address in addresses)
        {
            if (t.State.FindFloating(address) is { } floating)
                return t.Conflict($"{address} is the floating address '{floating.Name}'; use another one, or remove that first", field);
        }

        return null;
    }
}
