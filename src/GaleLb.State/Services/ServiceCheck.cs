using System.Collections.Immutable;
using GaleLb.State.Keys;

namespace GaleLb.State.Services;

public enum CheckType : byte
{
    /// <summary>A connection succeeds. Optionally, the node answers as expected.</summary>
    Tcp = 0,

    /// <summary>A request is answered with an expected status.</summary>
    Http = 1,
    Https = 2,

    /// <summary>As <see cref="Tcp"/>, after a TLS handshake.</summary>
    Tls = 3,

    /// <summary>Datagrams are answered as expected, or at least not refused.</summary>
    Udp = 4,

    /// <summary>A query is answered with a record.</summary>
    Dns = 5,

    /// <summary>A login at MySQL or MariaDB succeeds.</summary>
    MySql = 6,

    /// <summary>A login at PostgreSQL or PgBouncer succeeds.</summary>
    PostgreSql = 7,

    /// <summary>The health service of gRPC answers SERVING.</summary>
    Grpc = 8,
}

/// <summary>
/// How to find out whether a node serves a service. The check connects to the node's own address; there is deliberately no other host.
/// </summary>
public sealed record ServiceCheck
{
    public const int TextMax = TextKind.LengthMax;
    public const int StepsMax = 32;
    public const int HeadersMax = 16;
    public const int CountMax = 100;
    public const long IntervalMsMax = 3_600_000;

    /// <summary>Stands for the password in texts to send and in the values of headers.</summary>
    public const string PasswordMark = "{password}";

    /// <summary>The check of TCP services without another one.</summary>
    public static readonly ServiceCheck Default = new();

    /// <summary>The check of UDP services without another one.</summary>
    public static readonly ServiceCheck DefaultUdp = new() { Type = CheckType.Udp };

    /// <summary>The names of the types in files, requests and messages. The first is the default.</summary>
    public static readonly ImmutableArray<(string Name, CheckType Value)> Types =
        [.. Enum.GetValues<CheckType>().Select(type => (type.ToString().ToLowerInvariant(), type))];

    /// <summary>The types of DNS records that a check can ask for, with their numbers. The first is the default.</summary>
    public static readonly ImmutableArray<(string Name, ushort Value)> QueryTypes =
        [("A", 1), ("AAAA", 28), ("CNAME", 5), ("MX", 15), ("NS", 2), ("PTR", 12), ("SOA", 6), ("SRV", 33), ("TXT", 16)];

    private readonly ComparedList<CheckStep> _steps = new([]);
    private readonly ComparedList<CheckHeader> _headers = new([]);

    public CheckType Type { get; init; }

    public string TypeName => Types[(int)Type].Name;

    public bool IsHttp => Type is CheckType.Http or CheckType.Https;

    public bool IsSql => Type is CheckType.MySql or CheckType.PostgreSql;

    /// <summary>Whether it logs in at a database, may do so by a dialogue, or needs a password or certificate for TCP.</summary>
    public bool MayLogIn => !SpeaksUdp && (IsSql || Send.Length + Steps.Length + PasswordFile.Length + CaFile.Length + CertFile.Length > 0);

    public bool BeginsWithTls => Type is CheckType.Https or CheckType.Tls || (Type == CheckType.Grpc && Tls);

    public bool UsesTls => BeginsWithTls || Tls;

    public bool HasDialogue => Type is CheckType.Tcp or CheckType.Tls or CheckType.Udp;

    /// <summary>Whether the check can test the port of a UDP service.</summary>
    public bool SpeaksUdp => Type is CheckType.Udp or CheckType.Dns;

    /// <summary>0 for the port on which the node receives the service's packets.</summary>
    public ushort Port { get; init; }

    /// <summary>The path and query of the request.</summary>
    public string Path { get; init; } = "/";

    /// <summary>The host name in the request and in the server's certificate; empty for the node's address.</summary>
    public string Host { get; init; } = "";

    /// <summary>Whether the server's certificate must be valid.</summary>
    public bool Verify { get; init; } = true;
    public ushort StatusFirst { get; init; } = 200;
    public ushort StatusLast { get; init; } = 399;

    /// <summary>The status by which a node asks for a drain: it works, but gets no new connections. 0 for none.</summary>
    public ushort DrainStatus { get; init; }

    /// <summary>The text to send after connecting; empty for none.</summary>
    public string Send { get; init; } = "";

    /// <summary>The text that the answer or the body must contain, or a value in the result of an SQL query; empty for none.</summary>
    public string Expect { get; init; } = "";

    /// <summary>A dialogue in place of <see cref="Send"/> and <see cref="Expect"/>.</summary>
    public ImmutableArray<CheckStep> Steps
    {
        get => _steps.Items;
        init => _steps = new(value);
    }

    public string Method { get; init; } = "GET";

    /// <summary>Sorted by name, because neither TOML nor JSON gives their order a meaning.</summary>
    public ImmutableArray<CheckHeader> Headers
    {
        get => _headers.Items;
        init => _headers = new([.. value.OrderBy(header => header.Name, StringComparer.Ordinal)]);
    }

    /// <summary>The name to look up in DNS, or an SQL statement; empty for none.</summary>
    public string Query { get; init; } = "";

    /// <summary>One of <see cref="QueryTypes"/>.</summary>
    public ushort QueryType { get; init; } = 1;

    public string QueryTypeName => QueryTypes.FirstOrDefault(type => type.Value == QueryType).Name ?? "";

    /// <summary>The user of a login, or of HTTP's basic authentication; empty for none.</summary>
    public string User { get; init; } = "";

    /// <summary>The database of PostgreSQL; empty for the one with the user's name.</summary>
    public string Database { get; init; } = "";

    /// <summary>The service about which a gRPC server is asked; empty for the whole server.</summary>
    public string Service { get; init; } = "";

    /// <summary>Whether the check demands TLS of PostgreSQL or of a gRPC server.</summary>
    public bool Tls { get; init; }

    /// <summary>False if it is enough that PostgreSQL begins the login.</summary>
    public bool Login { get; init; } = true;

    /// <summary>The name of a file in the directory of secrets of the machine that checks; empty for none.</summary>
    public string PasswordFile { get; init; } = "";

    /// <inheritdoc cref="PasswordFile"/>
    public string CaFile { get; init; } = "";

    /// <inheritdoc cref="PasswordFile"/>
    public string CertFile { get; init; } = "";

    /// <inheritdoc cref="PasswordFile"/>
    public string KeyFile { get; init; } = "";
    public long IntervalMs { get; init; } = 2_000;
    public long TimeoutMs { get; init; } = 1_000;

    /// <summary>The time from one check of a silent node to the next. A check does not begin before the last one has ended.</summary>
    public long PeriodMsMax => Math.Max(IntervalMs, TimeoutMs);

    /// <summary>The number of passed checks in a row after which the node gets connections.</summary>
    public byte Rise { get; init; } = 2;

    /// <summary>The number of failed checks in a row after which it gets none.</summary>
    public byte Fall { get; init; } = 3;

    /// <summary>The TCP port whose handshake keeps a node while <see cref="Port"/> refuses connections; 0 for none.</summary>
    public ushort FallbackPort { get; init; }

    /// <summary>How long a node stays while <see cref="Port"/> refuses connections, in place of a fallback port; 0 for none.</summary>
    public long RefusalGraceMs { get; init; }

    /// <summary>Whether nodes can pass although <see cref="Port"/> has never answered.</summary>
    public bool PortOptional { get; init; }

    /// <summary>Whether a node can pass while <see cref="Port"/> refuses connections.</summary>
    public bool HasFallback => FallbackPort != 0 || RefusalGraceMs != 0;

    /// <summary>The files that the check reads, each with its key.</summary>
    public IEnumerable<(string Field, string Name)> Files =>
        CheckKeys.All.Keys.Where(key => key.Kind is TextKind { Form: TextForm.SecretFile } && key.IsSetIn(this))
            .Select(key => (key.Name, key.TextIn(this)));

    /// <summary>Whether the check has more than state version 6 and the nodes of its release know. Its times do not count.</summary>
    public bool IsExtended => CheckKeys.All.StateVersionMinOf(this) > StateVersions.Checks;

    /// <summary>The first state version that can store this check.</summary>
    public uint StateVersionMin => Math.Max(TimesVersionMin, CheckKeys.All.StateVersionMinOf(this));

    /// <summary>The first state version whose rules accept the times. Every encoding of a check can express them.</summary>
    internal uint TimesVersionMin => TimeoutMs > IntervalMs ? StateVersions.LongCheckTimeouts : StateVersions.Checks;

    /// <summary>Returns the check for which each refused connection is a failure.</summary>
    public ServiceCheck WithoutFallback() => HasFallback ? this with { FallbackPort = 0, RefusalGraceMs = 0, PortOptional = false } : this;

    /// <summary>Returns the invalid field and the reason; null if the check is valid.</summary>
    public (string Field, string Message)? Check(uint stateVersion = ClusterState.StateVersionMax) =>
        CheckValidation.FindFault(this, stateVersion);

    public string StatusText => new StatusRange(StatusFirst, StatusLast).ToString();

    /// <summary>Lists all fields that differ from the defaults, as in a configuration file. Replicas compare this text.</summary>
    public override string ToString() => CheckText.Of(this);

    /// <summary>Lets the record compare the items of a list.</summary>
    private readonly record struct ComparedList<T>(ImmutableArray<T> Items)
    {
        public bool Equals(ComparedList<T> other) => Items.SequenceEqual(other.Items);

        public override int GetHashCode() => Items.Length;
    }
}
