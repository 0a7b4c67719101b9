using GaleLb.Checks;
using GaleLb.LoadBalancer.Nodes.Heartbeats;

namespace GaleLb.LoadBalancer.Findings;

/// <summary>What the last check of a service has found on a node.</summary>
/// <param name="Detail">The reason, for people; null or empty if no failure is known.</param>
/// <param name="MayBeOtherRole">See <see cref="CheckResult.MayBeOtherRole"/>.</param>
internal readonly record struct FailedCheck(string? Detail, bool MayBeOtherRole)
{
    /// <summary>Whether the check of this replica got no answer from the machine.</summary>
    public bool IsSilent { get; init; }

    /// <summary>Takes the result of this replica's own check if there is one, and otherwise the node's last heartbeat.</summary>
    public static FailedCheck Of(CheckResult? own, NodeLiveness heard) => own is { } result
        ? new FailedCheck(result.Detail, result.MayBeOtherRole) { IsSilent = result.Outcome == CheckOutcome.Unreached }
        : new FailedCheck(heard.CheckFailure, heard.MayBeOtherRole ?? false);
}
