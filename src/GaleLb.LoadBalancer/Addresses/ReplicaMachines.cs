using System.Net;
using GaleLb.DataPlane.NextHops;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Peers;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Addresses;

/// <summary>Tells the data plane the addresses of the other members that forward packets.</summary>
internal static class ReplicaMachines
{
    public static OtherReplicas Of(Membership membership, MemberId self, PeerDirectory peers, MachineView local)
    {
        List<PeerAddress> addresses = [];
        foreach (string member in membership.Members.Where(m => m.Id != self).Select(m => m.Address))
        {
            Introduction? theirs = peers.Find(member)?.Introduction;
            if (theirs is { Witness: true })
                continue;
            IEnumerable<IPAddress> reported =
                (theirs?.OwnAddresses ?? []).Where(b => b.Length is 4 or 16).Select(b => new IPAddress(b.Span));
            IPAddress[] configured = IPEndPoint.TryParse(member, out IPEndPoint? at) ? [at.Address] : [];
            addresses.AddRange(configured.Union(reported).Select(address => new PeerAddress(member, address, theirs is not null)));
        }

        return new OtherReplicas([.. addresses], local.Gateways);
    }
}
