using System.Net;
using GaleLb.Rpc.V1;

namespace GaleLb.LoadBalancer.Cluster;

/// <summary>The machine of a member that is not known to be a witness.</summary>
/// <param name="Address">The member's address in the quorum.</param>
/// <param name="Others">The addresses on the machine's interfaces, as far as they are known.</param>
/// <param name="IsKnown">Whether the member has said that it is a balancer. Until then it may be a witness.</param>
/// <param name="IsShared">Whether the member uses shared machines.</param>
internal sealed record BalancerMachine(IPAddress Address, IEnumerable<IPAddress> Others, bool IsKnown, bool IsShared)
{
    public IEnumerable<IPAddress> Addresses => Others.Prepend(Address).Distinct();

    /// <summary>Whether the member has no log yet, and so knows no nodes.</summary>
    public bool IsEmpty { get; private init; }

    /// <summary>Returns null for a witness.</summary>
    public static BalancerMachine? Of(string member, Introduction? theirs)
    {
        if (theirs is { Witness: true } || !IPEndPoint.TryParse(member, out IPEndPoint? at))
            return null;
        IEnumerable<IPAddress> others = (theirs?.OwnAddresses.Concat(theirs.FurtherAddresses) ?? [])
            .Where(bytes => bytes.Length is 4 or 16).Select(bytes => new IPAddress(bytes.Span));
        return new BalancerMachine(at.Address, others, theirs is not null, theirs is { SharedMachines: true })
        {
            IsEmpty = theirs is { Empty: true },
        };
    }
}
