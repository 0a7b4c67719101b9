using GaleLb.State.Services;

namespace GaleLb.Configuration.Schema;

internal static partial class LoadBalancerSchema
{
    public static class Check
    {
        public static readonly ConfigurationSection<ServiceCheck> Section = new("services.check",
            "Health check of the service before it, usually written as `check = { type = \"http\", path = \"/health\" }`. The replicas "
            + "check "
            + "the nodes in [[nodes]] this way. gale-node does so too, with its own interval, timeout and fall, unless its file has a "
            + "check.")
        { Change = KeyChange.Api, InDigest = true };

        public static readonly ConfigurationKey<CheckType> Type = Section.Key("type",
            ValueKinds.Choice(("tcp", CheckType.Tcp), ("http", CheckType.Http), ("https", CheckType.Https)), "\"tcp\"",
            (o, v) => o with { Type = v },
            "Kind of check. \"tcp\": a connection succeeds. \"http\" and \"https\": a GET request is answered with the expected status.");

        public static readonly ConfigurationKey<ushort> Port = Section.Key("port", ValueKinds.Port, "the service's port on the node",
            (o, v) => o with { Port = v }, "Port on the nodes. Required if the service has a range of ports or the protocol \"udp\".");

        public static readonly ConfigurationKey<string> Path = Section.Key("path", TextKinds.Argument, "\"/\"",
            (o, v) => o with { Path = v }, "Path of the request, for http and https.");

        public static readonly ConfigurationKey<string> Host = Section.Key("host", TextKinds.Argument, "the node's address",
            (o, v) => o with { Host = v },
            "Host name in the request and in the certificate. The connection goes to the node's address in any case.");

        public static readonly ConfigurationKey<bool> Verify = Section.Key("verify", ValueKinds.Boolean, "true",
            (o, v) => o with { Verify = v }, "Whether the certificate must be valid, for https.");

        public static readonly ConfigurationKey<StatusRange> Status = Section.Key("status", CheckKinds.Status, "\"200-399\"",
            (o, v) => o with { StatusFirst = v.First, StatusLast = v.Last },
            "Expected status, or a range such as \"200-299\", for http and https.");

        public static readonly ConfigurationKey<int> DrainStatus = Section.Key("drain_status", ValueKinds.Integer(100, 599), "none",
            (o, v) => o with { DrainStatus = (ushort)v },
            "Status by which a node asks for a drain, for http and https: it gets no new connections and keeps the open ones.");

        public static readonly ConfigurationKey<string> Send = Section.Key("send", TextKinds.Argument, "none",
            (o, v) => o with { Send = v }, "Text to send after connecting, for tcp.");

        public static readonly ConfigurationKey<string> Expect = Section.Key("expect", TextKinds.Argument, "none",
            (o, v) => o with { Expect = v }, "Text that the answer must contain, for tcp.");

        public static readonly ConfigurationKey<TimeSpan> Interval = Section.Key("interval", ValueKinds.Duration("100ms", "1h"), "\"2s\"",
            (o, v) => o with { IntervalMs = Ms(v) }, "Interval between two checks of a node by one replica.");

        public static readonly ConfigurationKey<TimeSpan> Timeout = Section.Key("timeout", ValueKinds.Duration("10ms", "1h"), "\"1s\"",
            (o, v) => o with { TimeoutMs = Ms(v) }, "Time after which a check without a result has failed. At most interval.");

        public static readonly ConfigurationKey<int> Rise = Section.Key("rise", ValueKinds.Integer(1, ServiceCheck.CountMax), "2",
            (o, v) => o with { Rise = (byte)v }, "Number of passed checks in a row after which a node gets connections.");

        public static readonly ConfigurationKey<int> Fall = Section.Key("fall", ValueKinds.Integer(1, ServiceCheck.CountMax), "3",
            (o, v) => o with { Fall = (byte)v }, "Number of failed checks in a row after which a node gets no connections.");
    }
}
