using System.Collections.Immutable;
using GaleLb.State.Blocks;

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
    public (string Field, string Message)? Check() =>
        Connections > LimitMax ? ("connections", $"1 to {LimitMax} expected, not {Connections}")
        : PerSecond > LimitMax ? ("per_second", $"1 to {LimitMax} expected, not {PerSecond}")
        : Connections == 0 && PerSecond == 0 ? ("connections", "no limit is given; expected connections, per_second or both")
        : ClientPrefix.CheckList(Except, ExceptMax) is { } wrong ? ("except", wrong)
        : null;

    public bool Equals(ClientLimits? other) =>
        other is not null && Connections == other.Connections && PerSecond == other.PerSecond
        && Except.AsSpan().SequenceEqual(other.Except.AsSpan());

    public override int GetHashCode() => HashCode.Combine(Connections, PerSecond);

    /// <summary>Replicas compare this text.</summary>
    public override string ToString() => string.Join(", ", ((string?[])
    [
        Connections > 0 ? $"connections = {Connections}" : null,
        PerSecond > 0 ? $"per_second = {PerSecond}" : null,
        Except.IsEmpty ? null : $"except = {string.Join(',', Except.Order())}",
    ]).OfType<string>());
}
