using System.IO.Pipelines;
using System.Net;
using System.Net.Security;
using System.Security.Authentication;
using GaleLb.Executable;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;

namespace GaleLb.Rpc.Security;

/// <summary>Adds mutual TLS to a Kestrel port and reports failed handshakes with their reason.</summary>
public static class TlsListening
{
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
    public static void UseTls(
        this ListenOptions listen, TlsIdentity tls, SslApplicationProtocol protocol, bool required, TimeProvider time,
        Action<IPEndPoint?, TlsRefusal>? refused)
    {
        // One middleware before the handshake and one after it: a connection that does not reach the second one was rejected.
        listen.Use(next => async connection =>
        {
            (bool isBegun, string fault) = await BeginAsync(connection, time);
            Handshake handshake = new() { Refusal = new TlsRefusal(IsCertificate: false, fault) };
            connection.Features.Set(handshake);
            // Without a first byte, Kestrel would wait for the handshake timeout again.
            if (isBegun)
                await next(connection);
            if (!handshake.Completed)
                refused?.Invoke(connection.RemoteEndPoint as IPEndPoint, handshake.Refusal);
        });
        listen.UseHttps(new TlsHandshakeCallbackOptions
        {
            OnConnection = context => ValueTask.FromResult(ServerOptions(
                tls, protocol, required,
                reason => context.Connection.Features.Get<Handshake>()!.Refusal = new TlsRefusal(IsCertificate: true, reason))),
        });
        listen.Use(next => connection =>
        {
            connection.Features.Get<Handshake>()!.Completed = true;
            return next(connection);
        });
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

    /// <summary>Waits for the first byte without consuming it.</summary>
    /// <returns>Whether a byte arrived, and the likely fault if the handshake fails for a reason other than a certificate.</returns>
    private static async Task<(bool IsBegun, string Fault)> BeginAsync(ConnectionContext connection, TimeProvider time)
    {
        const byte handshakeRecord = 22;
        PipeReader input = connection.Transport.Input;
        using CancellationTokenSource timeout = new(SilenceMax, time);
        try
        {
            ReadResult read = await input.ReadAsync(timeout.Token);
            byte? first = read.Buffer.IsEmpty ? null : read.Buffer.FirstSpan[0];
            input.AdvanceTo(read.Buffer.Start);
            if (first is not null)
            {
                return (true, first == handshakeRecord
                    ? "it broke off the TLS handshake: it does not accept this replica's certificate, or has no TLS version in common "
                    + "with it"
                    : "it sent plaintext where a TLS handshake is expected");
            }
        }
        catch (Exception error) when (error is IOException or OperationCanceledException)
        {
            // The client has disconnected or sends nothing.
        }
        return (false, "it connected and began no TLS handshake");
    }

    private sealed class Handshake
    {
        public bool Completed { get; set; }

        public required TlsRefusal Refusal { get; set; }
    }
}
