using System.Security.Cryptography;
using System.Text;
using GaleLb.Checks;
using GaleLb.Node.Tests.Support;
using GaleLb.State.Services;

namespace GaleLb.Node.Tests.Checks;

/// <summary>Plays a server, which verifies passwords from their stored hashes as real ones do. Each character stands for a byte.</summary>
public sealed class MySqlProbeTests : IDisposable
{
    private const string Nonce = "12345678abcdefghijkl", Ok = "\0\0\0\u0002\0\0\0", End = "\u00fe\0\0\u0002\0";
    private const string Native = "mysql_native_password", Sha2 = "caching_sha2_password";

    private static readonly ServiceCheck Login = new() { Type = CheckType.MySql, User = "check", PasswordFile = "db" };

    private readonly ProbedServer _server = new();
    private byte _sequence;

    public MySqlProbeTests() => _server.WriteSecret("db", "mypass");

    public void Dispose() => _server.Dispose();

    [Fact]
    public async Task Run_ServerAsksForTheNativeMethod_LogsInAndOut()
    {
        await GreetAsync(Login, Sha2);
        await SendAsync($"\u00fe{Native}\0{Nonce.ToUpperInvariant()}\0");

        // The result of PASSWORD('mypass').
        byte[] stored = Convert.FromHexString("6C8989366EAF75BB670AD8EA7A7FC1176A95CEF4");
        byte[] mask = Sha1([.. Bytes(Nonce.ToUpperInvariant()), .. stored]);
        Sha1([.. Bytes(await ReceiveAsync()).Zip(mask, (a, b) => (byte)(a ^ b))]).Should().Equal(stored);
        await SendAsync(Ok);

        (await ReceiveAsync(isCommand: true)).Should().Be("\u0001");
        (await _server.Result).Should().Be(CheckResult.Passed);

        static byte[] Sha1(byte[] data) => CryptographicOperations.HashData(HashAlgorithmName.SHA1, data);
    }

    [Fact]
    public async Task Run_PasswordNotInTheServersCache_SendsItEncrypted()
    {
        using RSA key = RSA.Create(2048);
        (await GreetAsync(Login, Sha2)).Should().StartWith("check\0\u0020").And.EndWith($"{Sha2}\0");
        await SendAsync("\u0001\u0004");
        (await ReceiveAsync()).Should().Be("\u0002");
        await SendAsync("\u0001" + key.ExportSubjectPublicKeyInfoPem());

        key.Decrypt(Bytes(await ReceiveAsync()), RSAEncryptionPadding.OaepSHA1).Zip(Nonce, (a, b) => (char)(a ^ b))
            .Should().Equal("mypass\0");
        await SendAsync(Ok);
        (await _server.Result).Should().Be(CheckResult.Passed);
    }

    [Theory]
    [InlineData("\u00ff\u0015\u0004#28000Access denied for mypass", "answered with error 1045, \"Access denied for ***\"")]
    [InlineData("\u00femysql_clear_password\0", "asks for the login method \"mysql_clear_*\"; *")]
    public async Task Run_LoginRefused_ShowsWhy(string answer, string detail)
    {
        await GreetAsync(Login, Native);
        await SendAsync(answer);

        (await _server.Result).Detail.Should().Match($"{_server.EndPoint} {detail}").And.NotContain("mypass");
        (await _server.ReadAsync()).Should().BeEmpty();
    }

    [Theory]
    [InlineData("\u0007Primary", "")]
    [InlineData("\u000bnon-Primary", "answered the query with NULL, \"non-Primary\"; \"Primary\" was expected")]
    [InlineData("\u0020short", "a packet of MySQL was expected")]
    public async Task Run_Query_ComparesWholeValuesAndLogsOut(string value, string detail)
    {
        await GreetAsync(Login with { Query = "SHOW STATUS", Expect = "Primary" }, Native);
        await SendAsync(Ok);
        (await ReceiveAsync(isCommand: true)).Should().Be("\u0003SHOW STATUS");

        await SendAsync("\u0002", "\u0007Primary", "\u0003def", End, "\u00fb" + value, End);

        (await ReceiveAsync(isCommand: true)).Should().Be("\u0001");
        CheckResult result = await _server.Result;
        result.Detail.Should().EndWith(detail);
        result.Outcome.Should().Be(detail.Length == 0 ? CheckOutcome.Passed : CheckOutcome.Failed);
    }

    [Fact]
    public async Task Run_SlowServer_FailsAtTheTimeoutAndStillLogsOut()
    {
        await GreetAsync(Login, Native);

        (await _server.TimeOutAsync()).Detail.Should().EndWith("did not answer in time");

        await SendAsync(Ok);
        (await ReceiveAsync(isCommand: true)).Should().Be("\u0001");
    }

    [Fact]
    public async Task Run_AnotherProtocol_ShowsItsGreeting()
    {
        await _server.BeginAsync(Login);

        (await _server.EndAsync("SSH-2.0")).Detail.Should().EndWith("answered \"SSH-2.0\"; a packet of MySQL was expected");
    }

    private static byte[] Bytes(string text) => Encoding.Latin1.GetBytes(text);

    /// <summary>Returns the client's answer from its user name on.</summary>
    private async Task<string> GreetAsync(ServiceCheck check, string method)
    {
        await _server.BeginAsync(check);
        await SendAsync(
            $"\n8.0\0\u0001\0\0\0{Nonce[..8]}\0\u00ff\u00f7-\u0002\0\u00ff\u0081\u0015{new string('\0', 10)}{Nonce[8..]}\0{method}\0");
        return (await ReceiveAsync())[32..];
    }

    private Task SendAsync(params string[] packets) =>
        _server.WriteAsync(string.Concat(packets.Select(p => $"{(char)(p.Length & 0xFF)}{(char)(p.Length >> 8)}\0{(char)_sequence++}{p}")));

    private async Task<string> ReceiveAsync(bool isCommand = false)
    {
        byte[] head = new byte[4];
        await _server.Stream.ReadExactlyAsync(head);
        head[3].Should().Be(isCommand ? (byte)0 : _sequence);
        _sequence = (byte)(head[3] + 1);
        byte[] payload = new byte[head[0] | (head[1] << 8)];
        await _server.Stream.ReadExactlyAsync(payload);
        return Encoding.Latin1.GetString(payload);
    }
}
