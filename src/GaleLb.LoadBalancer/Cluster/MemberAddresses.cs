using System.Net;
using GaleLb.Consensus;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Cluster;

/// <summary>The members' IP addresses. Each heartbeat asks for them, so they are parsed once per membership. Thread-safe.</summary>
internal sealed class MemberAddresses(IReplica replica)
{
    private volatile Parsed _last = new(Membership.Empty, []);

    private sealed record Parsed(Membership Membership, HashSet<IPAddress> Addresses);

    public bool Contains(IPAddress address)
    {
        (Parsed last, Membership current) = (_last, replica.Membership);
        if (!ReferenceEquals(last.Membership, current))
            _last = last = new Parsed(current, [.. current.Members.Select(AddressOf).OfType<IPAddress>()]);
        return last.Addresses.Contains(address);
    }

    private static IPAddress? AddressOf(Member member) => IPEndPoint.TryParse(member.Address, out IPEndPoint? at) ? at.Address : null;
}
