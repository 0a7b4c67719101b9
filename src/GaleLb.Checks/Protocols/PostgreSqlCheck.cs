using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using GaleLb.State.Services;

namespace GaleLb.Checks.Protocols;

/// <summary>Logs in at PostgreSQL or PgBouncer by protocol 3.0, runs a query if the check has one, and logs out.</summary>
internal sealed class PostgreSqlCheck(CheckTarget target, Credentials credentials, CheckConnection connection)
{
    /// <summary>The codes with which a connection can begin.</summary>
    private const int Protocol3 = 196_608, CancelCode = 80_877_102, TlsCode = 80_877_103;

    /// <summary>The types of the server's messages. It can send the last three at any time.</summary>
    private const char Authentication = 'R', CancelKey = 'K', Ready = 'Z', Error = 'E', Columns = 'T', Row = 'D', Complete = 'C',
        EmptyQuery = 'I', Notice = 'N', Parameter = 'S', Notification = 'A';

    /// <summary>The types of the client's messages.</summary>
    private const char Password = 'p', Query = 'Q', Terminate = 'X';

    /// <summary>The steps of a login.</summary>
    private const int Accepted = 0, Cleartext = 3, Md5 = 5, Sasl = 10, SaslContinue = 11, SaslFinal = 12;

    private readonly ServiceCheck _check = target.Check;
    private byte[] _cancelKey = [];
    private string? _queryError;

    /// <summary>What a failure would mean now.</summary>
    private LoginOutcome _failure;
    private bool _isLoggedIn;

    /// <summary>Begins the reason if the server refuses the password.</summary>
    private string _advice = "";

    /// <summary>What another connection must send to end the query; null if none is running.</summary>
    public byte[]? CancelRequest { get; private set; }

    public async Task<CheckResult> RunAsync()
    {
        connection.Text.HideWhole(Bytes(credentials.Password));
        try
        {
            if (_check.Tls)
                await EncryptAsync();
            string database = _check.Database.Length > 0 ? _check.Database : _check.User;
            await connection.SendAsync(
                WithLength([.. Bytes(Protocol3), .. Bytes($"user\0{_check.User}\0database\0{database}\0application_name\0GaleLB\0\0")]));
            (int method, byte[] data) = await ReadStepAsync();
            if (_check.Login)
            {
                await LogInAsync(method, data);
                await QueryAndLogOutAsync();
            }
            else if (method == Accepted)
            {
                // A server that waits for a password would log this message as an error. It accepts a closed connection in silence.
                await LogOutAsync();
            }

            return CheckResult.Passed;
        }
        catch (InvalidDataException error)
        {
            string advice = _failure == LoginOutcome.Refused && !_isLoggedIn ? _advice : "";
            return CheckResult.Failed($"{target.EndPoint} {advice}{_queryError ?? error.Message}", _failure);
        }
    }

    /// <summary>Sends the <see cref="CancelRequest"/> of another connection, and waits for the server to close this one.</summary>
    /// <exception cref="InvalidDataException">The server does not offer the TLS that the check demands.</exception>
    public async Task CancelAsync(byte[] request)
    {
        if (_check.Tls)
            await EncryptAsync();
        await connection.SendAsync(request);
        await connection.ReceiveAsync();
    }

    private async Task EncryptAsync()
    {
        await connection.SendAsync(WithLength(Bytes(TlsCode)));
        await connection.ReceiveAsync();
        if (connection.Received is [(byte)'N'])
            throw new InvalidDataException("does not offer TLS, which tls = true demands");
        // Further bytes would later look as if they had been encrypted.
        if (connection.Received is not [(byte)'S'])
            throw NoMessage();
        connection.Consume(1);
        await connection.EncryptAsync(TlsOptions.For(target, credentials));
    }

    private async Task LogInAsync(int method, byte[] data)
    {
        if (method != Accepted)
        {
            await ProveAsync(method, data);
            await ReadStepAsync(Accepted);
        }

        // The server looks for the database and a free connection only now.
        while (await ReadAsync() is (not Ready, _) message)
            _cancelKey = message.Type == CancelKey ? message.Body : throw Unexpected(message);
        _isLoggedIn = true;
    }

    private Task ProveAsync(int method, byte[] data)
    {
        switch (method)
        {
            case Cleartext or Md5 or Sasl when credentials.Password.Length == 0:
                throw Refusal("asks for a password; password_file, or login = false, was expected in the check");
            case Cleartext when !_check.Tls:
                throw Refusal("asks for the password in the clear, which the check sends only with tls = true");
            case Cleartext:
                connection.Text.Hide(credentials.Password);
                return SendAsync(Password, Bytes($"{credentials.Password}\0"));
            case Md5:
                byte[] proof = Md5Hex([.. Md5Hex(Bytes(credentials.Password + _check.User)), .. data]);
                connection.Text.HideWhole(proof);
                return SendAsync(Password, [.. "md5"u8, .. proof, 0]);
            case Sasl when TextsOf(data).Contains(ScramLogin.Name, StringComparer.Ordinal):
                return ProveByScramAsync();
            default:
                throw Refusal("asks for another login method than scram-sha-256, md5 and password");
        }
    }

    private async Task ProveByScramAsync()
    {
        // The programs have no tables of Unicode, so they cannot normalize it.
        if (!Ascii.IsValid(credentials.Password))
            _advice = "may need the password after SASLprep, which the check does not apply; use ASCII or Unicode's form NFKC. It ";
        ScramLogin scram = new(credentials.Password);
        await SendAsync(Password, [.. Bytes($"{ScramLogin.Name}\0"), .. Bytes(scram.First.Length), .. Bytes(scram.First)]);
        (string answer, string confirmation) = await scram.ProveAsync(await ReadStepAsync(SaslContinue), connection.Timeout);
        connection.Text.HideWhole(Bytes(answer));
        await SendAsync(Password, Bytes(answer));
        if ((await ReadStepAsync(SaslFinal)).Split(',')[0] != confirmation)
            throw new InvalidDataException("has not proved that it knows the password");
    }

    private async Task QueryAndLogOutAsync()
    {
        SqlRows rows = new(_check.Expect, connection.Text);
        if (_check.Query.Length > 0)
            await QueryAsync(rows);
        await LogOutAsync();
        if (_queryError is not null)
            throw new InvalidDataException(_queryError);
        _failure = LoginOutcome.WrongRole;
        rows.Verify();
    }

    /// <summary>Reads on after an error, because PgBouncer discards the server's connection if a client leaves during a query.</summary>
    private async Task QueryAsync(SqlRows rows)
    {
        await SendAsync(Query, Bytes($"{_check.Query}\0"));
        CancelRequest = _cancelKey.Length > 0 ? WithLength([.. Bytes(CancelCode), .. _cancelKey]) : null;
        while (await ReadAsync() is (not Ready, _) message)
        {
            if (message.Type == Row)
                rows.Add(ValuesOf(message.Body) ?? throw Unexpected(message));
            else if (message.Type == Error)
                _queryError = TakeError(message.Body);
            else if (message.Type is not (Columns or Complete or EmptyQuery))
                throw Unexpected(message);
        }

        CancelRequest = null;
    }

    private async Task LogOutAsync()
    {
        try
        {
            await SendAsync(Terminate, []);
        }
        catch (IOException)
        {
            // The server has closed the connection first. That does not change the result.
        }
    }

    /// <summary>Splits a row: a count of two bytes, and each value after its length, which is -1 for NULL. Null if it is cut.</summary>
    private static List<byte[]?>? ValuesOf(byte[] row)
    {
        List<byte[]?> values = [];
        for (int at = 2; at < row.Length;)
        {
            if (!BinaryPrimitives.TryReadInt32BigEndian(row.AsSpan(at), out int length) || length > row.Length - at - 4)
                return null;
            values.Add(length < 0 ? null : row.AsSpan(at + 4, length).ToArray());
            at += 4 + Math.Max(0, length);
        }

        return values;
    }

    private async Task<string> ReadStepAsync(int expected)
    {
        (int step, byte[] data) = await ReadStepAsync();
        return step == expected ? Encoding.UTF8.GetString(data) : throw new InvalidDataException("sent the steps of a login out of order");
    }

    private async Task<(int Step, byte[] Data)> ReadStepAsync() => await ReadAsync() switch
    {
        (Authentication, [0, 0, 0, var step, .. var data]) => (step, data),
        var other => throw Unexpected(other),
    };

    private async Task<(char Type, byte[] Body)> ReadAsync()
    {
        while (true)
        {
            int length = await connection.ReceiveAsync(5) ? BinaryPrimitives.ReadInt32BigEndian(connection.Received[1..]) : 0;
            if (length is < 4 or >= CheckConnection.AnswerBytesMax || !await connection.ReceiveAsync(1 + length))
                throw NoMessage();
            (char type, byte[] body) = ((char)connection.Received[0], connection.Received[5..(1 + length)].ToArray());
            connection.Consume(1 + length);
            if (type is not (Notice or Parameter or Notification))
                return (type, body);
        }
    }

    private Task SendAsync(char type, byte[] body) => connection.SendAsync((byte[])[(byte)type, .. WithLength(body)]);

    private Exception NoMessage() => connection.HasTimedOut
        ? new OperationCanceledException()
        : new InvalidDataException(
            $"answered {connection.Text.Quote(connection.Received)}; a message of PostgreSQL of at most 64 KiB was expected");

    private InvalidDataException Unexpected((char Type, byte[] Body) message) => new(message.Type == Error
        ? TakeError(message.Body)
        : $"answered {connection.Text.Quote([(byte)message.Type, .. message.Body])}; another message of PostgreSQL was expected");

    private InvalidDataException Refusal(string reason)
    {
        _failure = LoginOutcome.Refused;
        return new InvalidDataException(reason);
    }

    /// <summary>Returns the description of an error. Each of its fields begins with a letter: M is the message, and C the code.</summary>
    private string TakeError(byte[] body)
    {
        _failure = DatabaseAnswers.OfPostgreSql(Field('C'), Field('M'), isLogin: !_isLoggedIn);
        return $"answered with the error {connection.Text.Quote(Bytes(Field('M')))}";

        string Field(char letter) => TextsOf(body).FirstOrDefault(text => text.StartsWith(letter), $"{letter}")[1..];
    }

    private static string[] TextsOf(byte[] body) => Encoding.UTF8.GetString(body).Split('\0');

    private static byte[] Md5Hex(byte[] data) =>
        Bytes(Convert.ToHexStringLower(CryptographicOperations.HashData(HashAlgorithmName.MD5, data)));

    private static byte[] WithLength(byte[] body) => [.. Bytes(4 + body.Length), .. body];

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    private static byte[] Bytes(int number)
    {
        byte[] bytes = new byte[4];
        BinaryPrimitives.WriteInt32BigEndian(bytes, number);
        return bytes;
    }
}
