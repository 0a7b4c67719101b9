using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using GaleLb.State.Services;

namespace GaleLb.Checks.Tests.Protocols;

/// <summary>Plays a server, which verifies passwords from their stored hashes as real ones do. Each character stands for a byte.</summary>
public sealed class MySqlCheckTests : IDisposable
{
    private const string Nonce = "12345678abcdefghijkl", Ok = "\0\0\0\u0002\0\0\0", End = "\u00fe\0\0\u0002\0";
    private const string Native = "mysql_native_password", Sha2 = "caching_sha2_password";

    private static readonly ServiceCheck Login = new() { Type = CheckType.MySql, User = "check", PasswordFile = "db" };

    private readonly ManualTime _time = new();
    private readonly ProbedServer _server;
    private byte _sequence;
    private int _logins;

    public MySqlCheckTests()
    {
        _server = new ProbedServer(_time);
        _server.WriteSecret("db", "mypass");
    }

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
    [InlineData("Access denied for mypass", "Access denied for ***")]
    [InlineData("Access denied for 'mypa' (using password: YES)", null)]
    [InlineData("Access denied for mypas", null)]
    public async Task Run_LoginRefused_ShowsWhy(string message, string? shown)
    {
        await GreetAsync(Login, Native);
        await SendAsync(Error(1045, message));

        (await _server.Result).Detail.Should().Be($"{_server.EndPoint} answered with error 1045, \"{shown ?? message}\"");
        (await _server.ReadAsync()).Should().BeEmpty();
    }

    [Theory]
    [InlineData(1040, true, LoginOutcome.Full)]
    [InlineData(1226, false, LoginOutcome.Full)]
    [InlineData(1045, false, LoginOutcome.Refused)]
    [InlineData(1130, true, LoginOutcome.Refused)]
    [InlineData(1130, false, LoginOutcome.Failed)]
    [InlineData(1047, false, LoginOutcome.Failed)]
    public async Task Run_Error_SaysWhetherTheServerWorks(int code, bool isGreeting, LoginOutcome outcome)
    {
        await (isGreeting ? _server.BeginAsync(Login) : GreetAsync(Login, Native));
        await _server.WriteAsync(Packet(Error(code), (byte)(isGreeting ? 0 : 2)));

        (await _server.Result).Login.Should().Be(outcome);
    }

    /// <summary>The lengths are those with which MariaDB counts a wrong password, and no error of the handshake.</summary>
    [Theory]
    [InlineData($"client_ed25519\0{Nonce}123456789012", "client_ed25519", 64)]
    [InlineData("", "mysql_old_password", 9)]
    [InlineData("mysql_clear_password\0", "mysql_clear_password", 1)]
    [InlineData($"parsec\0{Nonce}123456789012", "parsec", 1)]
    public async Task Run_UnknownMethod_LetsTheServerRefuseTheLogin(string request, string method, int bytes)
    {
        await GreetAsync(Login, Native);
        await SendAsync("\u00fe" + request);

        (await ReceiveAsync()).Should().Be(new string('\0', bytes));
        await SendAsync(Error(1045));
        (await _server.Result).Detail.Should().EndWith($"asks for the login method \"{method}\"; {Native} or {Sha2} was expected");
    }

    [Fact]
    public async Task Run_UnknownMethodThatAsksAgainAndThenAKnownOne_LogsIn()
    {
        await GreetAsync(Login, Native);
        foreach (string request in (string[])["\u00fedialog\0\u0004Password:", "\u0004Code:"])
        {
            await SendAsync(request);
            (await ReceiveAsync()).Should().Be("\0");
        }

        await SendAsync($"\u00fe{Native}\0{Nonce}\0");
        (await ReceiveAsync()).Should().HaveLength(20);
        await SendAsync(Ok);

        (await _server.Result).Should().Be(CheckResult.Passed);
    }

    [Fact]
    public async Task Run_UnknownMethodWhoseRefusalTakesLong_NamesItAtTheTimeout()
    {
        await GreetAsync(Login, Native);
        await SendAsync("\u00fedialog\0");
        await ReceiveAsync();

        (await _server.TimeOutAsync()).Detail.Should().Contain("asks for the login method \"dialog\"");
    }

    [Fact]
    public async Task Run_UnusableKey_LetsTheServerRefuseTheLogin()
    {
        await GreetAsync(Login, Sha2);
        await SendAsync("\u0001\u0004");
        await ReceiveAsync();
        await SendAsync("\u0001no key");

        (await ReceiveAsync()).Should().Be("\0");
        await SendAsync(Error(1045));
        (await _server.Result).Detail.Should().EndWith("sent no public key that can encrypt the password");
    }

    [Theory]
    [InlineData(4150, true)]
    [InlineData(0, true)]
    [InlineData(1045, false)]
    [InlineData(1040, false)]
    public async Task Run_LoginFailsAgainAndAgain_PausesLongerAndLongerIfTheServerCountsIt(int code, bool isCounted)
    {
        foreach (double seconds in (double[])[0, 0, 0, 1, 1.5])
        {
            _time.Advance(TimeSpan.FromSeconds(seconds));
            await GreetAsync(Login, Native);
            await SendAsync(code == 0 ? "?" : Error(code));
            (await _server.Result).Detail.Contains("max_connect_errors", StringComparison.Ordinal).Should().Be(isCounted && _logins >= 3);
        }

        _time.Advance(TimeSpan.FromSeconds(2));
        (await ConnectsAsync(Login with { User = "other" })).Should().BeTrue();
        (await ConnectsAsync(Login)).Should().Be(!isCounted);
        _time.Advance(TimeSpan.FromSeconds(0.25));
        (await ConnectsAsync(Login)).Should().BeTrue();
    }

    [Fact]
    public async Task Run_ManyChecksOfOneServerFail_ShareOnePauseUntilOneLogsIn()
    {
        ServiceCheck[] checks = [.. Enumerable.Range(1, 15).Select(number => Login with { User = $"user-{number}" })];
        foreach (ServiceCheck check in checks)
            await FailAsync(check);
        (await ConnectsAsync(checks[0])).Should().BeFalse();

        _time.Advance(TimeSpan.FromSeconds(1));
        await FailAsync(checks[7]);

        _time.Advance(TimeSpan.FromSeconds(1.25));
        foreach (ServiceCheck check in checks)
            (await ConnectsAsync(check)).Should().BeFalse();
        _time.Advance(TimeSpan.FromSeconds(0.25));
        await GreetAsync(checks[3], Native);
        (await ConnectsAsync(checks[4])).Should().BeFalse("one login is under way");
        await SendAsync(Ok);
        (await _server.Result).Should().Be(CheckResult.Passed);
        (await ConnectsAsync(checks[0])).Should().BeTrue();

        async Task FailAsync(ServiceCheck check)
        {
            await GreetAsync(check, Native);
            await SendAsync(Error(4150));
            (await _server.Result).Outcome.Should().Be(CheckOutcome.Failed);
        }
    }

    [Fact]
    public async Task Run_StoppedServer_GetsFourLoginsThatWaitForIt()
    {
        List<Socket> waiting = [];
        for (int i = 0; i < 4; i++)
        {
            using CancellationTokenSource timeout = new();
            (Task<CheckResult> result, Socket? accepted) = await _server.TryAsync(Login, timeout.Token);
            waiting.Add(accepted!);
            // The answer shows that the check is connected.
            await accepted!.SendAsync(Bytes(Packet(Greeting(Native), 0)));
            await accepted.ReceiveAsync(new byte[1024]);
            await timeout.CancelAsync();
            await result;
        }

        _time.Advance(TimeSpan.FromMinutes(1));

        (await ConnectsAsync(Login)).Should().BeFalse();
        foreach (Socket socket in waiting)
        {
            using NetworkStream stream = new(socket, ownsSocket: true);
            await stream.WriteAsync(Bytes(Packet(Ok, 2)));
            byte[] quit = new byte[5];
            await stream.ReadExactlyAsync(quit);
            quit.Should().Equal(1, 0, 0, 0, 1);
        }
    }

    [Theory]
    [InlineData("\u0007Primary", "")]
    [InlineData("\u000bnon-Primary", "answered the query with NULL, \"non-Primary\"; \"Primary\" was expected")]
    [InlineData("\u0020short", "a packet of MySQL was expected")]
    [InlineData("\u00fc\u0007\0Primary", "")]
    [InlineData("\u00fc\u0007", "a packet of MySQL was expected")]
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
    public async Task Run_ServerClosesWithoutAnAnswer_IsNoTimeout()
    {
        await GreetAsync(Login, Native);

        (await _server.EndAsync("")).Detail.Should().EndWith("a packet of MySQL was expected");
    }

    [Fact]
    public async Task Run_AnotherProtocol_ShowsItsGreeting()
    {
        await _server.BeginAsync(Login);

        (await _server.EndAsync("SSH-2.0")).Detail.Should().EndWith("answered \"SSH-2.0\"; a packet of MySQL was expected");
    }

    [Theory]
    [InlineData("\t8.0\0", 60)]
    [InlineData("\n8.0", 60)]
    [InlineData("\n8.0\0", 43)]
    [InlineData("", 0)]
    public async Task Run_WrongGreeting_GetsNoLogin(string start, int rest)
    {
        await _server.BeginAsync(Login);

        (await _server.EndAsync(Packet(start + new string('x', rest), 0))).Detail.Should().EndWith("a packet of MySQL was expected");
        (await _server.ReadAsync()).Should().BeEmpty();
    }

    [Theory]
    [InlineData("\u0007\0\0\0\u00ff\u0010\u0004Full", "answered with error 1040, \"Full\"")]
    [InlineData("\u0050\0\0\0\n8.0", "a packet of MySQL was expected")]
    public async Task Run_ErrorOrHalfAPacketForAGreeting_Fails(string answer, string detail)
    {
        await _server.BeginAsync(Login);

        (await _server.EndAsync(answer)).Detail.Should().EndWith(detail);
    }

    [Fact]
    public async Task Run_UserWithoutAPassword_SendsNoProof()
    {
        (await GreetAsync(Login with { PasswordFile = "" }, Native)).Should().Be($"check\0\0{Native}\0");
        await SendAsync(Error(1045));

        (await _server.Result).Detail.Should().EndWith("error 1045, \"No\"");
    }

    [Theory]
    [InlineData(1, CheckOutcome.Passed)]
    [InlineData(32, CheckOutcome.Failed)]
    public async Task Run_PasswordInTheServersCache_LogsInUnlessTheStepsHaveNoEnd(int steps, CheckOutcome outcome)
    {
        await GreetAsync(Login, Sha2);

        await SendAsync([.. Enumerable.Repeat("\u0001\u0003", steps), Ok]);

        (await _server.Result).Outcome.Should().Be(outcome);
    }

    [Theory]
    [InlineData("", "")]
    [InlineData("1", "answered the query with no row; \"1\" was expected")]
    public async Task Run_StatementWithoutAResult_PassesOnlyIfNothingIsExpected(string expect, string detail)
    {
        await GreetAsync(Login with { Query = "DO 1", Expect = expect }, Native);
        await SendAsync(Ok);
        await ReceiveAsync(isCommand: true);

        CheckResult result = await _server.EndAsync(Packet(Ok, 1));

        CheckResult wrong = new(CheckOutcome.Failed, $"{_server.EndPoint} {detail}") { Login = LoginOutcome.WrongRole };
        result.Should().Be(detail.Length == 0 ? CheckResult.Passed : wrong);
    }

    [Fact]
    public async Task Run_QueryWithoutAnAnswer_IsGivenUpSoonAfterTheTimeout()
    {
        await GreetAsync(Login with { Query = "DO 1" }, Native);
        await SendAsync(Ok);
        await ReceiveAsync(isCommand: true);
        await _server.TimeOutAsync();

        _time.Advance(TimeSpan.FromSeconds(5));

        (await _server.ReadAsync()).Should().BeEmpty();
    }

    [Fact]
    public async Task Run_CountedErrorAfterAnUncountedOne_BeginsNoPause()
    {
        foreach (int code in (int[])[4150, 4150, 1045, 4150])
        {
            await GreetAsync(Login, Native);
            await SendAsync(Error(code));

            (await _server.Result).Detail.Should().NotContain("max_connect_errors");
        }
    }

    private static byte[] Bytes(string text) => Encoding.Latin1.GetBytes(text);

    private static string Error(int code, string message = "No") => $"\u00ff{(char)(code & 0xFF)}{(char)(code >> 8)}#28000{message}";

    private static string Greeting(string method) =>
        $"\n8.0\0\u0001\0\0\0{Nonce[..8]}\0\u00ff\u00f7-\u0002\0\u00ff\u0081\u0015{new string('\0', 10)}{Nonce[8..]}\0{method}\0";

    private static string Packet(string payload, byte sequence) =>
        $"{(char)(payload.Length & 0xFF)}{(char)(payload.Length >> 8)}\0{(char)sequence}{payload}";

    /// <summary>Returns the client's answer from its user name on.</summary>
    private async Task<string> GreetAsync(ServiceCheck check, string method)
    {
        await _server.BeginAsync(check);
        (_sequence, _logins) = (0, _logins + 1);
        await SendAsync(Greeting(method));
        return (await ReceiveAsync())[32..];
    }

    /// <summary>Runs a check, which fails. Returns whether it has opened a connection.</summary>
    private async Task<bool> ConnectsAsync(ServiceCheck check)
    {
        (Task<CheckResult> result, Socket? accepted) = await _server.TryAsync(check, CancellationToken.None);
        accepted?.Dispose();
        (await result).Outcome.Should().Be(CheckOutcome.Failed);
        return accepted is not null;
    }

    private Task SendAsync(params string[] packets) => _server.WriteAsync(string.Concat(packets.Select(p => Packet(p, _sequence++))));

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
