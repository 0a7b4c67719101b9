using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using System.Net.Security;
using System.Security.Authentication;
using GaleLb.Platform.Credentials;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;

namespace GaleLb.Rpc.Security;

/// <summary>Adds mutual TLS to a Kestrel port and reports failed handshakes with their reason.</summary>
public static class TlsListening
{
    private const byte HandshakeRecord = 22;

    /// <summary>How long to wait for the first byte of a handshake; the same as Kestrel's handshake timeout.</summary>
    private static readonly TimeSpan SilenceMax = TimeSpan.FromSeconds(10);

    /// <summary>Uses the identity's certificate, and requests a client certificate that one of its roots has issued.</summary>
    /// <param name="listen">The port.</param>
    /// <param name="tls">The identity. It is read for each connection, so that renewed certificates apply to the next one.</param>
    /// <param name="protocol">The application protocol (ALPN).</param>
    /// <param name="required">
    /// Whether a client must have a certificate. If not, a certificate that it does present must still be valid.
    /// </param>
    /// <param name="time">The clock that limits the wait for the first byte.</param>
    /// <param name="refused">Called for each client whose handshake failed.</param>
    /// <param name="wasPlain">Whether the port is also open without TLS, so that it takes such calls during a change.</param>
    public static void UseTls(
        this ListenOptions listen, TlsIdentity tls, SslApplicationProtocol protocol, bool required, TimeProvider time,
        Action<IPEndPoint?, TlsRefusal>? refused, bool wasPlain = true)
    {
        // One middleware before the handshake and one after it: a connection that does not reach the second one was rejected.
        ConnectionDelegate http = null!;
        listen.Use(next => async connection =>
        {
            ClientOpening first = await PeekAsync(connection, time);
            if (first is (ClientOpening.PlainHttp2 or ClientOpening.OtherPlain) && wasPlain && tls.Change is { AcceptsPlain: true })
            {
                await http(connection);
                return;
            }

            Handshake handshake = new() { Refusal = new TlsRefusal(IsCertificate: false, LikelyFault(first)) { Opening = first } };
            connection.Features.Set(handshake);
            // Without a first byte, Kestrel would wait for the handshake timeout again.
            if (first != ClientOpening.Nothing)
                await BeginInTurnAsync(connection, first, next);
            if (!handshake.IsSettled)
                refused?.Invoke(connection.RemoteEndPoint as IPEndPoint, handshake.Refusal);
        });
        listen.UseHttps(new TlsHandshakeCallbackOptions
        {
            OnConnection = context => ValueTask.FromResult(ServerOptions(
                Choose(tls, context, refused), protocol, required,
                reason => context.Connection.Features.Get<Handshake>()!.Refusal = new TlsRefusal(IsCertificate: true, reason))),
        });
        listen.Use(next =>
        {
            http = next;
            return connection =>
            {
                connection.Features.Get<Handshake>()!.IsSettled = true;
                return next(connection);
            };
        });
    }

    /// <summary>Returns the identity with which this server has secured the connection of a request; null if it has no TLS.</summary>
    public static TlsIdentity? SecuredBy(this HttpContext request) => request.Features.Get<TlsIdentity>();

    /// <summary>The client's first message is already here, so the key exchange is done before Kestrel waits for anything.</summary>
    private static Task BeginInTurnAsync(ConnectionContext connection, ClientOpening first, ConnectionDelegate handshake)
    {
        if (first != ClientOpening.Tls || connection.Features.Get<IHandshakeQueue>() is not { } queue)
            return handshake(connection);
        return queue.RunAsync(() =>
        {
            if (!connection.ConnectionClosed.IsCancellationRequested)
                return handshake(connection);
            // The client has left the queue, which is no refusal. A key exchange would delay those that still wait.
            connection.Features.Get<Handshake>()!.IsSettled = true;
            return Task.CompletedTask;
        });
    }

    /// <summary>Returns the identity of the key that the client asks for. With another key, the client learns this one's id.</summary>
    private static TlsIdentity Choose(TlsIdentity tls, TlsHandshakeCallbackContext context, Action<IPEndPoint?, TlsRefusal>? refused)
    {
        string? wanted = KeyNames.IdIn(context.ClientHelloInfo.ServerName);
        if (tls.Change?.Former is { } former && former.KeyId == wanted)
            tls = former;
        context.Connection.Features.Set(tls);
        if (wanted is not null && wanted != tls.KeyId)
        {
            // A client without a certificate may complete the handshake before it rejects this server.
            context.Connection.Features.Get<Handshake>()!.IsSettled = true;
            string reason = wanted == KeyNames.Unreadable
                ? "it cannot read its cluster key, and does not start; its log has the reason"
                : $"it has the cluster key {wanted}, or a token of that key, but this replica has {tls.KeyId ?? "none"}";
            refused?.Invoke(context.Connection.RemoteEndPoint as IPEndPoint, new TlsRefusal(IsCertificate: true, reason));
        }

        return tls;
    }

    /// <param name="refused">Called with the reason if the client's certificate is not accepted.</param>
    private static SslServerAuthenticationOptions ServerOptions(
        TlsIdentity tls, SslApplicationProtocol protocol, bool required, Action<string> refused) => new()
        {
            ServerCertificateContext = tls.CertificateContext,
            ClientCertificateRequired = true,
            EnabledSslProtocols = SslProtocols.Tls12 | SslProtocols.Tls13,
            ApplicationProtocols = [protocol],
            CertificateChainPolicy = OfflineChainPolicy.TrustingNobody(),
            RemoteCertificateValidationCallback = (sender, certificate, chain, errors) =>
            {
                if (certificate is null)
                {
                    if (required)
                        refused("it shows no certificate");
                    return !required;
                }

                if (tls.CheckClient(certificate, chain) is not { } fault)
                    return true;
                refused(CertificateFault.Rejection(certificate, fault));
                return false;
            },
        };

    /// <summary>Returns why a handshake probably fails, if no certificate is the cause.</summary>
    private static string LikelyFault(ClientOpening first) => first switch
    {
        ClientOpening.Nothing => "it connected and began no TLS handshake",
        ClientOpening.Tls =>
            "it broke off the TLS handshake: it does not accept this replica's certificate, or has no TLS version in common with it",
        _ => "it sent plaintext where a TLS handshake is expected",
    };

    /// <summary>Waits for the first bytes without consuming them.</summary>
    private static async Task<ClientOpening> PeekAsync(ConnectionContext connection, TimeProvider time)
    {
        PipeReader input = connection.Transport.Input;
        using CancellationTokenSource timeout = new(SilenceMax, time);
        try
        {
            ReadResult read = await input.ReadAsync(timeout.Token);
            ClientOpening first = Classify(read.Buffer);
            input.AdvanceTo(read.Buffer.Start);
            return first;
        }
        catch (Exception error) when (error is IOException or OperationCanceledException)
        {
            return ClientOpening.Nothing;
        }
    }

    private static ClientOpening Classify(ReadOnlySequence<byte> received)
    {
        if (received.IsEmpty)
            return ClientOpening.Nothing;
        if (received.FirstSpan[0] == HandshakeRecord)
            return ClientOpening.Tls;
        return received.FirstSpan.StartsWith("PRI "u8) ? ClientOpening.PlainHttp2 : ClientOpening.OtherPlain;
    }

    private sealed class Handshake
    {
        /// <summary>Whether the handshake is complete or needless, or its refusal was reported.</summary>
        public bool IsSettled { get; set; }

        public required TlsRefusal Refusal { get; set; }
    }
}
