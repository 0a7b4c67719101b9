using System.Collections.Immutable;
using GaleLb.State.Blocks;
using GaleLb.State.Services;

namespace GaleLb.State.Keys;

/// <summary>The keys of <c>client_limits</c> of a service.</summary>
public static class ClientLimitKeys
{
    public static readonly KeyTable<ClientLimits> All = new(new(Connections: 0, PerSecond: 0));

    public static readonly Key<ClientLimits> Connections = All.Add<long>(new(
        tag: 1, "connections", new NumberKind(1, ClientLimits.LimitMax), l => l.Connections, (l, v) => l with { Connections = (uint)v })
    {
        Help = "Open connections of one client. Further ones are reset.",
        WhenOmitted = "no limit",
    });

    public static readonly Key<ClientLimits> PerSecond = All.Add<long>(new(
        tag: 2, "per_second", new NumberKind(1, ClientLimits.LimitMax), l => l.PerSecond, (l, v) => l with { PerSecond = (uint)v })
    {
        Help = "New connections of one client in a second. Further SYNs are dropped, so that the client repeats them.",
        WhenOmitted = "no limit",
    });

    public static readonly Key<ClientLimits> Except = All.Add<ImmutableArray<ClientPrefix>>(new(
        tag: 3, "except", KeyKinds.Networks(ClientLimits.ExceptMax), l => l.Except, (l, v) => l with { Except = v })
    {
        Help = $"Networks whose clients have no limits, at most {ClientLimits.ExceptMax}.",
        DigestText = l => l.Except.IsEmpty ? null : string.Join(',', l.Except.Order()),
    });
}
