using GaleLb.Consensus;
using GaleLb.DataPlane;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Peers;
using GaleLb.Platform;
using GaleLb.State;
using GaleLb.State.Log;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Findings;

/// <summary>Finds what is wrong with this replica's part in the cluster, with its forwarding, and with the other replicas.</summary>
internal sealed class ReplicaFaults(ReplicaParts parts)
{
    /// <summary>The status that <see cref="OfDataPlane"/> has read last. It takes several requests to the kernel.</summary>
    private volatile DataPlaneStatus? _forwarding;

    public IEnumerable<Finding> OfDataPlane() => (_forwarding = parts.DataPlane.Status).Warnings.Select(warning => warning.Kind switch
    {
        WarningKind.Remark => new Finding(FindingCode.DataPlaneRemark, warning.Text),
        WarningKind.Interface => new(FindingCode.InterfaceFault, warning.Text),
        WarningKind.InterfaceAtStart => new(FindingCode.InterfaceUnfit, warning.Text),
        WarningKind.ServiceLeftOut => new(FindingCode.ServiceLeftOut, warning.Text),
        WarningKind.SomeBeyondL2 => new(FindingCode.L2Unreached, warning.Text) { Service = warning.Service },
        WarningKind.AllBeyondL2 => new(FindingCode.L2Unreached, warning.Text) { Service = warning.Service, Severity = Severity.Outage },
        WarningKind.ProgramAhead => new(FindingCode.ProgramAhead, warning.Text),
        WarningKind.PortsWillClose => new(FindingCode.AccessWillClose, warning.Text) { Subject = "other ports" },
        _ => new(FindingCode.DataPlaneFault, warning.Text),
    });

    public IEnumerable<Finding> OfForwarding()
    {
        if (parts.Tables.View.Error is { } error)
            yield return new(FindingCode.TableNotApplied, $"The kernel does not use the current table: {error}");
        if (_forwarding is not { } status || !parts.Options.Forwards)
            yield break;
        if (!status.Attached)
        {
            string message = $"The packet programs are not attached. The log says why: `{ReplicaAdvice.Here.Log}`";
            yield return new(FindingCode.NotForwarding, message);
        }
        ClusterState state = parts.Store.State;
        IEnumerable<string> withoutNextHop = status.NextHops.Where(hop => !hop.Resolved).Select(hop => hop.Name);
        IEnumerable<string> unresolved = withoutNextHop.Where(name => state.FindNode(name)?.Phase == NodePhase.Routable).Distinct();
        if (Finding.Some(unresolved) is [_, ..] names)
            yield return new(FindingCode.NodesUnresolved, $"The replica finds no route or MAC address for {names}");
    }

    public IEnumerable<Finding> OfConsensus()
    {
        if (parts.Advice is { } advice)
        {
            string code = advice.LacksQuorum ? FindingCode.NoQuorum : FindingCode.NoLeader;
            yield return new(parts.Replica.Status.History == LogHistory.Common ? code : FindingCode.HistoryDiffers, advice.Text);
        }
        if (OldImageAdvice.OfThisReplica(parts.Replica.Status, parts.Network) is { } restored)
            yield return new(FindingCode.HistoryDiffers, restored);
        if (WaitingReason.Of(parts) is { Waiting: true, Reason: var reason })
            yield return new(FindingCode.ReplicaWaiting, reason);
        if (parts.Replica.Status.Loss != LogLoss.None)
            yield return new(FindingCode.LogIncomplete, "The replica has no full vote until the others have restored its log");
    }

    public IEnumerable<Finding> OfReplicas()
    {
        ReplicaStatus status = parts.Replica.Status;
        Membership members = status.Membership;
        string[] expected = members.Members.IsEmpty ? [.. parts.Identity.Peers] : [.. members.Members.Select(member => member.Address)];
        return expected.Union(parts.Network.Directory.All.Select(peer => peer.Address))
            .SelectMany(OfReplica, (address, finding) => finding with { Subject = address });

        IEnumerable<Finding> OfReplica(string address)
        {
            if (members.Find(address) is { } member && parts.Store.State.DrainedMembers.Contains(member.Id))
                yield return new(FindingCode.ReplicaDrained, $"To put it back into service: `galectl cluster undrain {member.Id}`");
            if (address != parts.Identity.Address && OfPeer(address, members, expected.Contains(address)) is { } finding)
                yield return finding;
            if (members.Find(address) is { Role: MemberRole.Voter } voter && OfProgress(voter, status) is { } behind)
                yield return behind;
        }
    }

    /// <summary>Only the leader knows the progress of the members.</summary>
    private static Finding? OfProgress(Member voter, ReplicaStatus status)
    {
        MemberProgress? progress = status.Progress.FirstOrDefault(member => member.Id == voter.Id);
        if (progress is not { RecentlyActive: true } || !progress.Handicaps.HasFlag(Handicaps.Behind))
            return null;
        string state = progress.Snapshotting ? "is still receiving a snapshot" : "has not applied the latest changes";
        return new(FindingCode.ReplicaBehind, $"The replica {state}, so the cluster may not survive the loss of another one");
    }

    private Finding? OfPeer(string address, Membership members, bool isExpected)
    {
        PeerRecord? peer = parts.Network.Directory.Find(address);
        if (peer is null || peer.Obstacle is not null || !parts.Network.IsReachable(peer))
        {
            string cause = peer?.Obstacle
                ?? $"{address} does not answer. Check that gale-lb runs there, and that firewalls admit that TCP port on all replicas.";
            return isExpected ? new(FindingCode.ReplicaUnreachable, $"Replica {cause}") : null;
        }
        if (peer.Refusal is { } refusal)
            return new(FindingCode.ReplicaRefused, refusal);
        if (!members.Members.IsEmpty && members.Find(peer.Id) is null)
        {
            return isExpected
                ? new(FindingCode.ReplicaUnreachable, "A new replica has taken the member's address. See `galectl cluster replace --help`")
                : new(FindingCode.ReplicaNotMember, $"The replica waits to be added: `galectl cluster add {address}`");
        }
        // Each replica compares its own file with the cluster, from which all files differ after galectl apply.
        return !peer.FromTheCluster && Finding.Some(peer.Differences.Select(difference => difference.Key)) is [_, ..] keys
            ? new(
                FindingCode.SettingsDiffer, $"The replica's file differs in {keys}. Make the files equal; `galectl cluster` has the values")
            : null;
    }
}
