using System.Net.Sockets;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Tracing;

namespace GaleLb.DataPlane.Flows;

/// <summary>
/// Tells both ends of ended connections, also if they only wait. A reset needs the exact sequence number, which a replica does not know. So
/// each end gets a segment outside its window, which it must acknowledge (RFC 9293, 3.10.7.4), and the packet programs answer that with a
/// reset. Firewalls and NAT drop such a segment. An end that stays silent therefore gets a SYN next, which they let through, and which is
/// acknowledged too (RFC 5961, 4). Only <see cref="Add"/> is thread-safe.
/// </summary>
/// <param name="toClients">This object disposes of it.</param>
internal sealed class EndNotices(ClientSender toClients, TimeProvider time) : IDisposable
{
    /// <summary>Linux acknowledges one such segment of a connection in half a second.</summary>
    private static readonly TimeSpan Repeat = TimeSpan.FromMilliseconds(700);

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(2);
    private const int Tries = 3;
    private const int StepSize = 128;

    private readonly PriorityQueue<(GaleEndRequest Flow, int Tried), TimeSpan> _due = new();
    private readonly SegmentSender _toNodes = new(device: null);

    /// <summary>Why the last notices could not be sent; null if they could.</summary>
    public string? Failure { get; private set; }

    public void Add(GaleEndRequest flow) => Add(flow, tried: 0, TimeSpan.Zero);

    /// <summary>The time until <see cref="Send"/> is to be called, at least a short pause; null if no notice is left.</summary>
    public TimeSpan? Next
    {
        get
        {
            lock (_due)
                return _due.TryPeek(out _, out TimeSpan at) ? TimeSpan.FromTicks(Math.Max(Pause.Ticks, (at - Now).Ticks)) : null;
        }
    }

    /// <summary>Sends some of the notices that are due.</summary>
    public void Send(FlowTable table)
    {
        try
        {
            for (int n = 0; n < StepSize && Take() is var (flow, tried); n++)
            {
                if (Ask(table, flow, tried) && tried + 1 < Tries)
                    Add(flow, tried + 1, Repeat);
            }

            Failure = null;
        }
        catch (SocketException e)
        {
            Failure = $"clients that only wait are not told when their connection is ended: open a raw socket (CAP_NET_RAW): {e.Message}";
            lock (_due)
                _due.Clear();
        }
    }

    public void Dispose()
    {
        toClients.Dispose();
        _toNodes.Dispose();
    }

    private TimeSpan Now => time.GetElapsedTime(0);

    private void Add(GaleEndRequest flow, int tried, TimeSpan delay)
    {
        lock (_due)
            _due.Enqueue((flow, tried), Now + delay);
    }

    private (GaleEndRequest Flow, int Tried)? Take()
    {
        lock (_due)
            return _due.TryPeek(out _, out TimeSpan at) && at <= Now ? _due.Dequeue() : null;
    }

    /// <summary>Returns false if no end is left to be told.</summary>
    private bool Ask(FlowTable table, GaleEndRequest ended, int tried)
    {
        (int set, int slot) = Math.DivRem((int)ended.Slot, FlowEnder.SlotsInSet);
        if (!table.TryCopy(set, slot, out GaleFlowKey key, out GaleFlow flow) || table.At(set).Slot[slot].Version != ended.Version)
            return false;
        // A client that has opened another connection from the same port has none to be told of.
        bool asksClient = flow.Direction == GaleFlowDirection.Forward && !((GaleEndMark)flow.FinClient).HasFlag(GaleEndMark.Heard);
        bool asksNode = !((GaleEndMark)flow.FinNode).HasFlag(GaleEndMark.Heard);
        if (asksClient)
            toClients.Send(EmptySegment.ToClient(key, tried == 0 ? ProbeFrame.TcpAck : (byte)(ProbeFrame.TcpSyn | ProbeFrame.TcpAck)));
        if (asksNode)
            _toNodes.Send(EmptySegment.ToNode(flow, tried == 0 ? ProbeFrame.TcpAck : ProbeFrame.TcpSyn));
        return asksClient || asksNode;
    }
}
