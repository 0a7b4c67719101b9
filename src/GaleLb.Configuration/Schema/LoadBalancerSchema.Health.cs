using GaleLb.State.Settings;

namespace GaleLb.Configuration.Schema;

internal static partial class LoadBalancerSchema
{
    public static class NodeHealth
    {
        public static readonly ConfigurationSection<NodeHealthSettings> Section = new("node_health",
            "Health checks of nodes. The first start of a cluster copies these values into its log. After that, `galectl apply` "
            + "or a reload changes them.")
        { Change = KeyChange.Api, InDigest = true };

        public static readonly ConfigurationKey<int> ChecksBeforeRouting = Section.Key("checks_before_routing", ValueKinds.Integer(1, 1000),
            "3", (o, v) => o with { ChecksBeforeRouting = v }, "Number of successful checks in a row before a node gets traffic.");

        public static readonly ConfigurationKey<TimeSpan> ChecksTimeout = Section.Key("checks_timeout", ValueKinds.Duration("100ms", "1h"),
            "\"5s\"", (o, v) => o with { ChecksTimeoutMs = Ms(v) },
            "Time without a heartbeat after which a node gets no more traffic. This counts as a failure. Nodes send a heartbeat "
            + "every fifth of this time.");

        public static readonly ConfigurationKey<int> BlackListAfterFails = Section.Key("black_list_after_fails",
            LoadBalancerKinds.BlackListFails, "5", (o, v) => o with { BlackListAfterFails = v },
            "Number of failures after which a node is blacklisted. The last node of a service is never blacklisted. -1: no node is.");

        public static readonly ConfigurationKey<TimeSpan> BlackListExpiry = Section.Key("black_list_expiry",
            ValueKinds.Duration("1s", "365d"), "\"5m\"", (o, v) => o with { BlackListExpiryMs = Ms(v) },
            "Time for which a node stays blacklisted. A node that was routable for this time starts again with no failures.");

        public static readonly ConfigurationKey<int> MinRoutable = Section.Key("min_routable", ValueKinds.Integer(0, 16_384), "0",
            (o, v) => o with { MinRoutable = v },
            "Minimum number of routable nodes. At this number, nodes without heartbeats stay in the ring. Requests that would "
            + "remove a node need force.");

        public static readonly ConfigurationKey<int> MaxEjectShare = Section.Key("max_eject_share", ValueKinds.SharePermille, "0.5",
            (o, v) => o with { MaxEjectSharePermille = v },
            "Largest part of the routable nodes that can be removed at once. If more nodes become silent together, they all stay in "
            + "the ring and are marked as suspect. 1.0: no limit.");

        public static readonly ConfigurationKey<TimeSpan> FlowGrace = Section.Key("flow_grace", ValueKinds.Duration("0s", "24h"), "\"30s\"",
            (o, v) => o with { FlowGraceMs = Ms(v) },
            "Time for which connections wait for the return of a failed node. After that, on_node_failure applies to them.");

        public static readonly ConfigurationKey<TimeSpan> ForgetAfter = Section.Key("forget_after", ValueKinds.Duration("1s", "365d"),
            "\"24h\"", (o, v) => o with { ForgetAfterMs = Ms(v) }, "Time without a heartbeat after which the cluster forgets a node.");
    }
}
