using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Scheduling;

namespace GaleLb.State.Services;

/// <summary>An address of a service with its id in the forwarding table. A null address means <em>self</em>.</summary>
public sealed record ServiceEndpoint(ServiceId Id, IPAddress? Address);

/// <summary>The replicated data of a service.</summary>
public sealed record ServiceRecord
{
    public required ServiceDefinition Definition { get; init; }

    /// <summary>
    /// One endpoint for each address, in the order of the definition; a single one with a null address for <em>self</em>.
    /// </summary>
    public required ImmutableArray<ServiceEndpoint> Endpoints { get; init; }

    /// <summary>The nodes that can get connections, without backup nodes.</summary>
    internal RingInput Regular { get; init; }

    /// <summary>The backup nodes that can get connections if they are needed.</summary>
    internal RingInput Backups { get; init; }

    /// <summary>The nodes that ask for a drain or are bypassed. They get connections while no other node can.</summary>
    internal RingInput Draining { get; init; }

    /// <summary>The failed nodes that if_all_fail keeps. They get connections while the three groups above are empty.</summary>
    internal RingInput Kept { get; init; }

    /// <summary>Whether failed nodes get connections, because no other node can.</summary>
    public bool IsOnFailedNodes => Kept.Nodes > 0 && !HasUsableNodes;

    /// <summary>Whether backup nodes get connections.</summary>
    public bool IsOnBackup => Backups.Nodes > 0 && Regular.Nodes < Definition.MinNodes;

    public RingInput Input => Definition.Scheduler == Scheduler.First ? ChosenInput : NodesInUse().Add(SlowStart);

    /// <summary>Whether the service uses only one of its nodes, or only one of its backup nodes.</summary>
    public bool ChoosesNode => Definition.Scheduler == Scheduler.First || Definition.BackupUse == BackupUse.First;

    /// <summary>The name of that node; null if the service needs none or has none.</summary>
    public string? Chosen { get; init; }

    private RingInput ChosenInput { get; init; }

    /// <summary>With the scheduler first: the node that was chosen last, while none is; otherwise empty.</summary>
    internal string FormerWriter { get; init; } = "";

    /// <summary>With the scheduler first: the index of the entry in which one node last took over from another; null for none.</summary>
    internal LogIndex? WriterChange { get; init; }

    /// <summary>Whether the service has no list of nodes, and has had a registered one. See <see cref="Rules.AdmissionRules"/>.</summary>
    internal bool TakesRegistrations { get; init; }

    /// <summary>The nodes that do not have their whole weight yet.</summary>
    public SlowStart SlowStart { get; init; } = SlowStart.None;

    /// <summary>
    /// The input for which <see cref="Ring"/> was assigned. It differs from <see cref="Input"/> only while an entry is being applied.
    /// </summary>
    internal RingInput RingInput { get; init; }

    /// <summary>The id of the service's ring; null if the service has no nodes.</summary>
    public RingId? Ring { get; init; }

    /// <summary>The index of the entry that last changed the definition; the service's ETag.</summary>
    public required LogIndex LastChange { get; init; }

    /// <summary>
    /// The index of the entry that added the service, or last changed how or where it is checked. Earlier results do not count. Zero before
    /// state version <see cref="StateVersions.PendingChecks"/>.
    /// </summary>
    public LogIndex CheckChange { get; init; }

    /// <summary>Not null while the results for <see cref="CheckChange"/> are awaited.</summary>
    public PendingCheck? Pending { get; init; }

    /// <summary>
    /// The type and port of the check that an upgrade to <see cref="StateVersions.SafeDefaults"/> has added for some nodes; otherwise null.
    /// The service may have worked without it, so a node that cannot reach it stays.
    /// </summary>
    public ServiceCheck? AddedCheck { get; init; }

    /// <summary>Whether a definition of this service still has the type and port of <see cref="AddedCheck"/>.</summary>
    public bool HasAddedCheck(ServiceDefinition definition) => AddedCheck is { } added
        && definition.CheckIn(StateVersions.SafeDefaults) is { } check && (check.Type, check.Port) == (added.Type, added.Port);

    /// <summary>Whether the service has the scheduler first, and chooses its node when the awaited results are there.</summary>
    internal bool AwaitsFirstChoice => Pending is { IsNew: true } && Definition.Scheduler == Scheduler.First;

    /// <summary>The definition by which packets are forwarded.</summary>
    public ServiceDefinition Forwarded => Pending?.ApplyTo(Definition) ?? Definition;

    /// <summary>The definition whose check decides about the nodes.</summary>
    public ServiceDefinition Checked => IsHeld ? Forwarded : Definition;

    /// <inheritdoc cref="ChangeStage.Held"/>
    public bool IsHeld => Pending?.Former?.Stage == ChangeStage.Held;

    /// <summary>Whether no node has passed the pending change so far.</summary>
    public bool HasFailedChange => Pending?.Former?.Stage is ChangeStage.Held or ChangeStage.Retrying;

    /// <summary>Unlike <see cref="Input"/>, this is right before the service has chosen its node at the end of an entry.</summary>
    internal bool HasUsableNodes => Regular.Nodes + Backups.Nodes + Draining.Nodes > 0;

    public string Name => Definition.Name;

    /// <summary>Whether the service still uses a former list of nodes, and checks those of both lists.</summary>
    public bool IsSwitching => Pending?.FormerNodes is not null;

    /// <summary>Whether it does so with an unchanged check and port. Results at second addresses then hold for both lists.</summary>
    internal bool SwitchesOnlyNodes => IsSwitching && Definition.HasTargetOf(Forwarded);

    /// <summary>The list of the nodes that can get connections.</summary>
    internal NodeList UsedNodes => Pending?.FormerNodes ?? Definition.Nodes;

    /// <inheritdoc cref="ServiceDefinition.Includes(NodeRecord)"/>
    public bool Includes(NodeRecord node) => Definition.Includes(node) || (IsSwitching && Forwarded.Includes(node));

    /// <inheritdoc cref="ServiceDefinition.Lists"/>
    public bool Lists(string node) => Definition.Lists(node) || (IsSwitching && Forwarded.Lists(node));

    /// <summary>Whether the service avoids a node because its clients cannot reach it.</summary>
    public bool Bypasses(NodeRecord node) => !node.Bypassed.IsEmpty && node.Bypassed.Contains(Name);

    /// <summary>Whether the service may have clients for this second address of a node.</summary>
    public bool UsesSecond(IPAddress second) => Definition.Forwarding == ForwardingMode.L4
        && Endpoints.Any(endpoint => endpoint.Address is null || endpoint.Address.AddressFamily == second.AddressFamily);

    /// <summary>Whether such clients go to the second address of a node while the node is in the ring.</summary>
    public bool UsesSecondOf(NodeRecord node) =>
        node.SecondPlace is { } second && UsesSecond(second.Address) && !node.SecondNotServing.Contains(Name);

    public bool HasInRing(NodeRecord node)
    {
        if (!CanServe(node))
            return UsesDespiteFailure(node);
        if (Definition.Scheduler == Scheduler.First)
            return node.Name == Chosen;
        if (IsLastResort(node))
            return Regular.Nodes + Backups.Nodes == 0;
        if (IsBackup(node))
            return IsOnBackup && (!ChoosesNode || node.Name == Chosen);
        return true;
    }

    /// <summary>Whether a node gets connections although it fails, because no other node can.</summary>
    public bool UsesDespiteFailure(NodeRecord node) => IsOnFailedNodes && Keeps(node);

    /// <summary>Whether if_all_fail keeps a failed node, unless its port is closed.</summary>
    public bool MayKeep(NodeRecord node)
    {
        bool isWanted = Definition.KeepsFailedNodes && node.Offers(Name) && !IsBackup(node);
        return isWanted && !Works(node) && Admits(node);
    }

    /// <summary>Whether only a drain or a weight of 0 keeps a node out of the ring, and its persistent clients stay with it.</summary>
    internal bool KeepsClientsOn(NodeRecord node)
    {
        if (!Definition.Persistence.DuringDrain || Pending is { IsNew: true })
            return false;
        bool isWorking = node.Phase == NodePhase.Routable && (node.Passes(Name) || AsksForDrain(node));
        bool isNeeded = !IsBackup(node) || Regular.Nodes < Definition.MinNodes;
        bool isDrained = !node.InRing || AsksForDrain(node) || ListedWeight(node) == 0;
        bool isUsable = isWorking && Forwarded.Includes(node) && !Bypasses(node);
        return isUsable && isNeeded && isDrained;
    }

    /// <summary>Whether the service would have no node without this one, or only backup nodes.</summary>
    public bool HasAsLast(NodeRecord node)
    {
        if (HasAsRegular(node))
            return Regular.Nodes == 1;
        if (UsesDespiteFailure(node))
            return Kept.Nodes == 1;
        int fallbackNodes = Backups.Nodes > 0 ? Backups.Nodes : Draining.Nodes;
        return HasInRing(node) && Regular.Nodes + fallbackNodes == 1;
    }

    /// <summary>Returns the weight of a node in this service, without a slow start.</summary>
    public ushort WeightOf(NodeRecord node) => ListedWeight(node) ?? node.EffectiveWeight;

    /// <summary>Returns the part of the ring that a node gets, relative to the other nodes.</summary>
    internal uint RingWeightOf(NodeRecord node) =>
        Definition.Scheduler.Implementation().WeightOf(node, ListedWeight(node)) * (uint)PercentOf(node);

    /// <summary>Returns the percentage of its weight that a node has.</summary>
    public int PercentOf(NodeRecord node) => Definition.SlowStartMs == 0 ? 100 : SlowStart.PercentOf(node.Name, Definition.SlowStartMs);

    /// <summary>Whether a node can get connections, and is neither a backup node nor a last resort.</summary>
    internal bool HasAsRegular(NodeRecord node) => CanServe(node) && !IsBackup(node) && !IsLastResort(node);

    /// <summary>Whether a node is a backup node that can get connections and is not a last resort.</summary>
    internal bool HasAsBackup(NodeRecord node) => CanServe(node) && IsBackup(node) && !IsLastResort(node);

    /// <summary>Counts the nodes again.</summary>
    internal ServiceRecord Count(IEnumerable<NodeRecord> nodes)
    {
        RingInput regular = new(Definition.Scheduler, 0, 0), backups = regular, draining = regular, kept = regular;
        foreach (NodeRecord node in nodes)
        {
            if (!IsCounted(node))
                continue;
            ref RingInput group = ref Of(node, ref regular, ref backups, ref draining, ref kept);
            group = group.Add(node, ListedWeight(node));
        }

        return this with { Regular = regular, Backups = backups, Draining = draining, Kept = kept };
    }

    /// <summary>Counts the nodes again after the list has changed. Nodes that were added to it start slowly.</summary>
    internal ServiceRecord Relist(ServiceRecord former, ImmutableSortedDictionary<string, NodeRecord> nodes, LogTime now)
    {
        SlowStart start = SlowStart;
        int regular = former.Regular.Nodes;
        if (Definition.SlowStartMs > 0)
        {
            foreach (NodeRecord node in nodes.Values.Where(node => former.HasAsRegular(node) && !HasAsRegular(node)))
                start = start.Remove(node.Name, --regular, now, Definition.SlowStartMs);
            foreach (NodeRecord node in nodes.Values.Where(node => !former.HasAsRegular(node) && HasAsRegular(node)))
                start = start.Add(node.Name, regular++, now, Definition.SlowStartMs);
        }

        return (this with { SlowStart = start }).Count(nodes.Values);
    }

    /// <summary>Counts a node that has changed. Returns this object if that makes no difference.</summary>
    internal ServiceRecord Exchange(NodeRecord? before, NodeRecord? after, LogTime now)
    {
        SlowStart start = SlowStart;
        if (Definition.SlowStartMs > 0)
        {
            bool wasRegular = before is not null && HasAsRegular(before), isRegular = after is not null && HasAsRegular(after);
            if (isRegular && !wasRegular)
                start = start.Add(after!.Name, Regular.Nodes, now, Definition.SlowStartMs);
            else if (wasRegular && !isRegular)
                start = start.Remove(before!.Name, Regular.Nodes - 1, now, Definition.SlowStartMs);
        }

        RingInput regular = Regular, backups = Backups, draining = Draining, kept = Kept;
        if (before is not null && IsCounted(before))
        {
            ref RingInput group = ref Of(before, ref regular, ref backups, ref draining, ref kept);
            group = group.Remove(before, ListedWeight(before));
        }

        if (after is not null && IsCounted(after))
        {
            ref RingInput group = ref Of(after, ref regular, ref backups, ref draining, ref kept);
            group = group.Add(after, ListedWeight(after));
        }

        return (regular, backups, draining, kept) == (Regular, Backups, Draining, Kept)
            ? this : this with { Regular = regular, Backups = backups, Draining = draining, Kept = kept, SlowStart = start };
    }

    /// <summary>Whether a node can get connections if it is needed.</summary>
    public bool CanServe(NodeRecord node) => Works(node) && Admits(node);

    /// <summary>Returns the service with the result of <see cref="NodeChoice"/>.</summary>
    internal ServiceRecord Choose(NodeRecord? node) => this with
    {
        Chosen = node?.Name,
        ChosenInput = node is null ? default : new RingInput(Definition.Scheduler, 0, 0).Add(node, ListedWeight(node)),
    };

    /// <summary>Notes that the choice has changed. A node that returns after a time without any is no new writer.</summary>
    internal ServiceRecord WithWriterAfter(string? chosenBefore, LogIndex index)
    {
        string former = chosenBefore ?? FormerWriter;
        if (Definition.Scheduler != Scheduler.First)
            return this;
        if (Chosen is null)
            return this with { FormerWriter = former };
        return this with { FormerWriter = "", WriterChange = former.Length > 0 && former != Chosen ? index : WriterChange };
    }

    private bool Works(NodeRecord node) => node.Passes(Name) || AsksForDrain(node);

    /// <summary>Whether a node could get connections if it passed the check.</summary>
    private bool Admits(NodeRecord node)
    {
        if (Pending is { IsNew: true } || !node.InRing || !Definition.OwnersMatch(node.Group, node.Services))
            return false;
        if (UsedNodes.IsEmpty)
            return true;
        return (UsedNodes.IndexOf(node.Name) >= 0 || IsBackup(node)) && ListedWeight(node) != 0;
    }

    private bool Keeps(NodeRecord node) => MayKeep(node) && !node.Closed.Contains(Name);

    private bool IsCounted(NodeRecord node) => CanServe(node) || Keeps(node);

    /// <summary>A weight that an operator has set for the node takes precedence over that of the list, unless that is 0.</summary>
    private ushort? ListedWeight(NodeRecord node) =>
        UsedNodes.WeightOf(node.Name) is { } weight && (weight == 0 || node.WeightOverride is null) ? weight : null;

    /// <summary>Returns the nodes that get connections with any scheduler but <c>first</c>.</summary>
    private RingInput NodesInUse()
    {
        if (IsOnBackup)
            return Regular.Add(ChoosesNode ? ChosenInput : Backups);
        if (IsOnFailedNodes)
            return Kept;
        return Regular.Nodes > 0 ? Regular : Draining;
    }

    private ref RingInput Of(NodeRecord node, ref RingInput regular, ref RingInput backups, ref RingInput draining, ref RingInput kept)
    {
        if (!Works(node))
            return ref kept;
        if (IsLastResort(node))
            return ref draining;
        if (IsBackup(node))
            return ref backups;
        return ref regular;
    }

    private bool IsLastResort(NodeRecord node) => AsksForDrain(node) || Bypasses(node);

    private bool AsksForDrain(NodeRecord node) => !node.DrainRequests.IsEmpty && node.DrainRequests.Contains(Name);

    private bool IsBackup(NodeRecord node) => Definition.BackupIndexOf(node.Name) >= 0;
}

/// <summary>The id of a ring, and the number of services that use it.</summary>
public readonly record struct RingUse(RingId Id, int Services);
