using System.Collections.Immutable;
using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using GaleLb.State.Snapshots;
using GaleLb.State.Texts;

namespace GaleLb.State.Rules;

/// <summary>
/// Gives the cluster the state of a backup. The cluster keeps what belongs to its replicas: its id, the settings of their files, the
/// holders of addresses, and its history.
/// </summary>
internal static class RestoreRules
{
    /// <summary>A cluster with nodes counts as new for this long.</summary>
    private const long NewForMs = 60 * 60 * 1000;

    public static CommandAnswer Apply(Transition t, RestoreState command)
    {
        if (t.State.IsBootstrapIncomplete)
            return t.Conflict("the cluster is still being created; try again in a moment");
        try
        {
            ClusterState saved = command.Read();
            return Check(t, saved, command.Force) ?? FloatingRules.Check(t, saved) ?? Restore(t, saved, command.Members);
        }
        catch (InvalidDataException error)
        {
            return t.Invalid("body", error.Message);
        }
        catch (UnsupportedStateVersionException error)
        {
            return TooNew(t, error.Version);
        }
    }

    private static CommandAnswer TooNew(Transition t, uint version) =>
        t.Conflict($"the backup has state version {version}, and the cluster only {t.State.StateVersion}: upgrade all replicas first");

    private static CommandAnswer? Check(Transition t, ClusterState saved, bool force)
    {
        if (saved.StateVersion > t.State.StateVersion)
            return TooNew(t, saved.StateVersion);
        if (!saved.IsBootstrapped)
            return t.Invalid("body", "the backup contains no cluster");
        if (saved.Nodes.Values.Sum(node => node.Places.Count()) >= ForwardingTable.NodesMax)
            return t.Invalid("body", $"at most {ForwardingTable.NodesMax - 1} nodes are possible");
        foreach (ServiceRecord service in saved.Services.Values)
        {
            if (service.Definition.Check(t.State.StateVersion) is { } wrong)
                return t.Invalid($"services.{service.Name}.{wrong.Field}", wrong.Message);
            if (AddressRules.CheckSources(t, service.Definition, $"services.{service.Name}.addresses") is { } taken)
                return taken;
        }

        return !force && FindUse(t.State, saved) is { } use
            ? t.Conflict($"the cluster is in use: {use}; set force to replace its services, nodes, bans and blocks", "force")
            : null;
    }

    /// <summary>Returns why the cluster is not a new one; null if it is. Nodes do not count: they register with it by themselves.</summary>
    private static string? FindUse(ClusterState state, ClusterState saved)
    {
        if (state.ClusterId == saved.ClusterId)
            return "the backup is of this cluster";
        if (state.Events.FindLast(e => !IsAboutMembers(e) && e.Origin.Kind == OriginKind.Request) is { } change)
            return $"a request has changed it at index {change.Index}";
        if (state.Nodes.Values.FirstOrDefault(node => !node.IsStatic && saved.FindNode(node.Name) is null) is { } unknown)
            return $"it has the node '{unknown.Name}', which the backup lacks";
        return !state.Nodes.IsEmpty && state.LogTime.Milliseconds > NewForMs ? "it has nodes, and has run for more than an hour" : null;
    }

    private static bool IsAboutMembers(StateEvent e) =>
        e.Kind == EventKind.MemberOrdered || e.Text.Code is TextCode.JoinTokenCreated or TextCode.JoinTokenSpent;

    private static CommandAnswer Restore(Transition t, ClusterState saved, ImmutableArray<MemberDigest>? members)
    {
        MachineOnlyRules.Restore(t, saved);
        ClusterState present = t.State;
        LogTime now = LogTime.Later(t.Now, saved.LogTime);
        bool isGraceful = present.StateVersion >= StateVersions.GracefulChanges;
        Renames renames = isGraceful ? Renames.Between(present, saved) : Renames.None;
        ClusterState placed = Place(saved, present, renames) with { StateVersion = present.StateVersion };
        ClusterState next = StateSnapshotCodec.Rebase(placed, t.Index, now);
        foreach (ServiceRecord service in present.Services.Values)
            t.DropService(service);
        t.State = t.State with
        {
            LogTime = now,
            TokenExpiries = [.. present.TokenExpiries.Select(one => one with { At = one.At.Plus(now.Milliseconds - t.Now.Milliseconds) })],
            HashSeed = next.HashSeed,
            Services = next.Services,
            Groups = next.Groups,
            Bindings = next.Bindings,
            Pools = next.Pools,
            Floating = next.Floating,
            Access = AccessRules.Restore(present.Access, saved.Access),
            Rings = next.Rings,
            Nodes = next.Nodes,
            AddressHolders = next.AddressHolders,
            Tally = next.Tally,
            Size = next.Size,
            Retired = next.Retired,
            NodeIndexNext = next.NodeIndexNext,
            NodeIndexesFree = next.NodeIndexesFree,
            GenerationNext = next.GenerationNext,
            Blacklist = next.Blacklist,
            ForgottenDrains = next.ForgottenDrains,
            Ejections = next.Ejections,
            Blocks = next.Blocks,
            Lingering = placed.Lingering,
        };
        ServiceCheckRules.NoteAddedChecks(t, saved.StateVersion, present.StateVersion);
        if (isGraceful && saved.ClusterId == present.ClusterId)
            new RestoredHealth(t, present, renames).Keep();
        StateText text = new(TextCode.Restored, $"{saved.ClusterId}", $"{saved.AppliedIndex}", next.Services.Count, next.Nodes.Count);
        IEnumerable<string> unlikeServices =
            present.Baseline.Services.Where(s => !s.Equals(next.FindService(s.Name)?.Definition)).Select(s => $"services.{s.Name}");
        IEnumerable<string> unlikeNodes =
            present.Baseline.Nodes.Where(n => !n.Equals(next.FindNode(n.Name)?.Definition)).Select(n => $"nodes.{n.Name}");
        IEnumerable<string> unlikePools = present.Baseline.Pools.Except(next.Pools.Defined).Select(pool => $"pools.{pool.Name}");
        IEnumerable<string> unlikeFloating =
            present.Baseline.Floating.Except(next.Floating).Select(floating => $"floating.{floating.Name}");
        string[] unlike = [.. unlikeServices, .. unlikeNodes, .. unlikePools, .. unlikeFloating];
        if (unlike.Length > 0 && !present.IsMachineOnly)
            text = new(TextCode.RestoredUnlikeFiles, text, string.Join(", ", unlike));
        string[] leftOut = [.. saved.Access.Tokens.Values.Except(t.State.Access.Tokens.Values).Select(token => token.Name)];
        if (leftOut.Length > 0)
            text = new(TextCode.RestoredWithoutTokens, text, leftOut.Length, leftOut[0]);
        t.Record(EventKind.StateRestored, saved.ClusterId.ToString(), text);
        if (members is not null)
            MovedClusterRules.Follow(t, saved, members.Value);
        return t.Ok(text);
    }

    /// <summary>
    /// Gives the saved nodes places in the maps of this cluster. A node that has one keeps it, and with it its connections. The others get
    /// a new generation, so that no connection continues with another node. The places of removed nodes stay as far as there is room.
    /// </summary>
    private static ClusterState Place(ClusterState saved, ClusterState present, Renames renames)
    {
        Dictionary<string, NodeRecord> holders = present.Nodes.Values.ToDictionary(node => renames.OfNode(node.Name));
        SortedSet<ushort> taken =
            [.. saved.Nodes.Values.SelectMany(node => node.Places, Kept).OfType<NodePlace>().Select(place => place.Index.Value)];
        int room = ForwardingTable.NodesMax - 1 - saved.Nodes.Values.Sum(node => node.Places.Count());
        LingeringPlace[] lingering = [.. present.Lingering.Where(Stays).OrderByDescending(place => place.Since.Value).Take(room)];
        taken.UnionWith(lingering.Select(place => place.Place.Index.Value));
        ImmutableSortedDictionary<string, NodeRecord>.Builder nodes = saved.Nodes.ToBuilder();
        uint generation = present.GenerationNext;
        ushort index = 1;
        foreach (NodeRecord node in saved.Nodes.Values.Where(node => node.Place is not null))
            nodes[node.Name] = node with { Place = Given(node, node.Place), SecondPlace = Given(node, node.SecondPlace) };
        ushort last = taken.Max;
        return saved with
        {
            Nodes = nodes.ToImmutable(),
            Retired = saved.Retired.Clear(),
            Lingering = LingeringPlace.None.Union(lingering),
            NodeIndexNext = (ushort)(last + 1),
            NodeIndexesFree = [.. Enumerable.Range(1, last).Select(i => (ushort)i).Where(i => !taken.Contains(i))],
            GenerationNext = generation,
        };

        NodePlace? Given(NodeRecord node, NodePlace? former) => former is null ? null : Kept(node, former) ?? New(former);

        NodePlace? Kept(NodeRecord node, NodePlace former) =>
            holders.GetValueOrDefault(node.Name)?.Places.FirstOrDefault(place => place.Address.Equals(former.Address))
            ?? LingeringRules.FindOwn(present, node.Name, node.Group, former.Address)?.Place;

        bool Stays(LingeringPlace place) =>
            !taken.Contains(place.Place.Index.Value) && saved.Blacklist.GetValueOrDefault(place.Name) is not { Ordered: true };

        NodePlace New(NodePlace former)
        {
            while (!taken.Add(index))
                index++;
            return new NodePlace(new NodeIndex(index), new Generation(generation++), former.Address);
        }
    }
}
