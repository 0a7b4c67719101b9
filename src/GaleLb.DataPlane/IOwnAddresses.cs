using System.Collections.Immutable;
using System.Net;

namespace GaleLb.DataPlane;

/// <summary>Reports this machine's own addresses. Thread-safe.</summary>
public interface IOwnAddresses
{
    /// <summary>The current addresses that <em>self</em> stands for in a service.</summary>
    ImmutableArray<IPAddress> SelfAddresses { get; }

    /// <summary>Whether an address is this machine's own, so that no service gets its control ports and protected ports.</summary>
    bool IsOwnAddress(IPAddress address);

    /// <summary>Has an action called when an address or interface of this machine may have changed.</summary>
    void WhenNetworkChanged(Action changed);
}
