using System.Net;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.Rpc.Security;

namespace GaleLb.LoadBalancer.Access;

/// <summary>Why a caller was refused.</summary>
internal enum RefusalReason
{
    /// <summary>Its address is not allowed.</summary>
    Address,

    /// <summary>It sent no token or an unknown one.</summary>
    Token,

    /// <summary>It may only read, but sent a write request.</summary>
    Role,

    /// <summary>It has no certificate, an untrusted one, or one for another name.</summary>
    Certificate,

    /// <summary>A web page in a browser may have sent the request.</summary>
    Page,

    /// <summary>The TLS handshake was not completed.</summary>
    Handshake,
}

/// <summary>Counts refused callers on all ports, logs each caller and reason once, and reports refused nodes. Thread-safe.</summary>
internal sealed class Refusals(TimeProvider time, ILogger<Refusals> log)
{
    /// <summary>The maximum number of callers to log, so that forged ones fill neither the log nor the memory.</summary>
    public const int CallersMax = 10_000;

    /// <summary>The maximum number of reasons to log for one caller, since some reasons contain text from the caller.</summary>
    public const int ReasonsMax = 8;

    private const string PeerAdvice =
        "; a new replica needs a certificate of this cluster's authority (`galectl certs issue`), and then: `galectl cluster add IP:PORT`";

    private const string ChangeAdvice = "; to change the security of a running cluster, see accept_plain and former_cluster_key";

    private const string NoToken = "it calls without TLS, so it has no token from: `galectl tokens create NAME node`";

    private static readonly int Reasons = Enum.GetValues<RefusalReason>().Length;

    private readonly long[] _counts = new long[Enum.GetValues<ListenerKind>().Length * Reasons];

    /// <summary>Hashes of the logged reasons. Locked by itself.</summary>
    private readonly Dictionary<(ListenerKind Port, IPAddress Caller), HashSet<int>> _logged = [];
    private readonly RefusedNodes _nodes = new(time);

    /// <summary>Whether this replica has a cluster key.</summary>
    public bool HasKey { get; init; }

    /// <summary>Counts a refused caller. <paramref name="detail"/> has the reason, without secrets.</summary>
    public void Add(ListenerKind port, RefusalReason reason, IPAddress? caller, string detail)
    {
        CountAndLog(port, reason, caller, detail);
        if (port == ListenerKind.Node)
            ReportNode(reason, caller, detail);
    }

    /// <summary>Returns a callback that counts failed TLS handshakes on a port.</summary>
    public Action<IPEndPoint?, TlsRefusal> OfHandshakes(ListenerKind port) => (caller, refusal) =>
    {
        RefusalReason reason = refusal.IsCertificate ? RefusalReason.Certificate : RefusalReason.Handshake;
        CountAndLog(port, reason, caller?.Address, refusal.Reason + AdviceFor(port));
        // Port scans and the checks of a monitoring system are no nodes.
        if (port != ListenerKind.Node || refusal.Opening is ClientOpening.Nothing or ClientOpening.OtherPlain)
            return;
        ReportNode(reason, caller?.Address, HasKey && refusal.Opening == ClientOpening.PlainHttp2 ? NoToken : refusal.Reason);
    };

    /// <summary>Returns the findings about nodes that the node port does not admit.</summary>
    public IEnumerable<Finding> ReadFindings() => _nodes.Read();

    public ulong Count(ListenerKind port, RefusalReason reason) => (ulong)Interlocked.Read(ref _counts[IndexOf(port, reason)]);

    /// <summary>The name of a port in logs and metrics.</summary>
    public static string Name(ListenerKind port) => port switch
    {
        ListenerKind.Api => "rest",
        ListenerKind.Peer => "peer",
        _ => "node",
    };

    private void CountAndLog(ListenerKind port, RefusalReason reason, IPAddress? caller, string detail)
    {
        Interlocked.Increment(ref _counts[IndexOf(port, reason)]);
        IPAddress address = CallerAddress.Normalize(caller) ?? IPAddress.None;
        // Log it once, since refused callers usually retry.
        if (IsNew(port, address, detail))
            log.LogWarning("A call from {Caller} to the {Port} port was refused: {Reason}", address, Name(port), detail);
    }

    private void ReportNode(RefusalReason reason, IPAddress? caller, string cause)
    {
        // With a cluster key, the token also gives a node its TLS.
        bool isOfToken = reason == RefusalReason.Token || (HasKey && reason != RefusalReason.Address);
        string code = isOfToken ? FindingCode.NodeTokenRefused : FindingCode.NodeRefused;
        _nodes.Add(new NodeRefusal(code, CallerAddress.Normalize(caller) ?? IPAddress.None, cause));
    }

    private string AdviceFor(ListenerKind port) => (port, HasKey) switch
    {
        (ListenerKind.Peer, false) => PeerAdvice + ChangeAdvice,
        (ListenerKind.Peer, true) => "; each replica needs a copy of the same cluster_key" + ChangeAdvice,
        (ListenerKind.Node, true) => "; a node needs a node_token_file from: `galectl tokens create NAME node`" + ChangeAdvice,
        _ => "",
    };

    private bool IsNew(ListenerKind port, IPAddress caller, string detail)
    {
        lock (_logged)
        {
            if (!_logged.TryGetValue((port, caller), out HashSet<int>? reasons))
            {
                if (_logged.Count == CallersMax)
                    return false;
                _logged.Add((port, caller), reasons = []);
            }
            return reasons.Count < ReasonsMax && reasons.Add(detail.GetHashCode(StringComparison.Ordinal));
        }
    }

    private static int IndexOf(ListenerKind port, RefusalReason reason) => (int)port * Reasons + (int)reason;
}
