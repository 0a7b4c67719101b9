using GaleLb.DataPlane.Machine;
using GaleLb.DataPlane.Netlink;

namespace GaleLb.DataPlane.Kernel;

/// <summary>Notices clients of routed addresses that arrive where no packet program is. The caller holds the main lock.</summary>
internal sealed class StrayClientMonitor(
    KernelSetup setup, DataPlaneState state, LinkWriter linkWriter, LeasedAddresses leased, MachineAttachments machine) : IDisposable
{
    private static readonly TimeSpan StrayShown = TimeSpan.FromMinutes(5);

    private readonly StrayClients _strayClients = new();
    private (string Interface, TimeSpan At)? _stray;

    /// <summary>Returns a warning if routers send clients to an interface that is not listed.</summary>
    public string? Check(TimeSpan now)
    {
        if (leased.Routed is not { } routed || state.Table is not { } table)
            return null;
        string? failure = KernelStep.Attempt("clients on other interfaces are not noticed", () =>
        {
            // A node on this machine may get packets for service addresses.
            foreach (int ifindex in _strayClients.Take(machine.IsShared ? [] : routed.InUse, table.Services))
            {
                bool isListed = ifindex == Link.LoopbackIfindex || setup.Links.Public.Any(link => link.Ifindex == ifindex);
                if (!isListed && linkWriter.Network.Find(ifindex) is { } other)
                    _stray = (other.Name, now);
            }
        });
        return _stray is { } last && now - last.At < StrayShown
            ? $"clients of a service arrive on {last.Interface} and are not balanced; add it to the list in net_interface_public, or "
            + "announce the service addresses only on the listed interfaces"
            : failure;
    }

    public void Dispose() => _strayClients.Dispose();
}
