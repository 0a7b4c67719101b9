using System.Collections.Immutable;
using GaleLb.DataPlane.Connections;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Maps;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.NextHops;
using GaleLb.DataPlane.Planning;
using GaleLb.State.Forwarding;
using GaleLb.State.Scheduling;

namespace GaleLb.DataPlane.Kernel;

/// <summary>Writes forwarding tables to the kernel's maps, and has the flows ended that a table no longer serves.</summary>
/// <remarks>
/// All fields change under the main lock. These invariants let the next call complete a table that has failed halfway:
/// <list type="bullet">
/// <item>The image records the steps that the maps have taken, so the next plan has the remaining ones.</item>
/// <item>The need to end flows is noted before a plan runs, and is cleared only when the ender has been told.</item>
/// <item>A table is published only after its last step.</item>
/// </list>
/// </remarks>
/// <param name="flagsAtStart">The flags of the programs, with those that tables of an earlier process have set.</param>
internal sealed class TableWriter(
    KernelSetup setup, DataPlaneState state, MapImage image, GaleConfigFlag flagsAtStart, CounterSlots counterSlots,
    NextHopMonitor nextHops, ReplicaSource replicas, MachineAttachments machine, DirectFlowTracker direct, KernelRecords records,
    FlowSweeper sweeper, FlowEnder ender)
{
    /// <summary>The flags that make packets count connections.</summary>
    public const GaleConfigFlag Counting = GaleConfigFlag.Limits | GaleConfigFlag.PoliciesOnly;

    private readonly HashSet<ServiceId> _noLongerSpread = [];
    private GaleConfigFlag _counting = flagsAtStart & Counting;
    private (ImmutableArray<ServiceRow> Rows, LocalBinding Binding, ImmutableArray<string> Warnings)? _overlaps;
    private bool _looksForRemoved = flagsAtStart.HasFlag(GaleConfigFlag.Removed);
    private long _removedUntilPass = 1;

    /// <summary>
    /// Whether flows may exist that the table does not serve. At first, an earlier process may have written a table and not ended its
    /// flows.
    /// </summary>
    private bool _mayHaveUnserved = true;

    /// <summary>Names the parts of services that this replica does not serve. The reader holds the main lock.</summary>
    public ImmutableArray<string> Unserved { get; private set; } = [];

    /// <summary>Plans the steps from the present maps to a table, and runs them. The caller holds the main lock.</summary>
    public ApplyResult Apply(ForwardingTable next, LocalBinding bound)
    {
        long started = setup.Time.GetTimestamp();
        try
        {
            PortRange hostPorts = SourcePortRange.ParseEphemeral(File.ReadAllText("/proc/sys/net/ipv4/ip_local_port_range"));
            ImmutableArray<MapOperation> plan = Planner.Plan(
                image, next, bound with { HostPorts = hostPorts }, setup.NowMs(), (long)RingReleaser.RingGrace.TotalMilliseconds);

            if (plan.Any(step => step is RemoveServiceEntry or RemoveRange))
                LookForRemoved();
            _mayHaveUnserved |= UnservedFlows.MayFollow(plan, image);
            counterSlots.Prepare(state.Table, next, image, plan);
            int limits = WriteLimits(next);
            setup.Maps.SetFlag(
                GaleConfigFlag.SeveralL4,
                next.Services.Where(row => row.Forwarding == ForwardingMode.L4).DistinctBy(row => row.Name).Skip(1).Any());
            int timeouts = setup.Maps.IdleTimeoutArray.Write(next.Services);
            replicas.UpdateNextHops(next);
            direct.UseCopier(
                next.Services.Any(row => row.Forwarding != ForwardingMode.L4), next.Services.Any(row => row.Persistence is not null),
                hasDirectTurns: next.Services.Any(row => row.Lookup != RingLookup.Hash && DirectFlowTracker.IsDirect(row)));
            bound = bound with { MovingSources = setup.Options.CopyFlows ? setup.Options.SourceAddresses : [] };
            records.SetTable(next, bound);
            _noLongerSpread.UnionWith(setup.Options.SourceNat ? [] : FindNoLongerSpread(plan));

            Execute(plan, next);
            EndUnservedFlows(next, bound);

            setup.Maps.Limits.NoteGivenUp(next.Nodes, MonotonicClock.Milliseconds(setup.Time));
            counterSlots.Settle(state.Table, next, image);
            Unserved = [.. Overlaps(next, bound), .. new SecondRings(next, bound).Warnings];
            state.Publish(next);
            return new ApplyResult(next.Index, next.Digest, plan.Length + limits + timeouts, setup.Time.GetElapsedTime(started));
        }
        catch (Exception e) when (e is PlanException or BpfException)
        {
            throw new DataPlaneException($"table {next.Index.Value} could not be applied: {e.Message}", e);
        }
    }

    /// <summary>
    /// Ends the lookups of <see cref="LookForRemoved"/> once a pass of the sweeper has found no flow of a removed service.
    /// </summary>
    public void ForgetRemoved()
    {
        lock (state.Gate)
        {
            if (!_looksForRemoved || sweeper.Removed is not { Flows: 0 } last || last.Passes < _removedUntilPass)
                return;
            setup.Maps.SetFlag(GaleConfigFlag.Removed, on: false);
            _looksForRemoved = false;
        }
    }

    /// <summary>Ends the flows that must not continue with the table that the maps now have.</summary>
    private void EndUnservedFlows(ForwardingTable next, LocalBinding bound)
    {
        if (_noLongerSpread.Count > 0)
            ender.End(FlowFilter.Everything with { Services = [.. _noLongerSpread] });
        _noLongerSpread.Clear();
        if (_mayHaveUnserved)
            ender.QueueTable(next, bound);
        _mayHaveUnserved = false;
        ender.FollowNodes(next, bound);
    }

    /// <summary>
    /// Finds the services that a plan takes per_datagram from. Without source NAT, the flows of per_datagram would keep the sender's port
    /// at every node from its one new flow.
    /// </summary>
    private ImmutableArray<ServiceId> FindNoLongerSpread(ImmutableArray<MapOperation> plan) =>
    [
        .. from step in plan.OfType<Planning.WriteService>()
           let former = image.Services.GetValueOrDefault(step.Key)
           where (former.Extras & ~step.Value.Extras).HasFlag(GaleServiceExtra.PerDatagram)
           select new ServiceId(former.ServiceId),
    ];

    /// <summary>
    /// Writes the limits of nodes, and returns how many have changed. Without limits and policies, packets count no connections. With a new
    /// one, the sweeper finds those that are open.
    /// </summary>
    private int WriteLimits(ForwardingTable next)
    {
        NodeLimits limits = setup.Maps.Limits;
        int changed = limits.Write(next.Nodes);
        limits.AreCounted = next.Nodes.Any(node => node.MaxConnections > 0);
        GaleConfigFlag wanted = GaleConfigFlag.None;
        if (limits.AreCounted)
            wanted = GaleConfigFlag.Limits;
        else if (next.Services.Any(row => ServicePolicies.FlagsOf(row) != GaleServiceFlag.None))
            wanted = Counting;
        bool isNew = next.Services.Any(row => !image.Policies.GetValueOrDefault(row.Id).Flags.HasFlag(ServicePolicies.FlagsOf(row)));
        if (wanted != _counting)
            setup.Maps.ChangeConfig(config => config with { Flags = (config.Flags & ~Counting) | wanted });
        if (isNew || (wanted != _counting && limits.AreCounted))
            sweeper.Hurry();
        _counting = wanted;
        return changed;
    }

    /// <summary>
    /// Runs the steps of a plan. Next hops of new nodes are written after the nodes and before the services, so that no service uses a node
    /// without one. An index whose former node still gets packets keeps its next hop until the services are written.
    /// </summary>
    private void Execute(ImmutableArray<MapOperation> plan, ForwardingTable next)
    {
        int switchAt = 0;
        while (switchAt < plan.Length && plan[switchAt] is not Planning.WriteService)
            switchAt++;
        setup.Maps.Execute(plan[..switchAt], image, setup.NowMs());
        HashSet<NodeIndex> late = [.. plan[switchAt..].OfType<ClearNextHop>().Select(o => o.Index)];
        int localFamilies = nextHops.LocalFamilies.Length;
        nextHops.SetNodes(late.Count == 0 ? next.Nodes : [.. next.Nodes.Where(n => !late.Contains(n.Index))]);
        if (nextHops.LocalFamilies.Length > localFamilies)
            machine.Prepare();
        setup.Maps.Execute(plan[switchAt..], image, setup.NowMs());
        if (late.Count > 0)
            nextHops.SetNodes(next.Nodes);
    }

    /// <summary>
    /// Makes the programs look up packets without a service in the flow table, so that both ends of connections learn that their service
    /// was removed. A pass of the sweeper that already runs does not see all of these connections.
    /// </summary>
    private void LookForRemoved()
    {
        _removedUntilPass = sweeper.Removed.Passes + 2;
        if (!_looksForRemoved)
            setup.Maps.SetFlag(GaleConfigFlag.Removed, on: true);
        _looksForRemoved = true;
    }

    /// <summary>
    /// Returns the warnings about overlapping services, from a cache if possible. Most tables change only rings, which have no effect on
    /// overlaps.
    /// </summary>
    private ImmutableArray<string> Overlaps(ForwardingTable next, LocalBinding bound)
    {
        ImmutableArray<ServiceRow> rows = [.. next.Services.Select(row => row with { Ring = null })];
        if (_overlaps is not { } known || known.Binding != bound || !known.Rows.SequenceEqual(rows))
            _overlaps = known = (rows, bound, Planner.Overlaps(next, bound));
        return known.Warnings;
    }
}
