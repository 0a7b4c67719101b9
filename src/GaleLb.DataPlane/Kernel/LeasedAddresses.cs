using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane.Addresses;
using GaleLb.DataPlane.Copies;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Netlink;
using GaleLb.DataPlane.Pins;

namespace GaleLb.DataPlane.Kernel;

/// <summary>Owns the addresses that this replica uses only while it has a lease, whether ARP or a routing daemon announces them.</summary>
internal sealed class LeasedAddresses : IDisposable
{
    private readonly KernelSetup _setup;

    public LeasedAddresses(KernelSetup setup, NetworkSnapshot network, Rollback rollback)
    {
        _setup = setup;
        Resets = new ResetPause(setup.Maps);
        DataPlaneOptions options = setup.Options;
        TimeSpan extension = options.FailoverTime.Extension;
        if (options.MovesAddresses)
        {
            GaleLeaseFlag flags = GaleLeaseFlag.None;
            if (options.KeepsAddresses)
                flags |= GaleLeaseFlag.Keep;
            if (options.RoutesAddresses)
                flags |= GaleLeaseFlag.Routed;
            Moving = new MovingAddresses(
                setup.Maps, network, setup.Links.Public, setup.Links.Private, flags, options.CopyFlows, Resets, extension);
            rollback.OnFailure(Moving.Dispose);
        }

        if (options.RoutesAddresses)
        {
            Routed = new RoutedAddresses(options.CopyFlows ? RoutedAddresses.LifetimeWithSources + extension : options.DeadMan);
            rollback.OnFailure(Routed.Dispose);
            if (options is { CopyFlows: true, AnnounceSourceAddresses: true })
            {
                Sources = new RoutedSources(options.SourceAddresses, setup.Links.Private, network, extension);
                rollback.OnFailure(Sources.Dispose);
            }
        }
    }

    public ResetPause Resets { get; }

    /// <summary>The addresses that move between replicas; null if none do.</summary>
    public MovingAddresses? Moving { get; }

    /// <summary>The service addresses that a routing daemon announces; null without one.</summary>
    public RoutedAddresses? Routed { get; }

    /// <summary>The NAT source addresses that a routing daemon announces; null if it announces none.</summary>
    public RoutedSources? Sources { get; }

    /// <summary>The addresses of either kind that this replica uses now.</summary>
    public ImmutableArray<IPAddress> Held => [.. Moving?.InUse ?? [], .. Routed?.InUse ?? []];

    public bool CanHoldAddresses => Moving?.HasCarrier ?? Routed is not null;

    /// <summary>Applies the leases of moving addresses, and tells the copier which NAT source addresses this replica has.</summary>
    public ImmutableArray<IPAddress> HoldAddresses(IReadOnlyList<ServiceAddressLease> leases, FlowCopier? copier)
    {
        if (Moving is null)
            return [];
        ImmutableArray<IPAddress> addedAgain = Moving.Apply(leases);
        // If leases are not applied for so long, as after a pause of this process, another replica may have the NAT source addresses.
        copier?.Hold(Moving.Sources, BootClock.Now + _setup.Options.FailoverTime.ShortLease);
        Sources?.Apply(leases, Moving.InUse);
        return addedAgain;
    }

    public void RouteAddresses(IReadOnlyCollection<ServiceAddressLease> leases)
    {
        Routed?.Apply(leases);
        Resets.EndIfDue(BootClock.Now);
    }

    /// <summary>
    /// Deletes all leases from the map. An earlier process may have moved addresses. From now on they may be this machine's own.
    /// </summary>
    public void ForgetLeases()
    {
        BpfMap leases = _setup.Maps.AddressLeases;
        foreach (GaleAddress address in leases.Keys<GaleAddress>())
            leases.Delete(address);
    }

    public void Dispose()
    {
        Moving?.Dispose();
        Routed?.Dispose();
        Sources?.Dispose();
    }
}
