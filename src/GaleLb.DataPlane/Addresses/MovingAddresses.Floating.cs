using System.Net;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.State.Addresses;

namespace GaleLb.DataPlane.Addresses;

/// <content>What differs for floating addresses.</content>
internal sealed partial class MovingAddresses
{
    /// <summary>Until leases are applied, those of an earlier process count.</summary>
    public bool HasFloating
    {
        get
        {
            lock (_gate)
                return _written.Values.Any(lease => lease.Flags.HasFlag(GaleLeaseFlag.Floating));
        }
    }

    private bool Floats(IPAddress address) => _written[GaleAddress.From(address)].Flags.HasFlag(GaleLeaseFlag.Floating);

    /// <summary>
    /// Removes an address without a lease, also one of an earlier process. Routes and listeners may go with it, so it stays behind the
    /// fence while a new leader may still renew the lease.
    /// </summary>
    private string? ReleaseFloating(GaleAddress address, ServiceAddressLease lease, Segment segment, TimeSpan now)
    {
        if (_held.Remove(address, out Held? mine))
            mine.Segment.Watch?.History.Release(lease.Address);
        return now <= lease.Until + FloatingDefinition.Grace ? null : Remove(mine?.Segment ?? segment, lease.Address);
    }

    /// <summary>Returns what went wrong, or null.</summary>
    private string? Remove(Segment segment, IPAddress address)
    {
        try
        {
            _addresses.Remove(segment.Ifindex, address);
            return null;
        }
        catch (BpfException e)
        {
            return e.Message;
        }
    }
}
