using GaleLb.Configuration.Options;
using GaleLb.State.Forwarding;

namespace GaleLb.Configuration.Schema;

/// <summary>Value types that only lb.toml uses.</summary>
internal static class LoadBalancerKinds
{
    /// <summary>−1, or a count from 1. With 0, a node would be blacklisted before its first failure.</summary>
    public static readonly ValueKind<int> BlackListFails =
        ValueKinds.WholeNumber<int>("an integer from 1 to 1000000, or -1 for never", new(-1, -1), new(1, 1_000_000));

    public static readonly ValueKind<Protocol> Protocol =
        ValueKinds.Choice(("tcp", State.Forwarding.Protocol.Tcp), ("udp", State.Forwarding.Protocol.Udp));

    public static readonly ValueKind<ForwardingMode> Forwarding =
        ValueKinds.Choice(("l4", ForwardingMode.L4), ("l3", ForwardingMode.L3), ("l2", ForwardingMode.L2));

    public static readonly ValueKind<AddressFailover> Failover =
        ValueKinds.Choice(("none", AddressFailover.None), ("arp", AddressFailover.Arp), ("bgp", AddressFailover.Bgp));

    public static readonly ValueKind<bool> IsWitness = ValueKinds.Choice(("balancer", false), ("witness", true));

    public static readonly ValueKind<QuorumLoss> WithoutQuorum =
        ValueKinds.Choice(("stop", QuorumLoss.Stop), ("keep", QuorumLoss.Keep));
}
