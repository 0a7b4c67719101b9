using System.Net;
using GaleLb.State.Addresses;
using GaleLb.State.Commands;
using GaleLb.State.Nodes;
using GaleLb.State.Texts;

namespace GaleLb.State.Rules;

/// <summary>Which service addresses no replica announces, because they have no node.</summary>
internal static class WithdrawalRules
{
    public static CommandAnswer Apply(Transition t, SetWithdrawal command)
    {
        if (AnycastAddress.Find(t.State, command.Address) is not { } address)
            return t.NotFound($"no service with withdraw_after has the address {command.Address}");
        if (t.State.WithdrawnAddresses.Contains(command.Address) == command.IsWithdrawn)
            return t.Ok(TextCode.NothingToChange);
        if (address.HasNode(t.State) == command.IsWithdrawn)
            return t.Stale($"the nodes of {command.Address} have changed since the decision");
        Set(t, command.IsWithdrawn ? t.State.WithdrawnAddresses.Add(command.Address) : t.State.WithdrawnAddresses.Remove(command.Address));
        return t.Ok();
    }

    /// <summary>
    /// Follows changed services. An address without withdraw_after is announced at once. A new one without a node begins as withdrawn, so
    /// that it takes no clients from another site.
    /// </summary>
    public static void Follow(Transition t, ClusterState before)
    {
        AnycastAddress[] addresses = [.. AnycastAddress.All(t.State)];
        if (addresses.Length == 0 && t.State.WithdrawnAddresses.IsEmpty)
            return;
        HashSet<IPAddress> withdrawn = [.. t.State.WithdrawnAddresses];
        HashSet<IPAddress> known = [.. before.Services.Values.SelectMany(service => service.Definition.Addresses)];
        bool IsWithdrawn(AnycastAddress one) => known.Contains(one.Address) ? withdrawn.Contains(one.Address) : !one.HasNode(t.State);
        Set(t, addresses.Where(IsWithdrawn).Select(one => one.Address));
    }

    private static void Set(Transition t, IEnumerable<IPAddress> withdrawn) =>
        t.State = t.State with { WithdrawnAddresses = [.. withdrawn.OrderBy(IpKey.Of)] };
}
