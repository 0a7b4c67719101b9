using System.Collections.Immutable;
using System.Net;

namespace GaleLb.DataPlane.Kernel;

/// <summary>
/// Tracks the addresses of the public interface, which a service address of <em>self</em> stands for. Pure. Not thread-safe.
/// </summary>
/// <remarks>
/// An address that disappeared is kept for a while. When a network is reconfigured, addresses are missing for a moment, and the kernel
/// would reset connections whose next packet finds no service. Keeping an address that is gone for good does no harm, because its packets
/// no longer arrive here.
/// </remarks>
internal sealed class OwnAddresses
{
    public const long HoldMs = 60_000;

    private readonly Dictionary<IPAddress, long> _seenMs = [];

    /// <param name="present">The current addresses of the interface.</param>
    public ImmutableArray<IPAddress> Update(IEnumerable<IPAddress> present, long nowMs)
    {
        foreach (IPAddress address in present)
            _seenMs[address] = nowMs;
        foreach (IPAddress gone in _seenMs.Where(s => nowMs - s.Value >= HoldMs).Select(s => s.Key).ToArray())
            _seenMs.Remove(gone);
        return [.. _seenMs.Keys];
    }
}
