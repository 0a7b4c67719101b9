using System.Net;
using GaleLb.State.Formats;
using GaleLb.State.Log;

namespace GaleLb.State.Addresses;

/// <summary>Why a replica got a service address. The values are part of the log and snapshot formats.</summary>
public enum AssignmentReason : byte
{
    /// <summary>Nobody had it before.</summary>
    First = 0,

    /// <summary>The former holder did not renew its lease.</summary>
    HolderLost = 1,

    /// <summary>The former holder gave it up, as it does before it stops.</summary>
    HandedOver = 2,

    /// <summary>An operator moved it.</summary>
    Moved = 3,
}

/// <summary>
/// The replica that may hold a service address. It also needs a lease (<c>AddressLeases</c>), which is not replicated.
/// </summary>
/// <param name="Epoch">The entry that assigned it. A later assignment has a higher one, also if the address was not in use between.</param>
/// <param name="Next">The replica to which an operator moves it; none if it is to stay.</param>
/// <param name="LastChange">The last entry that changed this record: its ETag.</param>
/// <param name="Home">
/// Of a NAT source address: the replica that opens connections from it. Others only continue them. None: a service address.
/// </param>
public sealed record AddressAssignment(
    IPAddress Address, LogIndex Epoch, MemberId Holder, MemberId Next, AssignmentReason Reason, LogIndex LastChange,
    MemberId Home = default)
{
    public bool IsSource => !Home.IsNone;

    /// <summary>The only <c>LeaseRequest.Machine</c> that gets leases in this epoch; zero for any.</summary>
    public ulong Machine { get; init; }

    /// <summary>A flag says whether the field is present, so it is never zero.</summary>
    internal static ulong MachineField(scoped ref FieldCodec codec, ulong? value) =>
        codec.U64(value) is > 0 and var machine ? machine : throw codec.Bad("the token of a machine must not be zero");
}
