using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using GaleLb.Executable;
using GaleLb.State.Services;

namespace GaleLb.Checks;

/// <summary>Runs the check of a service at one address.</summary>
public static class ServiceProbe
{
    /// <summary>An answer that does not contain the expected text by then is wrong.</summary>
    private const int AnswerBytesMax = 16 * 1024;

    /// <param name="own">
    /// On a node: addresses that this machine should have, and perhaps others too. They are also the source, so that no other machine
    /// answers in its place: the kernel refuses to connect from an address that is missing here.
    /// </param>
    /// <param name="expectsHeader">Whether the server expects a PROXY protocol header. A check that only connects sends none.</param>
    /// <param name="timeout">Ends the check. Never throws because of it.</param>
    public static async Task<CheckResult> RunAsync(
        ServiceCheck check, IPEndPoint target, ImmutableArray<IPAddress> own, bool expectsHeader, CancellationToken timeout)
    {
        bool isConnected = false;
        bool onlyConnects = check is { Type: CheckType.Tcp, Send: "", Expect: "" };
        using Socket socket = onlyConnects ? ProbeSocket.CreateUnseen(target.AddressFamily) : ProbeSocket.Create(target.AddressFamily);
        try
        {
            if (own.Contains(target.Address))
                socket.Bind(new IPEndPoint(target.Address, 0));
            await socket.ConnectAsync(target, timeout);
            if (onlyConnects)
                return CheckResult.Passed;
            isConnected = true;
            if (expectsHeader)
            {
                // A reset after the header can end Postfix's smtpd with an error, and Postfix then serves nobody for a minute.
                socket.LingerState = new LingerOption(false, 0);
                await socket.SendAsync(ProxyHeader.Local, timeout);
            }

            return check.Type == CheckType.Tcp
                ? await TalkAsync(check, target, socket, timeout)
                : await RequestAsync(check, target, socket, timeout);
        }
        catch (SocketException error)
        {
            // Only the machine itself can refuse or reset a connection. Other errors come from the network.
            bool hasAnswered = isConnected || error.SocketErrorCode is SocketError.ConnectionRefused or SocketError.ConnectionReset;
            return new CheckResult(hasAnswered ? CheckOutcome.Failed : CheckOutcome.Unreached, $"connecting to {target}: {error.Message}");
        }
        catch (OperationCanceledException)
        {
            return isConnected
                ? new CheckResult(CheckOutcome.Failed, $"{target} accepted a connection, but did not answer in time")
                : new CheckResult(CheckOutcome.Unreached, $"connecting to {target}: no answer in time");
        }
        catch (Exception error) when (error is IOException or AuthenticationException)
        {
            return new CheckResult(CheckOutcome.Failed, $"{target}: {error.Message}");
        }
    }

    private static async Task<CheckResult> TalkAsync(ServiceCheck check, IPEndPoint target, Socket socket, CancellationToken timeout)
    {
        await using NetworkStream stream = new(socket);
        if (check.Send.Length > 0)
            await stream.WriteAsync(Encoding.UTF8.GetBytes(check.Send), timeout);
        byte[] expected = Encoding.UTF8.GetBytes(check.Expect);
        string answer = await ReadAsync(stream, received => received.IndexOf(expected) >= 0, timeout);
        return answer.Contains(Encoding.Latin1.GetString(expected), StringComparison.Ordinal)
            ? CheckResult.Passed
            : new CheckResult(CheckOutcome.Failed, $"{target} answered {Quote(answer)}; {Quote(check.Expect)} was expected");
    }

    private static async Task<CheckResult> RequestAsync(ServiceCheck check, IPEndPoint target, Socket socket, CancellationToken timeout)
    {
        await using NetworkStream plain = new(socket);
        string host = check.Host.Length > 0 ? check.Host : target.Address.ToString();
        await using SslStream? secure = check.Type == CheckType.Https ? await EncryptAsync(check, host, plain, timeout) : null;
        Stream stream = secure is null ? plain : secure;
        string scheme = secure is null ? Uri.UriSchemeHttp : Uri.UriSchemeHttps;
        // An address of IPv6 has brackets, and the default port is omitted (RFC 9110).
        string named = check.Host.Length == 0 && target.AddressFamily == AddressFamily.InterNetworkV6 ? $"[{host}]" : host;
        if (target.Port != (secure is null ? 80 : 443))
            named += $":{target.Port}";
        await stream.WriteAsync(
            Encoding.ASCII.GetBytes(
                $"GET {check.Path} HTTP/1.1\r\nHost: {named}\r\nUser-Agent: GaleLB\r\nAccept: */*\r\nConnection: close\r\n\r\n"), timeout);
        string answer = await ReadAsync(stream, received => received.IndexOf("\r\n"u8) >= 0, timeout);
        string[] words = answer.Split('\r')[0].Split(' ', 3);
        string url = $"{scheme}://{target}{check.Path}";
        if (words.Length < 2 || !words[0].StartsWith("HTTP/", StringComparison.Ordinal)
            || !ushort.TryParse(words[1], NumberStyles.None, CultureInfo.InvariantCulture, out ushort status))
        {
            return new CheckResult(CheckOutcome.Failed, $"{url} answered {Quote(answer)}, which is not HTTP");
        }

        if (status == check.DrainStatus)
            return new CheckResult(CheckOutcome.Draining, $"{url} answered {status}, which is drain_status");
        return status >= check.StatusFirst && status <= check.StatusLast
            ? CheckResult.Passed
            : new CheckResult(
                CheckOutcome.Failed,
                $"{url} answered {status}; {check.StatusText.Replace("-", " to ", StringComparison.Ordinal)} was expected");
    }

    private static async Task<SslStream> EncryptAsync(ServiceCheck check, string host, NetworkStream plain, CancellationToken timeout)
    {
        SslStream secure = new(plain);
        SslClientAuthenticationOptions options = new()
        {
            TargetHost = host,
            CertificateChainPolicy = check.Verify ? OfflineChainPolicy.TrustingTheSystem() : OfflineChainPolicy.TrustingNobody(),
            // Verification is off if the operator says so, or if a node checks itself.
            RemoteCertificateValidationCallback = (_, _, chain, errors) =>
                !check.Verify || errors == SslPolicyErrors.None ? true : throw new AuthenticationException(Describe(host, chain, errors)),
        };
        await secure.AuthenticateAsClientAsync(options, timeout);
        return secure;
    }

    private static string Describe(string host, X509Chain? chain, SslPolicyErrors errors)
    {
        if (chain is null || errors.HasFlag(SslPolicyErrors.RemoteCertificateNotAvailable))
            return "the server sent no certificate";
        if (!errors.HasFlag(SslPolicyErrors.RemoteCertificateChainErrors))
            return $"the server's certificate is not valid for {host}";
        X509ChainStatusFlags faults = chain.ChainStatus.Aggregate(X509ChainStatusFlags.NoError, (all, one) => all | one.Status);
        return faults.HasFlag(X509ChainStatusFlags.PartialChain)
            ? $"the issuer {Quote(chain.ChainElements[^1].Certificate.Issuer)} is unknown; expected a server that sends its intermediate "
            + "certificates, and an authority that this machine trusts"
            : $"the server's certificate is not accepted: {faults}";
    }

    /// <summary>Reads until the answer is complete, the server has closed the connection, or the answer is too long.</summary>
    private static async Task<string> ReadAsync(Stream stream, Func<ReadOnlySpan<byte>, bool> isComplete, CancellationToken timeout)
    {
        byte[] buffer = new byte[512];
        int length = 0;
        while (!isComplete(buffer.AsSpan(0, length)) && length < AnswerBytesMax)
        {
            if (length == buffer.Length)
                Array.Resize(ref buffer, 2 * length);
            int read = await stream.ReadAsync(buffer.AsMemory(length), timeout);
            if (read == 0)
                break;
            length += read;
        }

        return Encoding.Latin1.GetString(buffer, 0, length);
    }

    private static string Quote(string text)
    {
        string shown = string.Concat(text.Take(60).Select(c => char.IsControl(c) ? '.' : c));
        return text.Length == 0 ? "nothing" : $"\"{shown}{(text.Length > shown.Length ? "…" : "")}\"";
    }
}
