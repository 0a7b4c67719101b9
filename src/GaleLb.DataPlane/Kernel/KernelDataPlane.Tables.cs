using System.Collections.Immutable;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Planning;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Kernel;

/// <content>Applies tables to the kernel's maps, and frees what they no longer use.</content>
public sealed partial class KernelDataPlane
{
    /// <summary>How long a retired ring is kept. Much longer than a program needs for a packet.</summary>
    private static readonly TimeSpan RingGrace = TimeSpan.FromSeconds(1);

    private const GaleConfigFlag Counting = GaleConfigFlag.Limits | GaleConfigFlag.PoliciesOnly;

    private readonly HashSet<ServiceId> _noLongerSpread = [];
    private GaleConfigFlag _counting;
    private (ImmutableArray<ServiceRow> Rows, LocalBinding Binding, ImmutableArray<string> Warnings)? _overlaps;
    private bool _looksForRemoved;
    private long _removedUntilPass;

    /// <summary>At first, an earlier process may have written a table and not ended its flows.</summary>
    private bool _mayHaveUnserved = true;

    public ApplyResult Apply(ForwardingTable table)
    {
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_disposed, this);
            return Apply(table, _binding);
        }
    }

    public long EndFlows(FlowFilter filter)
    {
        try
        {
            _records.NoteDisconnect();
            return _ender.End(filter);
        }
        catch (BpfException e)
        {
            throw new DataPlaneException($"connections could not be ended: {e.Message}", e);
        }
    }

    /// <summary>Applies a table. The caller holds <see cref="_gate"/>.</summary>
    private ApplyResult Apply(ForwardingTable next, LocalBinding bound)
    {
        long started = _time.GetTimestamp();
        try
        {
            PortRange hostPorts = SourcePortRange.ParseEphemeral(File.ReadAllText("/proc/sys/net/ipv4/ip_local_port_range"));
            ImmutableArray<MapOperation> plan = Planner.Plan(
                _image, next, bound with { HostPorts = hostPorts }, NowMs(), (long)RingGrace.TotalMilliseconds);

            if (plan.Any(step => step is RemoveServiceEntry or RemoveRange))
                LookForRemoved();
            _mayHaveUnserved |= UnservedFlows.MayFollow(plan, _image);
            _counterSlots.Prepare(_table, next, _image, plan);
            int limits = WriteLimits(next);
            int timeouts = _programs.Maps.ServiceArrays.Write(next.Services);
            UpdateReplicas(next);
            UseDirectCopier(
                next.Services.Any(row => row.Forwarding != ForwardingMode.L4), next.Services.Any(row => row.Persistence is not null),
                hasDirectTurns: next.Services.Any(row => row.RoundRobin && IsDirect(row)));
            bound = bound with { MovingSources = _options.CopyFlows ? _options.SourceAddresses : [] };
            _records.Follow(next, bound);
            _noLongerSpread.UnionWith(_options.SourceNat ? [] : FindNoLongerSpread(plan));
            Execute(plan, next);
            if (_noLongerSpread.Count > 0)
                _ender.End(FlowFilter.Everything with { Services = [.. _noLongerSpread] });
            _noLongerSpread.Clear();
            if (_mayHaveUnserved)
                _ender.Follow(next, bound);
            _mayHaveUnserved = false;
            _programs.Maps.Limits.NoteGivenUp(next.Nodes, MonotonicClock.Milliseconds(_time));
            _counterSlots.Settle(_table, next, _image);
            _unserved = [.. Overlaps(next, bound), .. new SecondRings(next, bound).Warnings];
            _table = next;
            return new ApplyResult(next.Index, next.Digest, plan.Length + limits + timeouts, _time.GetElapsedTime(started));
        }
        catch (Exception e) when (e is PlanException or BpfException)
        {
            throw new DataPlaneException($"table {next.Index.Value} could not be applied: {e.Message}", e);
        }
    }

    /// <summary>Without source NAT, the flows of per_datagram would keep the sender's port at every node from its one new flow.</summary>
    private ImmutableArray<ServiceId> FindNoLongerSpread(ImmutableArray<MapOperation> plan) =>
    [
        .. from step in plan.OfType<Planning.WriteService>()
           let former = _image.Services.GetValueOrDefault(step.Key)
           where (former.Extras & ~step.Value.Extras).HasFlag(GaleServiceExtra.PerDatagram)
           select new ServiceId(former.ServiceId),
    ];

    /// <summary>
    /// Without limits and policies, packets count no connections. With a new one, the sweeper finds those that are open.
    /// </summary>
    private int WriteLimits(ForwardingTable next)
    {
        NodeLimits limits = _programs.Maps.Limits;
        int changed = limits.Write(next.Nodes);
        limits.AreCounted = next.Nodes.Any(node => node.MaxConnections > 0);
        GaleConfigFlag wanted = GaleConfigFlag.None;
        if (limits.AreCounted)
            wanted = GaleConfigFlag.Limits;
        else if (next.Services.Any(row => ServicePolicies.FlagsOf(row) != GaleServiceFlag.None))
            wanted = Counting;
        bool isNew = next.Services.Any(row => !_image.Policies.GetValueOrDefault(row.Id).Flags.HasFlag(ServicePolicies.FlagsOf(row)));
        if (wanted != _counting)
            _programs.Maps.ChangeConfig(config => config with { Flags = (config.Flags & ~Counting) | wanted });
        if (isNew || (wanted != _counting && limits.AreCounted))
            _sweeper.Hurry();
        _counting = wanted;
        return changed;
    }

    /// <summary>
    /// Next hops of new nodes are written after the nodes and before the services, so that no service uses a node without one. An index
    /// whose former node still gets packets keeps its next hop until the services are written.
    /// </summary>
    private void Execute(ImmutableArray<MapOperation> plan, ForwardingTable next)
    {
        int switchAt = 0;
        while (switchAt < plan.Length && plan[switchAt] is not Planning.WriteService)
            switchAt++;
        _programs.Maps.Execute(plan[..switchAt], _image, NowMs());
        HashSet<NodeIndex> late = [.. plan[switchAt..].OfType<ClearNextHop>().Select(o => o.Index)];
        int localFamilies = _nextHops.LocalFamilies.Length;
        _nextHops.SetNodes(late.Count == 0 ? next.Nodes : [.. next.Nodes.Where(n => !late.Contains(n.Index))]);
        if (_nextHops.LocalFamilies.Length > localFamilies)
            PrepareMachine();
        _programs.Maps.Execute(plan[switchAt..], _image, NowMs());
        if (late.Count > 0)
            _nextHops.SetNodes(next.Nodes);
    }

    /// <summary>
    /// From now on, the programs look up packets without a service in the flow table, so that both ends of connections learn that their
    /// service was removed. A pass of the sweeper that already runs does not see all of these connections.
    /// </summary>
    private void LookForRemoved()
    {
        _removedUntilPass = _sweeper.Removed.Passes + 2;
        if (!_looksForRemoved)
            _programs.Maps.SetFlag(GaleConfigFlag.Removed, on: true);
        _looksForRemoved = true;
    }

    /// <summary>Ends that once a pass has found no such connection.</summary>
    private void ForgetRemoved()
    {
        lock (_gate)
        {
            if (!_looksForRemoved || _sweeper.Removed is not { Flows: 0 } last || last.Passes < _removedUntilPass)
                return;
            _programs.Maps.SetFlag(GaleConfigFlag.Removed, on: false);
            _looksForRemoved = false;
        }
    }

    /// <summary>Most tables change only rings, which have no effect on overlaps.</summary>
    private ImmutableArray<string> Overlaps(ForwardingTable next, LocalBinding bound)
    {
        ImmutableArray<ServiceRow> rows = [.. next.Services.Select(row => row with { Ring = null })];
        if (_overlaps is not { } known || known.Binding != bound || !known.Rows.SequenceEqual(rows))
            _overlaps = known = (rows, bound, Planner.Overlaps(next, bound));
        return known.Warnings;
    }

    /// <summary>Services that this replica cannot forward, though other replicas or an earlier private interface could.</summary>
    private IEnumerable<string> ServicesWithoutL2(ForwardingTable next) => L2Obstacle is { } obstacle
        ? next.Services.Where(s => s.Forwarding == ForwardingMode.L2)
            .Select(s => $"service {s.Name} receives no packets on this replica: {obstacle}")
        : [];

    private void WriteNextHops(ImmutableArray<(NodeIndex Node, GaleNextHop Value)> changed)
    {
        _programs.Maps.WriteNextHops(changed);
        if (_choice is { IsAutomatic: true, Mode: XdpMode.Native } && _redirectTargets.Refusal(changed) is { } refusal)
            _fatal.TrySetResult(refusal);
    }

    /// <summary>
    /// A plan clears the next hop of an index before another node gets it. So an existing entry belongs to the node in the map.
    /// </summary>
    private GaleNextHop InheritNextHop(NodeRow node)
    {
        GaleNode holder = _image.Nodes[node.Index.Value];
        return holder.Address == GaleAddress.From(node.Address) && holder.Generation == node.Generation.Value
            && _programs.Maps.NextHops.TryLookUp((uint)node.Index.Value, out GaleNextHop hop)
                ? hop
                : default;
    }

    /// <summary>
    /// Frees retired rings in the background: for each one, the kernel waits some milliseconds until no packet can use it.
    /// </summary>
    private void ReleaseRings()
    {
        RingSlot[] slots;
        lock (_gate)
        {
            long now = NowMs();
            slots = [.. _image.Retired.Where(r => now - r.Value >= (long)RingGrace.TotalMilliseconds).Select(r => r.Key)];
            foreach (RingSlot slot in slots)
                _image.Retired[slot] = MapImage.Releasing;
        }

        if (slots.Length == 0)
            return;
        try
        {
            _programs.Maps.ReleaseRings(slots);
        }
        catch (BpfException)
        {
            lock (_gate)
            {
                foreach (RingSlot slot in slots)
                    _image.Retired[slot] = NowMs();
            }

            throw;
        }

        lock (_gate)
        {
            foreach (RingSlot slot in slots)
                _image.Retired.Remove(slot);
        }
    }
}
