using System.Collections.Immutable;
using System.Runtime.InteropServices;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Flows;

/// <summary>
/// The limits of nodes and their open connections, in the map node_limits. Programs count each change of a flow. Each pass of gale_sweep
/// counts all flows, and so corrects what is wrong, for instance after a node gets its first limit.
/// </summary>
/// <param name="givenUp">The map node_given_up.</param>
internal sealed class NodeLimits(BpfMappedArray memory, BpfMappedArray givenUp) : IDisposable
{
    private bool _isWholePass;

    /// <summary>At first, an earlier process may have written entries for second addresses.</summary>
    private bool _hasSeconds = true;

    /// <summary>Whether the programs count connections.</summary>
    public bool AreCounted { get; set; }

    /// <summary>Writes the limits of a table. Returns how many have changed.</summary>
    public int Write(ImmutableArray<NodeRow> nodes)
    {
        bool isEmpty = !AreCounted && !_hasSeconds;
        _hasSeconds = nodes.Any(node => node.SecondOf is not null);
        if (isEmpty && !_hasSeconds && !nodes.Any(node => node.MaxConnections > 0))
            return 0;
        uint[] wanted = new uint[memory.Count];
        foreach (NodeRow node in nodes)
            wanted[node.Index.Value] = node.SecondOf is { } first ? (uint)(GaleLimit.SecondOf + first.Value) : node.MaxConnections;
        Span<GaleNodeLimit> present = All;
        int changed = 0;
        for (int i = 0; i < wanted.Length; i++)
        {
            if (present[i].Limit == wanted[i])
                continue;
            present[i].Limit = wanted[i];
            changed++;
        }

        return changed;
    }

    /// <summary>
    /// Notes the nodes that a table gives up, once their packets are refused. If such a node returns, its former flows do not count.
    /// </summary>
    public void NoteGivenUp(ImmutableArray<NodeRow> nodes, uint nowMs)
    {
        foreach (NodeRow node in nodes.Where(node => node.Flows == NodeFlows.Refuse))
            MemoryMarshal.Write(givenUp.Element(node.Index.Value), nowMs | 1);
    }

    /// <summary>The confirmed connections of a node.</summary>
    public long ReadOpen(NodeIndex node)
    {
        using IDisposable held = memory.Hold();
        long connections = (long)MemoryMarshal.Read<GaleNodeLimit>(memory.Element(node.Value)).Connections;
        return Math.Max(0, (connections - (int)connections) >> 32);
    }

    /// <summary>Called before a pass of gale_sweep.</summary>
    public void BeginPass()
    {
        _isWholePass = AreCounted;
        if (!_isWholePass)
            return;
        foreach (ref GaleNodeLimit node in All)
            node.Swept = 0;
    }

    /// <summary>Called after a pass, before gale_sweep is set back. Until then, programs add each change to both counts.</summary>
    public void EndPass()
    {
        if (!_isWholePass)
            return;
        foreach (ref GaleNodeLimit node in All)
        {
            ulong difference = unchecked(Volatile.Read(ref node.Swept) - Volatile.Read(ref node.Connections));
            if (difference != 0)
                Interlocked.Add(ref node.Connections, difference);
        }
    }

    public void Dispose()
    {
        memory.Dispose();
        givenUp.Dispose();
    }

    private Span<GaleNodeLimit> All => MemoryMarshal.Cast<byte, GaleNodeLimit>(memory.Bytes);
}
