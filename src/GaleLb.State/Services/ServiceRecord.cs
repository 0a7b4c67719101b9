using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using GaleLb.State.Nodes;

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

    /// <summary>The nodes that ask for a drain. They get connections while no other node can.</summary>
    internal RingInput Draining { get; init; }

    /// <summary>Whether backup nodes get connections.</summary>
    public bool IsOnBackup => Backups.Nodes > 0 && Regular.Nodes < Definition.MinNodes;

    public RingInput Input => (IsOnBackup ? Regular.Add(Backups) : Regular.Nodes > 0 ? Regular : Draining).Add(SlowStart);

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
    /// state version <see cref="PendingCheck.VersionMin"/>.
    /// </summary>
    public LogIndex CheckChange { get; init; }

    /// <summary>Not null while the results for <see cref="CheckChange"/> are awaited.</summary>
    public PendingCheck? Pending { get; init; }

    /// <summary>The definition by which packets are forwarded.</summary>
    public ServiceDefinition Forwarded => Pending?.ApplyTo(Definition) ?? Definition;

    public string Name => Definition.Name;

    public bool HasInRing(NodeRecord node) => CanServe(node)
        && (AsksForDrain(node) ? Regular.Nodes + Backups.Nodes == 0 : IsOnBackup || !IsBackup(node));

    /// <summary>Returns the percentage of its weight that a node has.</summary>
    public int PercentOf(NodeRecord node) => Definition.SlowStartMs == 0 ? 100 : SlowStart.PercentOf(node.Name, Definition.SlowStartMs);

    /// <summary>Whether a node can get connections, is not a backup node, and asks for no drain.</summary>
    internal bool HasAsRegular(NodeRecord node) => CanServe(node) && !IsBackup(node) && !AsksForDrain(node);

    /// <summary>Whether a node is a backup node that can get connections and asks for no drain.</summary>
    internal bool HasAsBackup(NodeRecord node) => CanServe(node) && IsBackup(node) && !AsksForDrain(node);

    /// <summary>Counts the nodes again.</summary>
    internal ServiceRecord Count(IEnumerable<NodeRecord> nodes)
    {
        RingInput regular = new(Definition.Scheduler, 0, 0), backups = regular, draining = regular;
        foreach (NodeRecord node in nodes)
        {
            if (CanServe(node))
                Of(node, ref regular, ref backups, ref draining) = Of(node, ref regular, ref backups, ref draining).Add(node);
        }

        return this with { Regular = regular, Backups = backups, Draining = draining };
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

        RingInput regular = Regular, backups = Backups, draining = Draining;
        if (before is not null && CanServe(before))
            Of(before, ref regular, ref backups, ref draining) = Of(before, ref regular, ref backups, ref draining).Remove(before);
        if (after is not null && CanServe(after))
            Of(after, ref regular, ref backups, ref draining) = Of(after, ref regular, ref backups, ref draining).Add(after);
        return regular == Regular && backups == Backups && draining == Draining
            ? this : this with { Regular = regular, Backups = backups, Draining = draining, SlowStart = start };
    }

    /// <summary>Whether a node can get connections if it is needed.</summary>
    public bool CanServe(NodeRecord node) => Pending is not { IsNew: true } && node.InRing && (node.Serves(Name) || AsksForDrain(node));

    private ref RingInput Of(NodeRecord node, ref RingInput regular, ref RingInput backups, ref RingInput draining) =>
        ref AsksForDrain(node) ? ref draining : ref IsBackup(node) ? ref backups : ref regular;

    private bool AsksForDrain(NodeRecord node) => !node.DrainRequests.IsEmpty && node.DrainRequests.Contains(Name);

    private bool IsBackup(NodeRecord node)
    {
        foreach (string name in Definition.BackupNodes)
        {
            if (name.EndsWith('*') ? node.Name.AsSpan().StartsWith(name.AsSpan(..^1), StringComparison.Ordinal) : name == node.Name)
                return true;
        }

        return false;
    }
}

/// <summary>The id of a ring, and the number of services that use it.</summary>
public readonly record struct RingUse(RingId Id, int Services);
