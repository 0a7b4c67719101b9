using System.Collections.Immutable;
using System.Runtime.InteropServices;
using GaleLb.DataPlane.Copies;
using GaleLb.DataPlane.Layout;

namespace GaleLb.Bpf.Tests.Conversations;

/// <summary>
/// Carries the flows of one replica to the other in their wire format, at the times of docs/internals/flow-copies.md. It stands in for
/// FlowSender, FlowStream and FlowReceiver, which need a cluster.
/// </summary>
internal sealed class CopyStream(Replica from, Replica to, Timeline time, int delayMs)
{
    public const int PassMs = 30_000;
    private const int RoundMs = 50, HurryMs = 1_000;

    private readonly FlowEncoder _encoder = new();
    private readonly FlowDecoder _decoder = new();
    private readonly Queue<Action> _underWay = [];
    private ushort _number = to.Copier.NextNumber();
    private long _hurriesUntilMs = -1;
    private bool _isRoundDue;

    /// <summary>Raised after each message, which may give its receiver something to report.</summary>
    public event Action? Delivered;

    /// <summary>Has the changes reported in the next rounds.</summary>
    public void Wake()
    {
        if (_isRoundDue || !from.HasChanges)
            return;
        _isRoundDue = true;
        time.After(RoundMs - (time.NowMs % RoundMs), () =>
        {
            _isRoundDue = false;
            SendChanges();
            Wake();
        });
    }

    /// <summary>Delivers all changes now, as before a move.</summary>
    public void Flush()
    {
        _hurriesUntilMs = time.NowMs + HurryMs;
        SendChanges();
        while (_underWay.TryDequeue(out Action? deliver))
            deliver();
    }

    /// <param name="deletes">Whether the receiver then deletes the copies that the pass has not reported.</param>
    public void SendPass(bool deletes)
    {
        List<FlowRecord> flows = [];
        ImmutableHashSet<GaleAddress> sources = from.Copier.Sources;
        from.At(time.NowMs).Copier.ReadSets(0, from.Copier.Sets, sources, flows);
        Action insert = Encode(flows);
        Send(() =>
        {
            _number = to.Copier.NextNumber();
            insert();
            if (deletes)
                to.Copier.Forget(sources, _number, to.Copier.NowMs - (uint)delayMs, to.Copier.Sources.Contains);
        });
    }

    private void SendChanges()
    {
        List<FlowRecord> flows = [];
        from.At(time.NowMs).Copier.ReadChanged(flows, time.NowMs < _hurriesUntilMs ? 0 : RoundMs);
        if (flows.Count > 0)
            Send(Encode(flows));
    }

    /// <summary>Returns what the receiver does with the message.</summary>
    private Action Encode(List<FlowRecord> flows)
    {
        ImmutableHashSet<GaleAddress> named = from.Copier.Sources;
        (ReadOnlyMemory<byte> newRoutes, ReadOnlyMemory<byte> encoded) =
            _encoder.Encode(CollectionsMarshal.AsSpan(flows), from.Copier.NowMs);
        (byte[] routes, byte[] bytes) = (newRoutes.ToArray(), encoded.ToArray());
        return () =>
        {
            List<FlowRecord> decoded = _decoder.Decode(routes, bytes, to.At(time.NowMs).Copier.NowMs);
            foreach ((GaleFlowKey key, GaleFlow flow, _, _) in decoded)
                time.Note(key.Source.ToIPAddress(), $"{to.Name} gets a report: {flow.State}, source port {flow.SourcePort.Host}");
            to.Copier.Insert([.. decoded.Where(f => named.Contains(f.Flow.Source))], _number).Should().Be(0);
            to.Copier.Insert([.. decoded.Where(f => !named.Contains(f.Flow.Source))], 0).Should().Be(0);
            Delivered?.Invoke();
        };
    }

    private void Send(Action deliver)
    {
        _underWay.Enqueue(deliver);
        time.After(delayMs, () =>
        {
            if (_underWay.TryDequeue(out Action? next))
                next();
        });
    }
}
