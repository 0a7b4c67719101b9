using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.Decisions.Health;

/// <summary>Changes what a heartbeat reports where the services want a node in spite of a failed check.</summary>
internal sealed class HeartbeatCorrections(LeaderView view)
{
    /// <summary>For <see cref="KeptVerdicts"/>, which verifies each item before it uses it.</summary>
    private readonly Dictionary<string, string> _passing = new(StringComparer.Ordinal);

    /// <summary>
    /// Applies <see cref="KeptVerdicts"/> to a heartbeat. A result for a change that this leader does not know yet may be that of another
    /// check, and stays as it is.
    /// </summary>
    public Heartbeat WithKeptVerdicts(Heartbeat heartbeat, NodeRecord node, TimeSpan now)
    {
        bool isUnknown = heartbeat.ChecksIndex > view.State.AppliedIndex.Value;
        return isUnknown ? heartbeat : new KeptVerdicts(view.State, _passing, LastOf).Apply(heartbeat, node);

        Heartbeat? LastOf(NodeRecord other) =>
            view.ProcessOf(other) is { } process && !view.IsSilent(process, now) ? process.Last : null;
    }

    /// <summary>
    /// Keeps a node up whose machine answers, but which fails all its checks, if one of its services still wants it. The node then fails
    /// in each service that is not independent, as if it had a further one that passes.
    /// </summary>
    public Heartbeat FailByService(Heartbeat failed, NodeRecord node)
    {
        ServiceDefinition[] services = [.. view.State.ServicesOf(node).Select(service => service.Definition)];
        // A drained server may stop without failing. Only a wrong answer shows that it runs again.
        bool hasStopped = (NodeDecider.IsDrained(node) || node.DownReason == DownReason.Drained) && failed.MayBeOtherRole != true;
        if (!Array.Exists(services, service => Stays(service) || (service.KeepsFailedNodes && !hasStopped)))
            return failed;
        return failed with
        {
            Status = ServingStatus.Serving,
            NotServing = NodeDescription.Canonical([.. services.Where(service => !Stays(service)).Select(service => service.Name)]),
        };

        // A node with gale-node names the default checks that fail. With a check of its own, it runs none.
        bool Stays(ServiceDefinition service) => service.IsIndependent
            && !(node.IsStatic ? service.HasDefaultUdpCheckIn(view.State.StateVersion) : failed.NotServing.Contains(service.Name));
    }
}
