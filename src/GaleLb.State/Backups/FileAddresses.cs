using System.Collections.Immutable;
using GaleLb.State.Commands;
using GaleLb.State.Nodes;
using GaleLb.State.Rules;
using GaleLb.State.Settings;

namespace GaleLb.State.Backups;

/// <summary>
/// Compares the addresses of a configuration file with those of a backup, for a cluster that moves. These are the addresses of services,
/// static nodes, pools and floating sections, and the key prefer of the latter. Sections are paired by their names.
/// </summary>
public static class FileAddresses
{
    /// <summary>Returns a file with the addresses that a backup has for its sections.</summary>
    public static ClusterSettings ReplacedBy(ClusterState saved, ClusterSettings file) => Take(file, SettingsInEffect.Of(saved));

    /// <summary>
    /// Returns the baseline after a restore. It has the backup's addresses where the file was edited since the backup, so that a reload
    /// finds these edits. As in a running cluster, a reload does not undo what commands have changed.
    /// </summary>
    public static ClusterSettings BaselineAfter(ClusterState present, ClusterState saved)
    {
        ClusterSettings file = present.Baseline;
        // A cluster's own backup is meant to undo edits, and a file that is older than the backup has none.
        if (present.StateVersion < StateVersions.MovedClusters || present.ClusterId == saved.ClusterId || FormerFiles.Contains(saved, file))
            return file;
        ClusterSettings next = Take(file, SettingsInEffect.Of(saved), unedited: saved.Baseline);
        return next.Check(present.StateVersion, mayNameOthers: true) is null ? next : file;
    }

    /// <summary>Returns the state of a backup with the addresses of a file. Its nodes keep their health, drains and weights.</summary>
    /// <exception cref="InvalidDataException">An address of the file does not fit the rest of the backup.</exception>
    public static ClusterState Keep(ClusterState saved, ClusterSettings file)
    {
        ClusterSettings before = SettingsInEffect.Of(saved), wanted = Take(before, file);
        if (wanted.IsSameAs(before))
            return saved;
        // No restore brings back the source addresses or the staged file, so they are no obstacles.
        ClusterState start = saved with
        {
            Addresses = saved.Addresses.Clear(),
            Staged = null,
            StateVersion = Math.Max(saved.StateVersion, wanted.StateVersionMin),
        };
        CommandEnvelope apply = new(new ApplySettings(wanted, [], Prune: false, Overrides.Force)) { Origin = "recovery" };
        Transition t = new(start, saved.AppliedIndex, apply);
        foreach (NodeDefinition node in wanted.Nodes)
            MoveWithHealth(t, node);
        t.AssignRings(start);
        (ClusterState moved, CommandAnswer answer) = CommandRules.Apply(t.State, saved.AppliedIndex, apply);
        if (!answer.IsOk)
            throw new InvalidDataException($"the addresses of the file do not fit the backup: {answer.Field}: {answer.Message}");
        ClusterSettings baseline = Take(saved.Baseline, file);
        bool isValid = baseline.Check(moved.StateVersion, mayNameOthers: true) is null;
        return moved with { Baseline = isValid ? baseline : saved.Baseline, Events = saved.Events };
    }

    /// <summary>An ordinary change of its address takes a node out until it passes its checks, and can change a writer.</summary>
    private static void MoveWithHealth(Transition t, NodeDefinition next)
    {
        NodeRecord node = t.State.Nodes[next.Name];
        if (node.Place is not { } left || left.Address.Equals(next.Address) || left.Address.AddressFamily != next.Address.AddressFamily)
            return;
        if (DefinitionRules.Check(t, next) is not null || !RegistrationRules.FindRoom(t, next.Address, node.Name, node.Group))
            return;
        SecondAddressRules.TakeFromOthers(t, next.Address);
        t.PutNode(node, node with { Place = RegistrationRules.GivePlace(t, next.Address, node.Name, node.Group) });
        RegistrationRules.Retire(t, left, node.Name);
    }

    /// <summary>Returns <paramref name="target"/> with the addresses of <paramref name="source"/>.</summary>
    /// <param name="unedited">A section that has the same addresses there stays as it is.</param>
    private static ClusterSettings Take(ClusterSettings target, ClusterSettings source, ClusterSettings? unedited = null)
    {
        return target with
        {
            Services = Each(all => all.Services, one => one.Name, (one, from) => one with { Addresses = from.Addresses }),
            Nodes = Each(
                all => all.Nodes, one => one.Name, (one, from) => one with { Address = from.Address, SecondAddress = from.SecondAddress }),
            Pools = Each(all => all.Pools, one => one.Name, (one, from) => one with { Ranges = from.Ranges }),
            Floating = Each(
                all => all.Floating, one => one.Name, (one, from) => one with { Addresses = from.Addresses, Prefer = from.Prefer }),
        };

        ImmutableArray<T> Each<T>(Func<ClusterSettings, ImmutableArray<T>> sections, Func<T, string> nameOf, Func<T, T, T> take)
            where T : class, IEquatable<T>
        {
            Dictionary<string, T> sources = sections(source).ToDictionary(nameOf, StringComparer.Ordinal);
            Dictionary<string, T> former = (unedited is null ? [] : sections(unedited)).ToDictionary(nameOf, StringComparer.Ordinal);
            return [.. sections(target).Select(Change)];

            T Change(T one) => sources.TryGetValue(nameOf(one), out T? from) && IsEdited(one) ? take(one, from) : one;

            bool IsEdited(T one) => !former.TryGetValue(nameOf(one), out T? old) || !take(one, old).Equals(one);
        }
    }
}
