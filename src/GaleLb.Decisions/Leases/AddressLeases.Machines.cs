using System.Collections.Immutable;
using GaleLb.State;
using GaleLb.State.Addresses;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Nodes;

namespace GaleLb.Decisions.Leases;

/// <content>
/// Two machines with one member id. Another machine than the holder's gets an address as another replica would: by a new assignment, when
/// no lease can run any more.
/// </content>
public sealed partial class AddressLeases
{
    /// <summary>The machine of each replica's last request.</summary>
    private readonly Dictionary<MemberId, ulong> _machines = [];

    private static bool Differ(ulong machine, ulong other) => machine != other && machine != 0 && other != 0;

    /// <summary>A copy does not know when the original last confirmed a leader.</summary>
    private static bool MayBeCopy(ClusterState state, LeaseRequest request) =>
        state.Addresses.Values.Any(assigned => assigned.Holder == request.From && Differ(assigned.Machine, request.Machine));

    private bool IsOfAnotherMachine(IpKey key, AddressAssignment assigned, LeaseRequest request, TimeSpan now)
    {
        // While an assignment names no machine, this leader still knows its own grants.
        Grant last = _granted.GetValueOrDefault(key);
        bool isGranted = last.To == request.From && Differ(last.Machine, request.Machine) && !IsFree(key, now);
        return isGranted || Differ(assigned.Machine, request.Machine);
    }

    /// <summary>Whether the holder is ready on another machine. It keeps its addresses then, as after a restart.</summary>
    private bool HasBooted(AddressAssignment present, TimeSpan now) =>
        Differ(present.Machine, _machines.GetValueOrDefault(present.Holder))
        && CanTake(present.Holder, present.IsSource, now, present.Address);

    /// <summary>Completes the assignments from before an upgrade with the machines that have their leases.</summary>
    private ImmutableArray<AssignAddress> NameMachines(ClusterState state, Term term)
    {
        ImmutableArray<AssignAddress> named = [];
        foreach ((IpKey key, AddressAssignment assigned) in state.Addresses)
        {
            if (assigned.Machine == 0 && _granted.GetValueOrDefault(key) is { Machine: > 0 } last && last.To == assigned.Holder)
                named = named.Add(new(assigned.Address, assigned.Epoch, assigned.Holder, AssignmentReason.First, term, last.Machine));
        }

        return named;
    }
}
