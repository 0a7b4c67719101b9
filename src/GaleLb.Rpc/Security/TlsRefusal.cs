namespace GaleLb.Rpc.Security;

/// <summary>The reason why a TLS handshake failed.</summary>
/// <param name="IsCertificate">
/// Whether the client's certificate was the cause: missing, expired, from an unknown authority, or not valid for this use.
/// </param>
/// <param name="Reason">The cause, worded as the end of a sentence about the client.</param>
public sealed record TlsRefusal(bool IsCertificate, string Reason)
{
    public ClientOpening Opening { get; init; }
}

/// <summary>What a client has sent first.</summary>
public enum ClientOpening
{
    Tls,

    /// <summary>The preface of HTTP/2, as from a gRPC client without TLS.</summary>
    PlainHttp2,

    /// <summary>Any other protocol.</summary>
    OtherPlain,
    Nothing,
}
