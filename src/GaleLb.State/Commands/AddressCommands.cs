using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Addresses;
using GaleLb.State.Log;

namespace GaleLb.State.Commands;

/// <summary>
/// Assigns a service address to a replica. The leader proposes it when no other replica can have a lease for the address. From state
/// version <see cref="StateVersions.AddressFailover"/> on.
/// </summary>
/// <param name="Epoch">The assignment that this one replaces; zero: the address has none. The command has no effect on any other.</param>
/// <param name="To">None if no replica may have a floating address.</param>
/// <param name="Term">
/// The term in which the leader decided this. An entry of another term has no effect, since what the leader knew of leases may be out of
/// date.
/// </param>
/// <param name="Machine">
/// See <see cref="AddressAssignment.Machine"/>. With the present holder and <see cref="AssignmentReason.First"/>, the command only gives a
/// machine to an assignment that has none. From state version <see cref="StateVersions.HolderMachines"/> on.
/// </param>
public sealed record AssignAddress(IPAddress Address, LogIndex Epoch, MemberId To, AssignmentReason Reason, Term Term, ulong Machine = 0)
    : Command(CommandKind.AssignAddress);

/// <summary>
/// Asks the holder of a service address to hand it over to another replica. From state version
/// <see cref="StateVersions.AddressFailover"/> on.
/// </summary>
public sealed record MoveAddress(IPAddress Address, MemberId To) : Command(CommandKind.MoveAddress);

/// <summary>
/// Gives the NAT source address of a removed replica to another one. Its holder continues the connections until that replica is ready.
/// From state version <see cref="StateVersions.InheritedSources"/> on.
/// </summary>
public sealed record InheritSourceAddress(IPAddress Address, MemberId From, MemberId To) : Command(CommandKind.InheritSourceAddress);

/// <summary>
/// Names the NAT source addresses of a replica, instead of those that it had. They move like service addresses, so that others can continue
/// its connections. From state version <see cref="StateVersions.AddressFailover"/> on.
/// </summary>
/// <param name="Home">The replica.</param>
public sealed record SetSourceAddresses(MemberId Home, ImmutableArray<IPAddress> Addresses) : Command(CommandKind.SetSourceAddresses)
{
    /// <summary>As many as a replica can use, of both IP versions.</summary>
    public const int AddressesMax = 16;

    public bool Equals(SetSourceAddresses? other) => other is not null && Home == other.Home && Addresses.SequenceEqual(other.Addresses);

    public override int GetHashCode() => HashCode.Combine(Home, Addresses.Length);
}
