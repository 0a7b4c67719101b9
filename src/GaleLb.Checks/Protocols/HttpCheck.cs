using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using GaleLb.State.Services;

namespace GaleLb.Checks.Protocols;

/// <summary>Sends one request of HTTP/1.1 (RFC 9112), and judges the status and the body of the answer.</summary>
internal static class HttpCheck
{
    public static async Task<CheckResult> RunAsync(CheckTarget target, Credentials credentials, CheckConnection connection)
    {
        ServiceCheck check = target.Check;
        string url = $"{check.TypeName}://{target.EndPoint}{InlineSecrets.Mask(check.Path)}";
        foreach (string secret in InlineSecrets.InRequest(check).Append(credentials.Password))
            connection.Text.Hide(secret);
        await connection.SendAsync(Encoding.UTF8.GetBytes(Request(target, credentials, connection.Text)));
        connection.ServerCloses = true;
        ushort? status;
        // Interim answers, such as 103, precede the final one. A check that expects one ends there.
        while ((status = await ReadStatusAsync(connection)) is >= 100 and < 200 and not 101
            && !(check.StatusLast < 200 && status >= check.StatusFirst))
        {
            await ReadHeadersAsync(connection);
        }

        if (status is null)
        {
            return connection.HasTimedOut && connection.Received.IsEmpty
                ? CheckResult.Late(target.EndPoint, isUdp: false)
                : CheckResult.Failed($"{url} answered {connection.Text.Quote(connection.Received)}, which is not HTTP");
        }

        if (check.DrainStatus != 0 && status == check.DrainStatus)
            return new CheckResult(CheckOutcome.Draining, $"{url} answered {status}, which is drain_status") { HasOtherAnswer = true };
        if (status < check.StatusFirst || status > check.StatusLast)
        {
            return CheckResult.OtherAnswer(
                $"{url} answered {status}; {check.StatusText.Replace("-", " to ", StringComparison.Ordinal)} was expected");
        }

        if (check.Expect.Length == 0)
            return CheckResult.Passed;
        byte[] expected = Encoding.UTF8.GetBytes(check.Expect);
        (long length, bool isChunked) = await ReadHeadersAsync(connection);
        using MemoryStream body = new();
        if (status is not (204 or 304) && await (isChunked ? FindInChunksAsync() : FindAsync(length)))
            return CheckResult.Passed;
        string found = body.Length == 0 ? "no body" : $"the body {connection.Text.Quote(body.ToArray())}";
        return CheckResult.OtherAnswer(
            $"{url} answered {status} with {found}{(connection.HasTimedOut ? " until the timeout" : "")}; "
            + $"{AnswerText.Quote(check.Expect)} was expected{(body.Length >= CheckConnection.AnswerBytesMax ? " within 64 KiB" : "")}");

        // Adds so many bytes to the body, or fewer if it has the expected text before.
        async Task<bool> FindAsync(long count)
        {
            while (count > 0 && body.Length < CheckConnection.AnswerBytesMax && await connection.ReceiveAsync(1))
            {
                int part = (int)Math.Min(count, connection.Received.Length), from = (int)Math.Max(0, body.Length - expected.Length);
                body.Write(connection.Received[..part]);
                connection.Consume(part);
                count -= part;
                if (body.GetBuffer().AsSpan(from..(int)body.Length).IndexOf(expected) >= 0)
                    return true;
            }

            return false;
        }

        async Task<bool> FindInChunksAsync()
        {
            while (await ReadLineAsync(connection) is { } line
                && uint.TryParse(line.Split(';')[0], NumberStyles.HexNumber, CultureInfo.InvariantCulture, out uint size) && size > 0)
            {
                if (await FindAsync(size))
                    return true;
                if (body.Length >= CheckConnection.AnswerBytesMax || await ReadLineAsync(connection) is not "")
                    break;
            }

            return false;
        }
    }

    /// <summary>An address of IPv6 has brackets, and the default port is omitted (RFC 9110).</summary>
    public static string AuthorityOf(CheckTarget target)
    {
        (ServiceCheck check, IPEndPoint server) = target;
        string host = check.Host;
        if (host.Length == 0)
            host = server.AddressFamily == AddressFamily.InterNetworkV6 ? $"[{server.Address}]" : server.Address.ToString();
        int defaultPort = check.UsesTls ? 443 : 80;
        return server.Port == defaultPort ? host : $"{host}:{server.Port}";
    }

    private static string Request(CheckTarget target, Credentials credentials, AnswerText answers)
    {
        ServiceCheck check = target.Check;
        OrderedDictionary<string, string> headers = new(StringComparer.OrdinalIgnoreCase)
        {
            ["Host"] = AuthorityOf(target),
            ["User-Agent"] = "GaleLB",
            ["Accept"] = "*/*",
            ["Connection"] = "close",
        };
        if (check.Method is "POST" or "PUT" or "PATCH")
            headers["Content-Length"] = "0";
        if (check.User.Length > 0)
        {
            string token = Convert.ToBase64String(Encoding.UTF8.GetBytes($"{check.User}:{credentials.Password}"));
            answers.Hide(token);
            headers["Authorization"] = $"Basic {token}";
        }

        foreach (CheckHeader header in check.Headers)
            headers[header.Name] = credentials.Fill(header.Value);
        return $"{check.Method} {check.Path} HTTP/1.1\r\n{string.Concat(headers.Select(h => $"{h.Key}: {h.Value}\r\n"))}\r\n";
    }

    /// <summary>Returns null if the next line is no status line. That line stays unread.</summary>
    private static async Task<ushort?> ReadStatusAsync(CheckConnection connection)
    {
        int length = await FindLineEndAsync(connection);
        if (length < 0 && connection.HasTimedOut)
            return null;
        ReadOnlySpan<byte> line = length < 0 ? connection.Received : connection.Received[..length];
        if (Encoding.Latin1.GetString(line).TrimEnd('\r').Split(' ', 3) is not [var version, var code, ..]
            || !version.StartsWith("HTTP/", StringComparison.Ordinal)
            || !ushort.TryParse(code, NumberStyles.None, CultureInfo.InvariantCulture, out ushort status))
        {
            return null;
        }

        connection.Consume(length < 0 ? line.Length : length + 1);
        return status;
    }

    /// <summary>Reads the headers up to the empty line, and returns how the body ends.</summary>
    private static async Task<(long Length, bool IsChunked)> ReadHeadersAsync(CheckConnection connection)
    {
        (long length, bool isChunked) = (long.MaxValue, false);
        while (await ReadLineAsync(connection) is { Length: > 0 } line)
        {
            if (line.ToLowerInvariant().Split(':', 2, StringSplitOptions.TrimEntries) is not [var name, var value])
                continue;
            isChunked |= name == "transfer-encoding" && value.EndsWith("chunked", StringComparison.Ordinal);
            if (name == "content-length" && long.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out long given))
                length = given;
        }

        return (length, isChunked);
    }

    /// <summary>Returns the next line, which may end without a carriage return; null if none arrives.</summary>
    private static async Task<string?> ReadLineAsync(CheckConnection connection)
    {
        int length = await FindLineEndAsync(connection);
        if (length < 0)
            return null;
        string line = Encoding.Latin1.GetString(connection.Received[..length]).TrimEnd('\r');
        connection.Consume(length + 1);
        return line;
    }

    /// <summary>Waits for a line feed, and returns its position; -1 if none arrives.</summary>
    private static async Task<int> FindLineEndAsync(CheckConnection connection)
    {
        int at;
        while ((at = connection.Received.IndexOf((byte)'\n')) < 0)
        {
            if (!await connection.ReceiveAsync())
                break;
        }

        return at;
    }
}
