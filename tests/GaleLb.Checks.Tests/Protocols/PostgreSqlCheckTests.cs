using System.Buffers.Binary;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using GaleLb.State.Services;

namespace GaleLb.Checks.Tests.Protocols;

/// <summary>Plays a server. Each character stands for a byte. The guide of PgBouncer runs the check with real servers.</summary>
public sealed class PostgreSqlCheckTests : IDisposable
{
    private const string Accepted = "R\0\0\0\0", Scram = "R\0\0\0\nSCRAM-SHA-256-PLUS\0SCRAM-SHA-256\0\0", Terminate = "X\0\0\0\u0004";

    private static readonly ServiceCheck Trusted = new() { Type = CheckType.PostgreSql, User = "check" };
    private static readonly ServiceCheck Login = Trusted with { PasswordFile = "db" };

    private readonly ProbedServer _server = new();
    private SslStream? _secure;

    public PostgreSqlCheckTests() => _server.WriteSecret("db", "pencil");

    private Stream Wire => (Stream?)_secure ?? _server.Stream;

    public void Dispose()
    {
        _secure?.Dispose();
        _server.Dispose();
    }

    [Theory]
    [InlineData("R\0\0\0\u0005salt", "md59879ca424281fd78253c396d1a98876f\0")]
    public async Task Run_ServerAsksForAPassword_LogsInAndOut(string request, string answer)
    {
        (await StartAsync(Login with { Database = "shop" }, request)).Should().StartWith("\0\u0003\0\0user\0check\0database\0shop\0");
        (await ReceiveAsync("p")).Should().Be(answer);
        await SendAsync(Accepted, "Sa\0b\0", "K12345678", "ZI");

        (await _server.ReadAsync()).Should().Be(Terminate);
        (await _server.Result).Should().Be(CheckResult.Passed);
    }

    [Theory]
    [InlineData("elQh4wT48epeZpwXBxlihIdim+BEkjp3sUAFd/ICyyI=", "")]
    [InlineData("AAAA", "* has not proved that it knows the password")]
    public async Task Run_Scram_ProvesThePasswordAndVerifiesTheServer(string serverKey, string detail)
    {
        byte[] storedKey = Convert.FromBase64String("u+iLs9qG4xpz8n4iBFJlze/fVOjP2jhqQIXx/NAiFSQ=");
        await StartAsync(Login, Scram);
        string first = (await ReceiveAsync("p")).Split("n,,")[1], challenge = $"{first[3..]}more,s=c2FsdA==,i=4096";
        await SendAsync($"R\0\0\0\v{challenge}");
        string[] answer = (await ReceiveAsync("p")).Split(",p=");
        byte[] dialogue = Encoding.ASCII.GetBytes($"{first},{challenge},{answer[0]}");
        string signature = Convert.ToBase64String(HMACSHA256.HashData(Convert.FromBase64String(serverKey), dialogue));
        await SendAsync($"R\0\0\0\fv={signature}", Accepted, "ZI");

        byte[] key = [.. Convert.FromBase64String(answer[1]).Zip(HMACSHA256.HashData(storedKey, dialogue), (a, b) => (byte)(a ^ b))];
        SHA256.HashData(key).Should().Equal(storedKey);
        await EndsWithAsync(detail);
    }

    [Theory]
    [InlineData("r=other,s=c2FsdA==,i=1", "*invalid message*")]
    [InlineData("r=NONCE,s=?,i=1", "*invalid message*")]
    [InlineData("r=NONCE", "*invalid message*")]
    [InlineData("r=NONCE,s=c2FsdA==,i=x", "*scram_iterations*")]
    [InlineData("r=NONCE,s=c2FsdA==,i=0", "*scram_iterations*")]
    [InlineData("r=NONCE,s=c2FsdA==,i=100001", "*scram_iterations*")]
    public async Task Run_WrongChallenge_Fails(string challenge, string detail)
    {
        await StartAsync(Login, Scram);
        await SendAsync("R\0\0\0\v" + challenge.Replace("NONCE", (await ReceiveAsync("p")).Split("r=")[1], StringComparison.Ordinal));

        await EndsWithAsync(detail);
    }

    [Theory]
    [InlineData("* answered with the error \"starting up\"", "ESFATAL\0C57P03\0Mstarting up\0\0")]
    [InlineData("* answered with the error \"no database\"", Accepted, "EMno database\0\0")]
    [InlineData("* another login method *", "R\0\0\0\a")]
    [InlineData("* another login method *", "R\0\0\0\nOAUTHBEARER\0\0")]
    [InlineData("* out of order", Scram, Accepted)]
    [InlineData("* another message of PostgreSQL was expected", "R")]
    public async Task Run_LoginFails_NamesTheCause(string detail, params string[] messages)
    {
        await StartAsync(Login, messages);

        await EndsWithAsync(detail);
    }

    [Theory]
    [InlineData(LoginOutcome.Full, "EC53300\0Msorry, too many clients already\0\0")]
    [InlineData(LoginOutcome.Full, Accepted, "EC53300\0Mremaining connection slots are reserved\0\0")]
    [InlineData(LoginOutcome.Full, "EC08P01\0Mno more connections allowed (max_client_conn)\0\0")]
    [InlineData(LoginOutcome.Full, Accepted, "ZI", "EC08P01\0Mcached error: sorry, too many clients already\0\0")]
    [InlineData(LoginOutcome.Refused, "EC28P01\0Mwrong\0\0")]
    [InlineData(LoginOutcome.Refused, "EC08P01\0MSASL authentication failed\0\0")]
    [InlineData(LoginOutcome.Refused, Accepted, "EC42501\0Mno privilege\0\0")]
    [InlineData(LoginOutcome.Refused, "R\0\0\0\a")]
    [InlineData(LoginOutcome.WrongRole, Accepted, "ZI", "D\0\u0001\0\0\0\u0001t", "ZI")]
    [InlineData(LoginOutcome.Failed, Accepted, "ZI", "EC42501\0Mno privilege\0\0", "ZI")]
    [InlineData(LoginOutcome.Failed, "EC57P03\0Mtoo many clients, they say\0\0")]
    [InlineData(LoginOutcome.Failed, "EC08P01\0Mclient_login_timeout (server down)\0\0")]
    public async Task Run_Fails_SaysWhetherTheServerWorks(LoginOutcome outcome, params string[] messages)
    {
        await StartAsync(Login with { Query = "SELECT 1", Expect = "f" }, messages);

        CheckResult result = await _server.EndAsync("");

        (result.Outcome, result.Login).Should().Be((CheckOutcome.Failed, outcome));
    }

    [Theory]
    [InlineData("pencil", "28P01", false)]
    [InlineData("pen\u00a0cil", "28P01", true)]
    [InlineData("pen\u00a0cil", "53300", false)]
    public async Task Run_ScramIsRefused_NamesSaslPrepIfThatCanBeTheCause(string password, string code, bool isNamed)
    {
        _server.WriteSecret("db", password);
        await StartAsync(Login, Scram, $"EC{code}\0Mno\0\0");

        (await _server.EndAsync("")).Detail.Contains("SASLprep", StringComparison.Ordinal).Should().Be(isNamed);
    }

    [Theory]
    [InlineData(CheckType.PostgreSql, "missing", "")]
    [InlineData(CheckType.Http, "missing", "")]
    [InlineData(CheckType.Https, "", "missing")]
    public async Task Run_FileIsMissing_CountsAsARefusalWhileThePortIsOpen(CheckType type, string password, string authority)
    {
        CheckTarget target = new(new ServiceCheck { Type = type, PasswordFile = password, CaFile = authority }, _server.EndPoint);
        using LocalPort closed = new();

        CheckResult open = await _server.Probe.RunAsync(target, CancellationToken.None);
        CheckResult refused = await _server.Probe.RunAsync(
            target with { EndPoint = new(target.EndPoint.Address, closed.Number) }, CancellationToken.None);

        (open.Outcome, open.Login).Should().Be((CheckOutcome.Unreached, LoginOutcome.Refused));
        (refused.Outcome, refused.Login).Should().Be((CheckOutcome.Unreached, LoginOutcome.Failed));
    }

    [Fact]
    public async Task Run_ServerRepeatsAPartOfThePassword_HidesIt()
    {
        await StartWithTlsAsync(Login, "R\0\0\0\u0003", "EMnot penci\0\0");
        (await ReceiveAsync("p")).Should().Be("pencil\0");

        (await _server.Result).Detail.Should().EndWith("\"not ***\"");
    }

    [Theory]
    [InlineData(true, Scram, "", "* asks for a password; password_file*")]
    [InlineData(false, Scram, "", "")]
    [InlineData(false, Accepted, Terminate, "")]
    [InlineData(false, "EMno entry\0\0", "", "*\"no entry\"")]
    public async Task Run_WithoutPassword_PassesARequestOnlyWithoutLogin(bool login, string message, string farewell, string detail)
    {
        (await StartAsync(Trusted with { Login = login }, message)).Should().Contain("\0database\0check\0");

        (await _server.ReadAsync()).Should().Be(farewell);
        await EndsWithAsync(detail);
    }

    [Theory]
    [InlineData("", "T", "NMa notice\0\0", "D\0\u0002\u00ff\u00ff\u00ff\u00ff\0\0\0\u0001f", "C", "ZI")]
    [InlineData("* with NULL, \"off\"; \"f\" was expected", "D\0\u0002\u00ff\u00ff\u00ff\u00ff\0\0\0\u0003off", "ZI")]
    [InlineData("* with no row; *", "I", "ZI")]
    [InlineData("*\"division by zero\"", "D\0\u0001\0\0\0\u0001f", "EMdivision by zero\0\0", "ZI")]
    [InlineData("*\"terminating\"", "EMterminating\0\0")]
    [InlineData("* another message *", "D\0\u0001\0\0\0\u0002f")]
    [InlineData("* another message *", "D\0\u0001\0")]
    [InlineData("* another message *", "G")]
    public async Task Run_Query_NeedsAWholeValueAndNoError(string detail, params string[] messages)
    {
        await StartAsync(Trusted with { Query = "SELECT 1", Expect = "f" }, Accepted, "ZI");
        (await ReceiveAsync("Q")).Should().Be("SELECT 1\0");
        await SendAsync(messages);

        await EndsWithAsync(detail);
        (await _server.ReadAsync()).Should().Be(messages[^1] == "ZI" ? Terminate : "");
    }

    [Fact]
    public async Task Run_QueryOutlastsTheTimeout_CancelsIt()
    {
        await StartAsync(Trusted with { Query = "SELECT 1" }, Accepted, "K12345678", "ZI");
        await ReceiveAsync("Q");

        (await _server.TimeOutAsync()).Detail.Should().EndWith("did not answer in time");

        await using NetworkStream second = new(await _server.AcceptAsync(), ownsSocket: true);
        byte[] request = new byte[16];
        await second.ReadExactlyAsync(request);
        request.Should().Equal([0, 0, 0, 16, 0x04, 0xd2, 0x16, 0x2e, .. "12345678"u8]);
        second.Socket.Shutdown(SocketShutdown.Send);
        (await _server.ReadAsync()).Should().BeEmpty();
    }

    [Theory]
    [InlineData(true, "N", "* does not offer TLS*")]
    [InlineData(true, "SSH-2.0", "* answered \"SSH-2.0\"; a message of PostgreSQL *")]
    [InlineData(false, "SSH-2.0", "* answered \"SSH-2.0\"; a message of PostgreSQL *")]
    [InlineData(false, "R\0\0\0\b\0", "*; a message of PostgreSQL *")]
    [InlineData(false, "", "* answered nothing; *")]
    public async Task Run_WrongFirstAnswer_Fails(bool tls, string answer, string detail)
    {
        await StartAsync(Login with { Tls = tls });
        await _server.WriteAsync(answer);

        await EndsWithAsync(detail);
    }

    [Fact]
    public async Task Run_ServerOffersTls_BeginsTheHandshake()
    {
        (await StartAsync(Login with { Tls = true })).Should().Be("\u0004\u00d2\u0016\u002f");
        await _server.WriteAsync("S");

        (await _server.ReadAsync("\u0003")).Should().Be("\u0016\u0003");
    }

    [Fact]
    public async Task Run_ClearPasswordWithoutTls_SendsNothing()
    {
        await StartAsync(Login, "R\0\0\0\u0003");

        await EndsWithAsync("* in the clear, * only with tls = true");
        (await _server.ReadAsync()).Should().BeEmpty();
    }

    [Fact]
    public async Task Run_QueryWithTlsOutlastsTheTimeout_CancelsItWithTls()
    {
        await StartWithTlsAsync(Trusted with { Query = "SELECT 1" }, Accepted, "K12345678", "ZI");
        await ReceiveAsync("Q");
        await _server.TimeOutAsync();

        await using NetworkStream second = new(await _server.AcceptAsync(), ownsSocket: true);
        await using SslStream secure = await EncryptAsync(second);
        byte[] request = new byte[16];
        await secure.ReadExactlyAsync(request);
        request.Should().EndWith("12345678"u8.ToArray());
    }

    private static async Task<SslStream> EncryptAsync(Stream plain)
    {
        byte[] request = new byte[8];
        await plain.ReadExactlyAsync(request);
        request.Should().Equal(0, 0, 0, 8, 0x04, 0xd2, 0x16, 0x2f);
        await plain.WriteAsync("S"u8.ToArray());
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using X509Certificate2 certificate = new CertificateRequest("CN=db", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        SslStream secure = new(plain);
        await secure.AuthenticateAsServerAsync(certificate);
        return secure;
    }

    private async Task StartWithTlsAsync(ServiceCheck check, params string[] messages)
    {
        await _server.BeginAsync(check with { Tls = true, Verify = false });
        _secure = await EncryptAsync(_server.Stream);
        await ReceiveAsync("");
        await SendAsync(messages);
    }

    /// <param name="detail">Empty for a check that passes.</param>
    private async Task EndsWithAsync(string detail)
    {
        CheckResult result = await _server.EndAsync("");
        $"{result.Outcome} {result.Detail}".Should().Match(detail.Length == 0 ? "Passed " : $"Failed {detail}");
    }

    /// <summary>Returns the client's first message, and answers it.</summary>
    private async Task<string> StartAsync(ServiceCheck check, params string[] messages)
    {
        await _server.BeginAsync(check);
        string first = await ReceiveAsync("");
        await SendAsync(messages);
        return first;
    }

    /// <summary>Inserts the length after the type of each message.</summary>
    private async Task SendAsync(params string[] messages) => await Wire.WriteAsync(
        Encoding.Latin1.GetBytes(string.Concat(messages.Select(message => message.Insert(1, $"\0\0\0{(char)(message.Length + 3)}")))));

    private async Task<string> ReceiveAsync(string type)
    {
        byte[] head = new byte[type.Length + 4];
        await Wire.ReadExactlyAsync(head);
        Encoding.Latin1.GetString(head, 0, type.Length).Should().Be(type);
        byte[] body = new byte[BinaryPrimitives.ReadInt32BigEndian(head.AsSpan(type.Length)) - 4];
        await Wire.ReadExactlyAsync(body);
        return Encoding.Latin1.GetString(body);
    }
}
