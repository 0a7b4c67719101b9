using System.Buffers.Binary;
using System.Text;
using GaleLb.State.Services;

namespace GaleLb.Checks.Protocols;

/// <summary>
/// Logs in at MySQL or MariaDB, runs a query if the check has one, and logs out. These servers count connections that end otherwise, and
/// block the address after some of them.
/// </summary>
internal sealed class MySqlCheck(CheckTarget target, Credentials credentials, CheckConnection connection, MySqlProgress progress)
{
    /// <summary>CLIENT_LONG_PASSWORD, CLIENT_PROTOCOL_41, CLIENT_SECURE_CONNECTION and CLIENT_PLUGIN_AUTH.</summary>
    private const uint Capabilities = 0x1 | 0x200 | 0x8000 | 0x80000;
    private const byte ProtocolVersion = 10, Utf8Mb4 = 45;
    private const byte Ok = 0x00, MoreData = 0x01, Null = 0xFB, EndOrSwitch = 0xFE, Error = 0xFF;
    private const byte Quit = 0x01, Query = 0x03;

    /// <summary>The messages of caching_sha2_password.</summary>
    private const byte AskForKey = 2, PasswordIsCached = 3, PasswordIsNeeded = 4;

    private const int NonceBytes = 20;

    /// <summary>A user of MariaDB can have several login methods, and each of them can ask several times.</summary>
    private const int LoginStepsMax = 32;

    /// <summary>
    /// The errors with which MariaDB ends the handshake itself, which it counts whatever the client does: a bad handshake, a PROXY header
    /// that it does not accept, packets out of order, a login method that is too old (two), a lack of TLS, and max_password_errors.
    /// </summary>
    private static readonly int[] CountedErrors = [1043, 1130, 1156, 1251, 1275, 3159, 4150];

    private byte _sequence;

    /// <summary>What a failure would mean now.</summary>
    private LoginOutcome _failure;

    public async Task<CheckResult> RunAsync()
    {
        // The server never gets the password as a text. What looks like a piece of it is a word of the server.
        connection.Text.HideWhole(Encoding.UTF8.GetBytes(credentials.Password));
        try
        {
            await LogInAsync();
            (progress.IsLoggedIn, progress.IsCounted, progress.Obstacle) = (true, false, null);
            try
            {
                if (target.Check.Query.Length > 0)
                    await QueryAsync(target.Check);
            }
            finally
            {
                if (!connection.HasTimedOut)
                    await CommandAsync([Quit]);
            }

            return CheckResult.Passed;
        }
        catch (InvalidDataException error)
        {
            return CheckResult.Failed($"{target.EndPoint} {progress.Obstacle ?? error.Message}", _failure);
        }
    }

    private async Task LogInAsync()
    {
        byte[] greeting = await ReadAsync();
        // The server's version ends with a zero. The nonce follows in two parts, and then the name of the login method.
        int at = Array.IndexOf(greeting, (byte)0) + 1;
        if (greeting[0] != ProtocolVersion || at == 0 || greeting.Length < at + 44)
            throw Unexpected(greeting);
        progress.IsCounted = true;
        byte[] nonce = [.. greeting.AsSpan(at + 4, 8), .. greeting.AsSpan(at + 31, NonceBytes - 8)];
        string method = TextAt(greeting, at + 44) == MySqlPassword.CachingSha2 ? MySqlPassword.CachingSha2 : MySqlPassword.Native;
        byte[] proof = Prove(method, nonce), head = new byte[32];
        BinaryPrimitives.WriteUInt32LittleEndian(head, Capabilities);
        BinaryPrimitives.WriteUInt32LittleEndian(head.AsSpan(4), CheckConnection.AnswerBytesMax);
        head[8] = Utf8Mb4;
        byte[] user = Encoding.UTF8.GetBytes(target.Check.User);
        await SendAsync([.. head, .. user, 0, (byte)proof.Length, .. proof, .. Encoding.ASCII.GetBytes(method), 0]);
        byte[] answer;
        for (int step = 1; (answer = await ReadAsync())[0] != Ok; step++)
        {
            if (answer[0] == EndOrSwitch)
                (method, nonce) = ReadSwitch(answer);
            if (step == LoginStepsMax || !await ReplyAsync(answer, method, nonce))
                throw Unexpected(answer);
        }
    }

    /// <summary>A request without a name is one for the method before MySQL 4.1.</summary>
    private static (string Method, byte[] Nonce) ReadSwitch(byte[] request)
    {
        string method = request.Length == 1 ? MySqlPassword.Old : TextAt(request, 1);
        return (method, [.. request.Skip(method.Length + 2).Take(NonceBytes)]);
    }

    /// <summary>Answers a packet of the login. Returns false if it has no place there.</summary>
    private async Task<bool> ReplyAsync(byte[] packet, string method, byte[] nonce)
    {
        if (method is not (MySqlPassword.Native or MySqlPassword.CachingSha2))
        {
            progress.Obstacle = $"asks for the login method {connection.Text.Quote(Encoding.Latin1.GetBytes(method))}; "
                + $"{MySqlPassword.Native} or {MySqlPassword.CachingSha2} was expected";
            await SendAsync(MySqlPassword.Decline(method));
            return true;
        }

        switch (packet)
        {
            case [EndOrSwitch, ..] when nonce.Length == NonceBytes:
                progress.Obstacle = null;
                await SendAsync(Prove(method, nonce));
                return true;
            case [MoreData, PasswordIsCached]:
                return true;
            case [MoreData, PasswordIsNeeded]:
                await SendAsync([AskForKey]);
                string key = Encoding.ASCII.GetString((await ReadAsync()).AsSpan(1));
                byte[]? encrypted = MySqlPassword.Encrypt(credentials.Password, nonce, key);
                progress.Obstacle = encrypted is null ? "sent no public key that can encrypt the password" : null;
                await SendAsync(encrypted ?? MySqlPassword.Decline(method));
                return true;
            default:
                return false;
        }
    }

    private byte[] Prove(string method, byte[] nonce)
    {
        byte[] proof = MySqlPassword.Prove(method, credentials.Password, nonce);
        connection.Text.HideWhole(proof);
        return proof;
    }

    private async Task QueryAsync(ServiceCheck check)
    {
        await CommandAsync([Query, .. Encoding.UTF8.GetBytes(check.Query)]);
        SqlRows rows = new(check.Expect, connection.Text);
        // The descriptions of the columns and the rows each end with a marker.
        for (int ends = (await ReadAsync())[0] == Ok ? 2 : 0; ends < 2;)
        {
            byte[] packet = await ReadAsync();
            if (packet is [EndOrSwitch, ..] and { Length: < 9 })
                ends++;
            else if (ends == 1)
                rows.Add(ValuesOf(packet));
        }

        _failure = LoginOutcome.WrongRole;
        rows.Verify();
    }

    /// <summary>Splits a row. Each value begins with its length, in one byte or, after 0xFC, in two. Longer ones do not fit.</summary>
    private List<byte[]?> ValuesOf(byte[] row)
    {
        List<byte[]?> values = [];
        for (ReadOnlySpan<byte> rest = row; !rest.IsEmpty;)
        {
            (int start, int length) = rest switch
            {
                [< Null and var small, ..] => (1, small),
                [Null, ..] => (1, 0),
                [0xFC, var low, var high, ..] => (3, low | (high << 8)),
                _ => throw Unexpected(row),
            };
            if (rest.Length < start + length)
                throw Unexpected(row);
            values.Add(rest[0] == Null ? null : rest.Slice(start, length).ToArray());
            rest = rest[(start + length)..];
        }

        return values;
    }

    private Task CommandAsync(byte[] payload)
    {
        _sequence = 0;
        return SendAsync(payload);
    }

    private Task SendAsync(byte[] payload) =>
        connection.SendAsync((byte[])[(byte)payload.Length, (byte)(payload.Length >> 8), 0, _sequence++, .. payload]);

    /// <summary>Returns the payload of the next packet, which is not empty.</summary>
    /// <exception cref="InvalidDataException">The server reports an error, or sends something else.</exception>
    private async Task<byte[]> ReadAsync()
    {
        int length = await connection.ReceiveAsync(4) ? BinaryPrimitives.ReadInt32LittleEndian(connection.Received) & 0xFFFFFF : 0;
        if (length is 0 or > CheckConnection.AnswerBytesMax || !await connection.ReceiveAsync(4 + length))
            throw connection.HasTimedOut ? new OperationCanceledException() : Unexpected(connection.Received);

        _sequence = (byte)(connection.Received[3] + 1);
        byte[] payload = connection.Received.Slice(4, length).ToArray();
        connection.Consume(4 + length);
        if (payload is not [Error, var low, var high, .. var message])
            return payload;
        // '#' and an SQL state of five characters may precede the text.
        byte[] text = message is [(byte)'#', _, _, _, _, _, .. var rest] ? rest : message;
        int code = low | (high << 8);
        _failure = DatabaseAnswers.OfMySql(code, isGreeting: _sequence == 1);
        progress.IsCounted &= CountedErrors.Contains(code);
        throw new InvalidDataException($"answered with error {code}, {connection.Text.Quote(text)}");
    }

    private InvalidDataException Unexpected(ReadOnlySpan<byte> bytes) =>
        new($"answered {connection.Text.Quote(bytes)}; a packet of MySQL was expected");

    private static string TextAt(byte[] packet, int start) => Encoding.Latin1.GetString(packet.AsSpan(start)).Split('\0')[0];
}
