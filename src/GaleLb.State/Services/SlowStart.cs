using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;

namespace GaleLb.State.Services;

/// <summary>A node that does not have its whole weight in a service yet.</summary>
/// <param name="Since">When it began to get connections.</param>
public sealed record StartingNode(string Name, LogTime Since);

/// <summary>
/// Lets nodes that begin to get connections of a service reach their weight over its slow_start. They begin with a fifth of it. The weights
/// of all nodes rise together, four times in this duration, because each step changes the ring.
/// </summary>
public sealed record SlowStart
{
    public const long DurationMsMin = 1_000;
    public const long DurationMsMax = 3_600_000;
    private const int PercentMin = 20;
    private const int Steps = 4;

    public static readonly SlowStart None = new();

    /// <summary>
    /// When the service had no other node that had its whole weight. Nodes that come within slow_start from then on begin with their whole
    /// weight, since the first one could not take all connections.
    /// </summary>
    public LogTime EmptyAt { get; init; }

    /// <summary>The time of the last step, for which the weights hold.</summary>
    public LogTime SteppedAt { get; init; }

    /// <summary>The nodes without their whole weight, by name.</summary>
    public ImmutableSortedDictionary<string, StartingNode> Nodes { get; init; } = ImmutableSortedDictionary.Create<string, StartingNode>(
        StringComparer.Ordinal);

    /// <summary>Stands for the nodes and their parts in the input of a ring; 0 if all nodes have their whole weight.</summary>
    internal UInt128 Token { get; private init; }

    /// <summary>Returns the percentage of its weight that a node has.</summary>
    public int PercentOf(string node, long durationMs) => Nodes.TryGetValue(node, out StartingNode? starting)
        ? PercentMin + (int)((100 - PercentMin) * Math.Clamp(SteppedAt.Since(starting.Since), 0, durationMs) / durationMs)
        : 100;

    /// <summary>When the next step is due; null if no node is starting.</summary>
    public LogTime? NextStepAt(long durationMs) => Nodes.IsEmpty ? null : SteppedAt.Plus(durationMs / Steps);

    /// <param name="others">The number of nodes beside this one.</param>
    internal SlowStart Add(string node, int others, LogTime now, long durationMs)
    {
        if (others == 0)
            return new SlowStart { EmptyAt = now };
        if (now.Since(EmptyAt) < durationMs)
            return this;
        SlowStart next = this with
        {
            Nodes = Nodes.SetItem(node, new StartingNode(node, now)),
            SteppedAt = Nodes.IsEmpty ? StepAt(now, durationMs) : SteppedAt,
        };
        return next.WithToken(durationMs);
    }

    /// <param name="others">The number of nodes that remain.</param>
    internal SlowStart Remove(string node, int others, LogTime now, long durationMs)
    {
        if (Nodes.IsEmpty)
            return this;
        SlowStart next = this with { Nodes = Nodes.Remove(node) };
        return next.Nodes.Count == others ? new SlowStart { EmptyAt = now } : next.WithToken(durationMs);
    }

    /// <summary>Raises the weights. Returns this object if it is not time yet.</summary>
    internal SlowStart Step(LogTime now, long durationMs)
    {
        if (Nodes.IsEmpty || StepAt(now, durationMs) is var at && at <= SteppedAt)
            return this;
        SlowStart next = this with
        {
            Nodes = Nodes.RemoveRange(Nodes.Values.Where(n => at.Since(n.Since) >= durationMs).Select(n => n.Name)),
            SteppedAt = at,
        };
        return next.WithToken(durationMs);
    }

    internal SlowStart WithToken(long durationMs)
    {
        if (Nodes.IsEmpty)
            return this with { Token = 0 };
        string parts = string.Join(' ', Nodes.Keys.Select(node => $"{node} {PercentOf(node, durationMs)}"));
        return this with { Token = BinaryPrimitives.ReadUInt128LittleEndian(SHA256.HashData(Encoding.UTF8.GetBytes(parts))) };
    }

    /// <summary>Steps are at multiples of a part of the duration, so that a repeated command changes nothing.</summary>
    private static LogTime StepAt(LogTime now, long durationMs) => new(now.Milliseconds - (now.Milliseconds % (durationMs / Steps)));
}
