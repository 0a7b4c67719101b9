using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Layout;
using static GaleLb.Bpf.Tests.Fuzz.InvariantException;

namespace GaleLb.Bpf.Tests.Fuzz;

/// <content>Checks client_limits. Damaged packets may open and end connections, so only bounds of their number are known.</content>
internal sealed partial class PacketChecker
{
    /// <summary>The connections to services with limits that clients have tried to open.</summary>
    private readonly HashSet<FiveTuple> _tried = [];

    /// <summary>Whether the client of the present packet may have all the connections that it is allowed.</summary>
    private bool _mayBeAtLimit;

    /// <summary>Whether the last packet was reset, and client_limits may be the reason.</summary>
    public bool WasOverLimit { get; private set; }

    private static UInt128 ClientOf(in FiveTuple tuple) => FiveTuple.IsIpv4(tuple.Source) ? tuple.Source : tuple.Source >> 64 << 64;

    /// <param name="arrives">The packet has reached a node.</param>
    private void CheckClientLimit(in FrameView view, FuzzService service, bool arrives)
    {
        if (!service.Policy.HasFlag(GaleServiceFlag.ClientLimits) || view.Protocol != PacketBuilder.Tcp)
            return;
        bool isNew = _tried.Add(view.Tuple);
        UInt128 client = ClientOf(view.Tuple);
        FiveTuple[] own = [.. _tried.Where(tuple => ClientOf(tuple) == client)];
        _mayBeAtLimit = own.Length > FuzzWorld.ClientConnections && !_established.Contains(view.Tuple);
        int open = own.Count(
            tuple => _established.Contains(tuple) && Find(tuple) is { } known && !world.IsGivenUp(world.NodeOf(known.Node)));
        Check(!isNew || !arrives || open < FuzzWorld.ClientConnections, "a client keeps to its limit", $"it has {open} connections");
    }
}
