using System.Collections.Immutable;
using GaleLb.State.Backups;
using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Settings;

namespace GaleLb.State.Rules;

/// <summary>Prepares the reload that gives a cluster the addresses of its files again, after a restore has replaced them.</summary>
internal static class MovedClusterRules
{
    /// <summary>Runs after the restore.</summary>
    public static void Follow(Transition t, ClusterState saved, ImmutableArray<MemberDigest> members)
    {
        ClusterSettings file = t.State.Baseline, next = FileAddresses.BaselineAfter(t.State, saved);
        if (next.IsSameAs(file))
            return;
        t.Record(EventKind.SettingsChanged, "baseline", ClusterRules.DescribeDifference(file, next));
        ImmutableSortedDictionary<MemberId, MemberFile> files = t.State.MemberFiles.Clear();
        foreach ((MemberId member, string digest) in members)
        {
            MemberFile known = t.State.MemberFiles.GetValueOrDefault(member) ?? new MemberFile(member, "", file);
            // Without a digest, only the taken file may keep the member acceptable for enforce_single_configuration.
            if (digest.Length > 0)
                known = known with { Running = digest, Taken = known.Taken.IsSameAs(file) ? next : known.Taken };
            files = files.SetItem(member, known);
        }

        t.State = t.State with { Baseline = next, SettingsLastChange = t.Index, MemberFiles = files, MemberFilesLastChange = t.Index };
        AwaitChecks(t, next.Nodes.Except(file.Nodes));
    }

    /// <summary>
    /// The file says that these nodes have left their addresses, so the health of the backup is no reason to send them clients, or to
    /// refuse the reload. A node that a service has chosen stays, because another one would become the writer.
    /// </summary>
    private static void AwaitChecks(Transition t, IEnumerable<NodeDefinition> moved)
    {
        HashSet<string?> chosen = [.. t.State.Services.Values.Select(service => service.Chosen)];
        foreach (NodeRecord node in moved.Select(defined => t.State.Nodes[defined.Name]))
        {
            if (node.Phase == NodePhase.Routable && !chosen.Contains(node.Name))
                t.PutNode(node, node with { Phase = NodePhase.Probing, PhaseSince = t.Now, SuspectSince = null });
        }
    }
}
