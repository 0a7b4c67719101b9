using System.Net;
using GaleLb.DataPlane.Addresses;

namespace GaleLb.Node.Forwarding;

/// <summary>The host's network settings that direct server return (DSR) needs.</summary>
internal interface IHostNetwork
{
    /// <summary>
    /// Adds an address to a device, unless it is there, without a subnet, so that the kernel never chooses it as a source. It disappears by
    /// itself some time after the last call. Called every second.
    /// </summary>
    /// <exception cref="HostNetworkException">The kernel rejected the change.</exception>
    KeptAddress KeepAddress(IPAddress address, string device);

    /// <summary>Removes an address from a device. Returns false if there is none, or if it belongs to the host's configuration.</summary>
    /// <exception cref="HostNetworkException">The kernel rejected the change.</exception>
    bool RemoveAddress(IPAddress address, string device);

    /// <summary>Whether this host accepts packets for an address, because an interface has it or by a local route.</summary>
    /// <exception cref="HostNetworkException">The kernel cannot be asked.</exception>
    bool IsLocal(IPAddress address);

    /// <param name="path">Relative to /proc/sys.</param>
    /// <exception cref="HostNetworkException">The file cannot be read, or does not contain a number.</exception>
    int ReadSetting(string path);

    /// <param name="path">Relative to /proc/sys.</param>
    /// <exception cref="HostNetworkException">The file cannot be written.</exception>
    void WriteSetting(string path, int value);
}
