using GaleLb.Configuration;
using GaleLb.Node.Heartbeats;
using GaleLb.Platform;
using GaleLb.Rpc.V1;

namespace GaleLb.Node.Hosting;

/// <summary>Logs changes of state, but not single heartbeats. Thread-safe.</summary>
internal sealed class NodeLog(TextWriter output, TimeProvider time) : LineLog(output, time)
{
    public void Checked(ServiceReport? before, ServiceReport now)
    {
        string failing = now.NotServing.IsEmpty ? "" : $" but for {string.Join(", ", now.NotServing)}";
        string status = now.Status == ServingStatus.Serving ? $"serving{failing}" : "not serving";
        string detail = now.Text.Length > 0 ? $": {now.Text}" : "";
        Write(
            before is null ? $"service check: {status}{detail}" : $"service check changed: {status}{detail}",
            isWarning: now.Status != ServingStatus.Serving);
    }

    /// <summary>Logs a change of this node's state in the cluster, or of the reason that the cluster gives.</summary>
    public void StateChanged(NodeState before, HeartbeatResponse now)
    {
        string state = now.State switch
        {
            NodeState.Blacklisted => $"blacklisted for {DurationText.Format(Seconds(now.BlacklistedMsLeft))}{Because(now.Reason)}",
            NodeState.Refused => $"refused{Because(now.Reason)}",
            _ => Name(now.State) + (now.Reason.Length > 0 ? $": {now.Reason}" : ""),
        };
        Write(
            before == NodeState.Unspecified || before == now.State ? $"state {state}" : $"state {Name(before)} → {state}",
            isWarning: now.State is NodeState.Blacklisted or NodeState.Refused);
    }

    private static string Because(string reason) => reason.Length > 0 ? $" because {reason}" : "";

    private static string Name(NodeState state) =>
        state != NodeState.Unspecified && Enum.IsDefined(state) ? state.ToString().ToLowerInvariant() : $"unknown ({(int)state})";

    // Rounded up, because "0s" would look like an expired entry.
    private static TimeSpan Seconds(ulong milliseconds) =>
        TimeSpan.FromSeconds(Math.Ceiling(Math.Min(milliseconds, int.MaxValue * 1000.0) / 1000));
}
