using GaleLb.Decisions.Health;

namespace GaleLb.LoadBalancer.Nodes.Heartbeats;

/// <summary>The last heartbeat that this replica received from one process of a node.</summary>
/// <param name="Unsent">Whether it still has to be sent to the leader.</param>
/// <param name="Verdict">The leader's last verdict on the process.</param>
internal sealed record ReceivedHeartbeat(Heartbeat Heartbeat, long HeardAt, bool Unsent, HeartbeatVerdict Verdict)
{
    /// <summary>The name and the process, since two machines may have the same name by mistake.</summary>
    public (string Node, ulong Instance) Key => KeyOf(Heartbeat);

    public static (string Node, ulong Instance) KeyOf(Heartbeat heartbeat) => (heartbeat.Node, heartbeat.Description.Instance);
}

/// <summary>A node's heartbeats as this replica knows them, for display.</summary>
/// <param name="AgeMs">The time since the last one; null if there is none.</param>
/// <param name="Replica">The address of the replica that receives them, if known.</param>
/// <param name="CheckFailure">What the last failed health check found; empty while all pass.</param>
/// <param name="MayBeOtherRole">See <see cref="Heartbeat.MayBeOtherRole"/>.</param>
internal readonly record struct NodeLiveness(
    uint Passes, long? AgeMs, string? Replica, string CheckFailure = "", bool? MayBeOtherRole = null)
{
    /// <summary>Null while all health checks pass.</summary>
    public string? CheckFailure { get; } = CheckFailure.Length > 0 ? CheckFailure : null;
}
