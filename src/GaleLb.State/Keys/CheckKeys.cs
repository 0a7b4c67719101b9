using System.Collections.Immutable;
using GaleLb.State.Services;

namespace GaleLb.State.Keys;

/// <summary>The keys of the check of a service. Their tags are their order in the text that replicas compare.</summary>
public static class CheckKeys
{
    public static readonly KeyTable<ServiceCheck> All = new(ServiceCheck.Default);

    public static readonly Key<ServiceCheck> Type = All.Add<long>(new(
        tag: 1, "type",
        new ChoiceKind([.. ServiceCheck.Types.Select(type => new Choice(type.Name, (long)type.Value, SinceOf(type.Value)))]),
        c => (long)c.Type, (c, v) => c with { Type = (CheckType)v })
    {
        Help = "Kind of check. \"tcp\" connects, \"tls\" also shakes hands, and \"udp\" sends a datagram; all three can have a dialogue. "
            + "\"http\" and \"https\" send a request, \"dns\" a query, and \"mysql\" and \"postgresql\" log in. "
            + "\"grpc\" asks the health service of gRPC.",
        InDigest = InDigest.Always,
    });

    public static readonly Key<ServiceCheck> Port = All.Add<long>(new(
        tag: 2, "port", KeyKinds.Port, c => c.Port, (c, v) => c with { Port = (ushort)v })
    {
        Help = "Port on the nodes. Required if the service has a range of ports, and for other types than udp and dns if it uses UDP.",
        WhenOmitted = "the service's port on the node",
    });

    public static readonly Key<ServiceCheck> Path = All.Add<string>(new(
        tag: 3, "path", new TextKind(TextForm.Special), c => c.Path, (c, v) => c with { Path = v })
    {
        Help = "Path of the request, for http and https.",
        AppliesTo = c => c.IsHttp,
    });

    public static readonly Key<ServiceCheck> Host = All.Add<string>(new(
        tag: 4, "host", new TextKind(TextForm.Special), c => c.Host, (c, v) => c with { Host = v })
    {
        Help = "Host name in the request and in the certificate. The connection goes to the node's address in any case.",
        WhenOmitted = "the node's address",
        AppliesTo = c => c.IsHttp || c.UsesTls || c.Type == CheckType.Grpc,
    });

    public static readonly Key<ServiceCheck> Verify = All.Add<bool>(new(
        tag: 5, "verify", KeyKinds.Flag, c => c.Verify, (c, v) => c with { Verify = v })
    {
        Help = "Whether the certificate must be valid, for checks with TLS.",
        AppliesTo = c => c.UsesTls,
    });

    public static readonly Key<ServiceCheck> Status = All.Add<StatusRange>(new(
        tag: 6, "status", KeyKinds.Statuses, c => new(c.StatusFirst, c.StatusLast),
        (c, v) => c with { StatusFirst = v.First, StatusLast = v.Last })
    {
        Help = "Expected status, or a range such as \"200-299\", for http and https.",
        AppliesTo = c => c.IsHttp,
    });

    public static readonly Key<ServiceCheck> DrainStatus = All.Add<long>(new(
        tag: 7, "drain_status", new NumberKind(100, 599), c => c.DrainStatus, (c, v) => c with { DrainStatus = (ushort)v })
    {
        Help = "Status by which a node asks for a drain, for http and https: it gets no new connections and keeps the open ones.",
        WhenOmitted = "none",
        AppliesTo = c => c.IsHttp,
    });

    public static readonly Key<ServiceCheck> Method = All.Add<string>(new(
        tag: 11, "method", KeyKinds.Text, c => c.Method, (c, v) => c with { Method = v })
    {
        Help = "Method of the request, for http and https.",
        Since = StateVersions.ExtendedChecks,
        AppliesTo = c => c.IsHttp,
    });

    public static readonly Key<ServiceCheck> Headers = All.Add<ImmutableArray<CheckHeader>>(new(
        tag: 12, "headers", new ListKind<CheckHeader>(KeyKinds.Header, ServiceCheck.HeadersMax), c => c.Headers,
        (c, v) => c with { Headers = v })
    {
        Help = "Further headers of the request, for http and https.",
        Since = StateVersions.ExtendedChecks,
        WhenOmitted = "none",
        AppliesTo = c => c.IsHttp,
    });

    public static readonly Key<ServiceCheck> Send = All.Add<string>(new(
        tag: 8, "send", KeyKinds.Text, c => c.Send, (c, v) => c with { Send = v })
    {
        Help = "Text to send, for tcp, tls and udp.",
        WhenOmitted = "none",
        AppliesTo = c => c.HasDialogue,
    });

    public static readonly Key<ServiceCheck> Expect = All.Add<string>(new(
        tag: 9, "expect", KeyKinds.Text, c => c.Expect, (c, v) => c with { Expect = v })
    {
        Help = "Text that the answer must contain; for http and https, its body. For mysql and postgresql, a value in the result "
            + "of query.",
        ValueSince = c => c.IsHttp ? StateVersions.ExtendedChecks : 1,
        WhenOmitted = "none",
        AppliesTo = c => c.Type is not (CheckType.Dns or CheckType.Grpc),
    });

    public static readonly Key<ServiceCheck> Steps = All.Add<ImmutableArray<CheckStep>>(new(
        tag: 10, "steps", new ListKind<CheckStep>(KeyKinds.Step, ServiceCheck.StepsMax), c => c.Steps, (c, v) => c with { Steps = v })
    {
        Help = "Dialogue in place of send and expect, for tcp, tls and udp. Each step has one of send, expect, send_hex and expect_hex.",
        Since = StateVersions.ExtendedChecks,
        AppliesTo = c => c.HasDialogue,
    });

    public static readonly Key<ServiceCheck> Query = All.Add<string>(new(
        tag: 13, "query", KeyKinds.Text, c => c.Query, (c, v) => c with { Query = v })
    {
        Help = "Name to look up, which dns requires. For mysql and postgresql, a statement that must succeed.",
        Since = StateVersions.ExtendedChecks,
        WhenOmitted = "none",
        AppliesTo = c => c.Type == CheckType.Dns || c.IsSql,
    });

    public static readonly Key<ServiceCheck> QueryType = All.Add<long>(new(
        tag: 14, "query_type", new ChoiceKind([.. ServiceCheck.QueryTypes.Select(type => new Choice(type.Name, type.Value))]),
        c => c.QueryType, (c, v) => c with { QueryType = (ushort)v })
    {
        Help = "Type of the record that the answer must have, for dns.",
        Since = StateVersions.ExtendedChecks,
        AppliesTo = c => c.Type == CheckType.Dns,
    });

    public static readonly Key<ServiceCheck> User = All.Add<string>(new(
        tag: 15, "user", KeyKinds.Text, c => c.User, (c, v) => c with { User = v })
    {
        Help = "User to log in as, which mysql and postgresql require. For http and https, the user of basic authentication.",
        Since = StateVersions.ExtendedChecks,
        WhenOmitted = "none",
        AppliesTo = c => c.IsHttp || c.IsSql,
    });

    public static readonly Key<ServiceCheck> Database = All.Add<string>(new(
        tag: 27, "database", KeyKinds.Text, c => c.Database, (c, v) => c with { Database = v })
    {
        Help = "Database to connect to, for postgresql.",
        Since = StateVersions.PostgreSqlChecks,
        WhenOmitted = "the user's name",
        AppliesTo = c => c.Type == CheckType.PostgreSql,
    });

    public static readonly Key<ServiceCheck> Service = All.Add<string>(new(
        tag: 30, "service", KeyKinds.Text, c => c.Service, (c, v) => c with { Service = v })
    {
        Help = "Name of the service whose health is asked for, such as \"shop.Orders\", for grpc.",
        Since = StateVersions.GrpcChecks,
        WhenOmitted = "the whole server",
        AppliesTo = c => c.Type == CheckType.Grpc,
    });

    public static readonly Key<ServiceCheck> Tls = All.Add<bool>(new(
        tag: 28, "tls", KeyKinds.Flag, c => c.Tls, (c, v) => c with { Tls = v })
    {
        Help = "Whether the connection must use TLS, for postgresql and grpc.",
        Since = StateVersions.PostgreSqlChecks,
        AppliesTo = c => c.Type is CheckType.PostgreSql or CheckType.Grpc,
    });

    public static readonly Key<ServiceCheck> Login = All.Add<bool>(new(
        tag: 29, "login", KeyKinds.Flag, c => c.Login, (c, v) => c with { Login = v })
    {
        Help = "Whether the login must succeed, for postgresql. With false, it is enough that the server asks for a password.",
        Since = StateVersions.PostgreSqlChecks,
        AppliesTo = c => c.Type == CheckType.PostgreSql,
    });

    public static readonly Key<ServiceCheck> PasswordFile = All.Add<string>(new(
        tag: 16, "password_file", KeyKinds.SecretFile, c => c.PasswordFile, (c, v) => c with { PasswordFile = v })
    {
        Help = "File with the password of user. It also replaces `{password}` in texts to send and in headers.",
        Since = StateVersions.ExtendedChecks,
        WhenOmitted = "none",
        AppliesTo = c => c.Type is not (CheckType.Dns or CheckType.Grpc),
    });

    public static readonly Key<ServiceCheck> CaFile = All.Add<string>(new(
        tag: 17, "ca_file", KeyKinds.SecretFile, c => c.CaFile, (c, v) => c with { CaFile = v })
    {
        Help = "File with the authorities to trust (PEM), for checks with TLS.",
        Since = StateVersions.ExtendedChecks,
        WhenOmitted = "the authorities of the machine",
        AppliesTo = c => c.UsesTls,
    });

    public static readonly Key<ServiceCheck> CertFile = All.Add<string>(new(
        tag: 18, "cert_file", KeyKinds.SecretFile, c => c.CertFile, (c, v) => c with { CertFile = v })
    {
        Help = "File with a client certificate and its intermediate ones (PEM), for checks with TLS.",
        Since = StateVersions.ExtendedChecks,
        WhenOmitted = "none",
        AppliesTo = c => c.UsesTls,
    });

    public static readonly Key<ServiceCheck> KeyFile = All.Add<string>(new(
        tag: 19, "key_file", KeyKinds.SecretFile, c => c.KeyFile, (c, v) => c with { KeyFile = v })
    {
        Help = "File with the private key of cert_file (PEM).",
        Since = StateVersions.ExtendedChecks,
        WhenOmitted = "none",
        AppliesTo = c => c.UsesTls,
    });

    public static readonly Key<ServiceCheck> Interval = All.Add<long>(new(
        tag: 20, "interval", new DurationKind(100, ServiceCheck.IntervalMsMax), c => c.IntervalMs, (c, v) => c with { IntervalMs = v })
    {
        Help = "Interval between two checks of a node by one replica. A result that contradicts the node's state is checked again sooner "
            + "(docs/reference/checks.md).",
    });

    public static readonly Key<ServiceCheck> Timeout = All.Add<long>(new(
        tag: 21, "timeout", new DurationKind(10, ServiceCheck.IntervalMsMax), c => c.TimeoutMs, (c, v) => c with { TimeoutMs = v })
    {
        Help = "Time after which a check without a result has failed. It can be longer than interval.",
    });

    public static readonly Key<ServiceCheck> Rise = All.Add<long>(new(
        tag: 22, "rise", new NumberKind(1, ServiceCheck.CountMax), c => c.Rise, (c, v) => c with { Rise = (byte)v })
    {
        Help = "Number of passed checks in a row after which a node gets connections.",
    });

    public static readonly Key<ServiceCheck> Fall = All.Add<long>(new(
        tag: 23, "fall", new NumberKind(1, ServiceCheck.CountMax), c => c.Fall, (c, v) => c with { Fall = (byte)v })
    {
        Help = "Number of failed checks in a row after which a node gets no connections.",
    });

    public static readonly Key<ServiceCheck> FallbackPort = All.Add<long>(new(
        tag: 24, "fallback_port", KeyKinds.Port, c => c.FallbackPort, (c, v) => c with { FallbackPort = (ushort)v })
    {
        Help = "TCP port whose handshake keeps a healthy static node while port refuses connections, for tcp and http. Never use it "
            + "for a check that finds a primary (docs/reference/checks.md).",
        Since = StateVersions.CheckFallbacks,
        WhenOmitted = "none",
        AppliesTo = CanFallBack,
    });

    public static readonly Key<ServiceCheck> RefusalGrace = All.Add<long>(new(
        tag: 25, "refusal_grace", new DurationKind(DurationKind.Second, DurationKind.Day), c => c.RefusalGraceMs,
        (c, v) => c with { RefusalGraceMs = v })
    {
        Help = "Time for which a healthy static node stays while port refuses connections, in place of fallback_port.",
        Since = StateVersions.CheckFallbacks,
        WhenOmitted = "none",
        AppliesTo = CanFallBack,
    });

    public static readonly Key<ServiceCheck> PortOptional = All.Add<bool>(new(
        tag: 26, "port_optional", KeyKinds.Flag, c => c.PortOptional, (c, v) => c with { PortOptional = v })
    {
        Help = "Whether nodes can pass although port has never answered. Needs fallback_port or refusal_grace.",
        Since = StateVersions.CheckFallbacks,
        AppliesTo = CanFallBack,
    });

    private static bool CanFallBack(ServiceCheck check) => check.Type is CheckType.Tcp or CheckType.Http;

    /// <summary>Whether checks have had a key from the beginning.</summary>
    public static bool IsBasic(Key<ServiceCheck> key) => key.Since < StateVersions.ExtendedChecks;

    private static uint SinceOf(CheckType type) => type switch
    {
        <= CheckType.Https => StateVersions.Checks,
        <= CheckType.MySql => StateVersions.ExtendedChecks,
        CheckType.PostgreSql => StateVersions.PostgreSqlChecks,
        _ => StateVersions.GrpcChecks,
    };
}
