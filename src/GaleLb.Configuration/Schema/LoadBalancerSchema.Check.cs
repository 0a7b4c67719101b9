using System.Collections.Immutable;
using GaleLb.State.Services;

namespace GaleLb.Configuration.Schema;

internal static partial class LoadBalancerSchema
{
    public static class Check
    {
        public static readonly ConfigurationSection<ServiceCheck> Section = new("services.check",
            "Health check of the service before it, usually written as `check = { type = \"http\", path = \"/health\" }` "
            + "(docs/operations/checks.md). The replicas check the nodes in [[nodes]] this way. gale-node does so too, with its own "
            + "interval, timeout and fall, unless its file has a check.")
        { Change = KeyChange.Api, InDigest = true };

        public static readonly ConfigurationKey<CheckType> Type = Section.Key("type",
            ValueKinds.Choice([.. ServiceCheck.Types]), "\"tcp\"", (o, v) => o with { Type = v },
            "Kind of check. \"tcp\" connects, \"tls\" also shakes hands, and \"udp\" sends a datagram; all three can have a dialogue. "
            + "\"http\" and \"https\" send a request, \"dns\" a query, and \"mysql\" logs in.");

        public static readonly ConfigurationKey<ushort> Port = Section.Key("port", ValueKinds.Port, "the service's port on the node",
            (o, v) => o with { Port = v },
            "Port on the nodes. Required if the service has a range of ports, and for other types than udp and dns if it uses UDP.");

        public static readonly ConfigurationKey<string> Path = Section.Key("path", TextKinds.Argument, "\"/\"",
            (o, v) => o with { Path = v }, "Path of the request, for http and https.");

        public static readonly ConfigurationKey<string> Host = Section.Key("host", TextKinds.Argument, "the node's address",
            (o, v) => o with { Host = v },
            "Host name in the request and in the certificate. The connection goes to the node's address in any case.");

        public static readonly ConfigurationKey<bool> Verify = Section.Key("verify", ValueKinds.Boolean, "true",
            (o, v) => o with { Verify = v }, "Whether the certificate must be valid, for https and tls.");

        public static readonly ConfigurationKey<StatusRange> Status = Section.Key("status", CheckKinds.Status, "\"200-399\"",
            (o, v) => o with { StatusFirst = v.First, StatusLast = v.Last },
            "Expected status, or a range such as \"200-299\", for http and https.");

        public static readonly ConfigurationKey<int> DrainStatus = Section.Key("drain_status", ValueKinds.Integer(100, 599), "none",
            (o, v) => o with { DrainStatus = (ushort)v },
            "Status by which a node asks for a drain, for http and https: it gets no new connections and keeps the open ones.");

        public static readonly ConfigurationKey<string> Method = Section.Key("method", CheckDialogueKinds.Text, "\"GET\"",
            (o, v) => o with { Method = v }, "Method of the request, for http and https.");

        public static readonly ConfigurationKey<ImmutableArray<CheckHeader>> Headers = Section.Key("headers", CheckDialogueKinds.Headers,
            "none", (o, v) => o with { Headers = v }, "Further headers of the request, for http and https.");

        public static readonly ConfigurationKey<string> Send = Section.Key("send", CheckDialogueKinds.Text, "none",
            (o, v) => o with { Send = v }, "Text to send, for tcp, tls and udp.");

        public static readonly ConfigurationKey<string> Expect = Section.Key("expect", CheckDialogueKinds.Text, "none",
            (o, v) => o with { Expect = v },
            "Text that the answer must contain; for http and https, its body. For mysql, a value in the result of query.");

        public static readonly ConfigurationKey<ImmutableArray<CheckStep>> Steps = Section.Key("steps", CheckDialogueKinds.Steps, "[]",
            (o, v) => o with { Steps = v },
            "Dialogue in place of send and expect, for tcp, tls and udp. Each step has one of send, expect, send_hex and expect_hex.");

        public static readonly ConfigurationKey<string> Query = Section.Key("query", CheckDialogueKinds.Text, "none",
            (o, v) => o with { Query = v }, "Name to look up, which dns requires. For mysql, a statement that must succeed.");

        public static readonly ConfigurationKey<ushort> QueryType = Section.Key("query_type",
            ValueKinds.Choice([.. ServiceCheck.QueryTypes]), "\"A\"", (o, v) => o with { QueryType = v },
            "Type of the record that the answer must have, for dns.");

        public static readonly ConfigurationKey<string> User = Section.Key("user", CheckDialogueKinds.Text, "none",
            (o, v) => o with { User = v },
            "User to log in as, which mysql requires. For http and https, the user of basic authentication.");

        public static readonly ConfigurationKey<string> PasswordFile = Section.Key("password_file", CheckDialogueKinds.SecretFile, "none",
            (o, v) => o with { PasswordFile = v },
            "File with the password of user. It also replaces `{password}` in texts to send and in headers.");

        public static readonly ConfigurationKey<string> CaFile = Section.Key("ca_file", CheckDialogueKinds.SecretFile,
            "the authorities of the machine", (o, v) => o with { CaFile = v },
            "File with the authorities to trust (PEM), for https and tls.");

        public static readonly ConfigurationKey<string> CertFile = Section.Key("cert_file", CheckDialogueKinds.SecretFile, "none",
            (o, v) => o with { CertFile = v }, "File with a client certificate and its intermediate ones (PEM), for https and tls.");

        public static readonly ConfigurationKey<string> KeyFile = Section.Key("key_file", CheckDialogueKinds.SecretFile, "none",
            (o, v) => o with { KeyFile = v }, "File with the private key of cert_file (PEM).");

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
