using System.Collections.Immutable;
using System.Net;

namespace GaleLb.DataPlane.NextHops;

/// <summary>An address of another replica's machine.</summary>
/// <param name="Replica">The name of the replica in messages.</param>
/// <param name="IsIntroduced">The replica has said that it forwards packets. Until then it may be a witness, which can be a node.</param>
public sealed record PeerAddress(string Replica, IPAddress Address, bool IsIntroduced);

/// <summary>The machines that would balance an L2 frame again. Equal if the lists are.</summary>
/// <param name="Gateways">Those of this machine. Their frames are clients', even if they answer ARP requests for a replica.</param>
public sealed record OtherReplicas(ImmutableArray<PeerAddress> Addresses, ImmutableArray<IPAddress> Gateways)
{
    public static OtherReplicas None { get; } = new([], []);

    public bool Equals(OtherReplicas? other) =>
        other is not null && Addresses.SequenceEqual(other.Addresses) && Gateways.SequenceEqual(other.Gateways);

    public override int GetHashCode() => HashCode.Combine(Addresses.Length, Gateways.Length);
}
