using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Net;
using System.Runtime.InteropServices;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Planning;
using GaleLb.DataPlane.Tracing;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Flows;

/// <summary>
/// Ends flows (bpf/flows/flow_end.h): on request, and on its own thread those that a new table does not let continue, and the
/// <see cref="SilentFlows"/>. Each needs a pass over the flow table, so tables that arrive during one share the next.
/// </summary>
internal sealed class FlowEnder : IDisposable
{
    public const int SlotsInSet = GaleLimit.FlowSlots + 2;

    private readonly BpfProgram _program;
    private readonly Func<FlowTable> _open;
    private readonly Func<ImmutableHashSet<GaleAddress>?> _heldSources;
    private readonly EndNotices? _notices;
    private readonly TimeProvider _time;
    private readonly SilentFlows _silent;
    private readonly ConcurrentQueue<(ForwardingTable Table, LocalBinding Binding, uint AppliedMs)> _tables = new();
    private readonly Lock _ending = new();
    private readonly AutoResetEvent _wake = new(false);
    private readonly Thread _thread;
    private volatile bool _stopped;
    private volatile string? _failure;

    private delegate bool Selector(in GaleFlowKey key, in GaleFlow flow, in GaleFlowSlot slot);

    /// <param name="program">gale_end.</param>
    /// <param name="heldSources">The source addresses whose copied flows this replica continues; null if it gets no copies.</param>
    /// <param name="notices">Null if the ends of connections are not to be told. This object disposes of it.</param>
    public FlowEnder(
        BpfProgram program, Func<FlowTable> open, Func<ImmutableHashSet<GaleAddress>?> heldSources, EndNotices? notices, TimeProvider time)
    {
        (_program, _open, _heldSources, _notices, _time) = (program, open, heldSources, notices, time);
        _silent = new SilentFlows(heldSources, time);
        _thread = new Thread(Run) { IsBackground = true, Name = "flow ender" };
    }

    /// <summary>Why flows are not ended, or their ends not told; null if all is well.</summary>
    public string? Failure => _failure ?? _notices?.Failure;

    /// <summary>
    /// The service addresses that this replica holds. It keeps its copies for them, to reset clients that answer another replica's notice.
    /// Without a flow, their segments would be dropped for some seconds after a failover.
    /// </summary>
    public required Func<IEnumerable<IPAddress>> HeldAddresses { get; init; }

    /// <summary>The source addresses of all replicas, whoever holds them.</summary>
    public required Func<ImmutableHashSet<GaleAddress>> AllSources { get; init; }

    public void Start() => _thread.Start();

    /// <summary>Takes note of the failed nodes of each table that is in the maps.</summary>
    public void FollowNodes(ForwardingTable table, LocalBinding binding)
    {
        _silent.Follow(table, binding);
        WakeIfDue();
    }

    /// <summary>Has the next pass for <see cref="SilentFlows"/> begin when it is due. Called about once a second.</summary>
    public void WakeIfDue()
    {
        if (_silent.IsDue())
            _wake.Set();
    }

    /// <summary>Has the flows ended that a table does not let continue. The table is in the maps.</summary>
    public void QueueTable(ForwardingTable table, LocalBinding binding)
    {
        _tables.Enqueue((table, binding, MonotonicClock.Milliseconds(_time)));
        _wake.Set();
    }

    /// <summary>Ends the matching flows, and with them their copies at other replicas. Returns how many were open.</summary>
    public long End(FlowFilter filter)
    {
        lock (_ending)
        {
            ObjectDisposedException.ThrowIf(_stopped, this);
            using FlowTable flows = _open();
            long ended = End(flows, Matches, heldSources: null);
            _wake.Set();
            return ended;
        }

        bool Matches(in GaleFlowKey key, in GaleFlow flow, in GaleFlowSlot slot) => filter.Matches(key, flow);
    }

    /// <summary>Ends one connection, and has both of its ends told. False if it is gone, or the request lets it continue.</summary>
    public bool TryEnd(in GaleEndRequest request)
    {
        lock (_ending)
        {
            ObjectDisposedException.ThrowIf(_stopped, this);
            if (RunProgram(request) != GaleEndResult.Closed)
                return false;
            _notices?.Add(request);
            _wake.Set();
            return true;
        }
    }

    public void Dispose()
    {
        lock (_ending)
            _stopped = true;
        _wake.Set();
        if (_thread.IsAlive)
            _thread.Join();
        _notices?.Dispose();
        _wake.Dispose();
    }

    private void Run()
    {
        FlowTable? flows = null;
        while (!_stopped)
        {
            TimeSpan? next = _notices?.Next;
            if (next is null)
            {
                // Mapped pages count as memory of this process.
                flows?.Dispose();
                flows = null;
            }

#pragma warning disable RS0030 // The pauses pace real packets. The given clock decides which of them are due.
            _wake.WaitOne(next ?? Timeout.InfiniteTimeSpan);
#pragma warning restore RS0030
            if (_stopped)
                break;
            try
            {
                flows ??= _open();
                EndUnserved(flows);
                EndSilent(flows);
                _notices?.Send(flows);
                _failure = null;
            }
            catch (BpfException e)
            {
                _failure = $"connections of failed nodes and blocked clients could not be ended: {e.Message}";
            }
        }

        flows?.Dispose();
    }

    /// <summary>Runs the pass for <see cref="SilentFlows"/>, if it is due.</summary>
    public void EndSilent(FlowTable flows)
    {
        if (_silent.BeginPass(AllSources) is not { } pass)
            return;
        lock (_ending)
            End(flows, pass.Selects, heldSources: null);
        _silent.EndPass(pass);
    }

    private void EndUnserved(FlowTable flows)
    {
        List<(UnservedFlows Flows, uint AppliedMs)> tables = [];
        for (int left = _tables.Count; left > 0 && _tables.TryDequeue(out var next); left--)
            tables.Add((new UnservedFlows(next.Table, next.Binding), next.AppliedMs));
        if (tables.Count == 0)
            return;
        lock (_ending)
            End(flows, IsUnserved, _heldSources());

        // A later table may have brought the node back, so each one applies only to the flows that had begun by then.
        bool IsUnserved(in GaleFlowKey key, in GaleFlow flow, in GaleFlowSlot slot)
        {
            foreach ((UnservedFlows unserved, uint appliedMs) in tables)
            {
                if (unserved.Contains(key, flow)
                    && flow.CreatedMs - appliedMs - 1 >= MonotonicClock.Milliseconds(_time) - appliedMs)
                {
                    return true;
                }
            }

            return false;
        }
    }

    /// <param name="heldSources">
    /// If given, copies with other source addresses are only deleted. Their replica decides by its own table, which may be a later one.
    /// </param>
    private long End(FlowTable flows, Selector selects, ImmutableHashSet<GaleAddress>? heldSources)
    {
        long ended = 0;
        HashSet<GaleAddress> held = [.. HeldAddresses().Select(GaleAddress.From)];
        for (int set = 0; set < flows.Sets; set++)
        {
            ref GaleFlowSet bucket = ref flows.At(set);
            for (int slot = 0; slot < GaleLimit.FlowSlots; slot++)
            {
                if (bucket.Tag[slot] == 0)
                    continue;
                // The version is read first, so that the program leaves a flow alone that has taken the slot since.
                uint version = Volatile.Read(ref bucket.Slot[slot].Version);
                if (!flows.TryCopy(set, slot, out GaleFlowKey key, out GaleFlow flow) || IsSettled(flow))
                    continue;
                if (!selects(key, flow, bucket.Slot[slot]))
                    continue;
                bool isForeign = heldSources is not null && bucket.Slot[slot].Copied != 0 && !heldSources.Contains(flow.Source);
                if (isForeign && key.Protocol == (byte)Protocol.Tcp && held.Contains(key.Destination))
                    continue;
                uint position = (uint)((set * SlotsInSet) + slot);
                GaleEndRequest request = new() { Slot = position, Version = version, Deletes = isForeign ? 1u : 0 };
                GaleEndResult result = RunProgram(request);
                if (result == GaleEndResult.Closed)
                    _notices?.Add(request);
                if (result != GaleEndResult.Gone && flow.State != GaleFlowState.Closed)
                    ended++;
            }
        }

        return ended;
    }

    /// <summary>Returns the result of gale_end for a flow.</summary>
    private GaleEndResult RunProgram(in GaleEndRequest request)
    {
        Span<byte> frame = stackalloc byte[64];
        MemoryMarshal.Write(frame[ProbeFrame.EthernetLength..], in request);
        while (true)
        {
            try
            {
                return (GaleEndResult)_program.TestRun(frame, frame).ReturnValue;
            }
            catch (BpfException e) when (e.Errno == Errno.EINTR)
            {
                // A signal for this thread. To end a flow twice does no harm.
            }
        }
    }

    /// <summary>Whether both ends know that a flow is over, or are being told. A reset of the client alone may be forged.</summary>
    private static bool IsSettled(in GaleFlow flow) => flow.State == GaleFlowState.TimeWait
        || (flow.NodeGeneration == GaleLimit.GenerationEnded
            ? ((GaleEndMark)flow.FinNode).HasFlag(GaleEndMark.Asked)
            : flow is { State: GaleFlowState.Closed, FinClient: not 0, FinNode: not 0 });
}
