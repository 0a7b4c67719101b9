using System.Collections.Immutable;
using GaleLb.State.Blocks;
using GaleLb.State.Keys;

namespace GaleLb.State.Services;

/// <summary>What one client may use of a TCP service, on each replica. A client is an IPv4 address or an IPv6 network of 64 bits.</summary>
/// <param name="Connections">Open connections; 0 for no limit.</param>
/// <param name="PerSecond">New connections in a second; 0 for no limit.</param>
public sealed record ClientLimits(uint Connections, uint PerSecond)
{
    public const int LimitMax = 1_000_000;
    public const int ExceptMax = 128;

    /// <summary>The networks whose clients have no limits.</summary>
    public ImmutableArray<ClientPrefix> Except { get; init; } = [];

    /// <summary>Returns the invalid field and the reason; null if the limits are valid.</summary>
    public (string Field, string Message)? Check()
    {
        if (ClientLimitKeys.All.FindFault(this) is { } fault)
            return fault;
        if (Connections == 0 && PerSecond == 0)
            return ("connections", "no limit is given; expected connections, per_second or both");
        return ClientPrefix.CheckList(Except, ExceptMax) is { } wrong ? ("except", wrong) : null;
    }

    public bool Equals(ClientLimits? other) => ClientLimitKeys.All.AreSame(this, other);

    public override int GetHashCode() => HashCode.Combine(Connections, PerSecond);

    /// <summary>Replicas compare this text.</summary>
    public override string ToString() => string.Join(", ", ClientLimitKeys.All.DigestOf(this).Select(key => $"{key.Key} = {key.Value}"));
}
