using System.Net;
using System.Net.Sockets;
using GaleLb.State.Services;

namespace GaleLb.Checks.Tests.Protocols;

public sealed class DialogueCheckTests : IDisposable
{
    private const string Password = "k9!Xq7-Zr2w";

    private static readonly ServiceCheck Redis = new()
    {
        PasswordFile = "redis",
        Steps =
        [
            new(CheckStepKind.Send, "AUTH {password}\r\n"), new(CheckStepKind.Expect, "+OK"),
            new(CheckStepKind.Send, "ROLE\r\n"), new(CheckStepKind.Expect, "master"),
        ],
    };

    private readonly ProbedServer _server = new();

    public DialogueCheckTests() => _server.WriteSecret("redis", Password + "\n");

    public void Dispose() => _server.Dispose();

    [Fact]
    public async Task Run_AllStepsAsExpected_PassesAndEndsWithoutReset()
    {
        await _server.BeginAsync(Redis);

        (await _server.ReadAsync("\n")).Should().Be($"AUTH {Password}\r\n");
        await _server.WriteAsync("+OK\r\n");
        (await _server.ReadAsync("\n")).Should().Be("ROLE\r\n");
        await _server.WriteAsync("mas");
        await _server.WriteAsync("ter" + new string('x', 5000));

        (await _server.Result).Should().Be(CheckResult.Passed);
        (await _server.ReadAsync()).Should().BeEmpty();
    }

    [Theory]
    [InlineData("+OK", "-ERR max number of clients reached\r\n", LoginOutcome.Full)]
    [InlineData("+OK", "-WRONGPASS invalid username-password pair\r\n", LoginOutcome.Refused)]
    [InlineData("role:master", "+OK\r\n-NOPERM no permissions\r\n", LoginOutcome.Refused)]
    [InlineData("role:master", "$9\r\n# Replication\r\nrole:slave\r\n", LoginOutcome.WrongRole)]
    [InlineData("master", "*5\r\n$5\r\nslave\r\n", LoginOutcome.WrongRole)]
    [InlineData("loading:0", "role:master\r\nloading:1\r\n", LoginOutcome.Failed)]
    [InlineData("role:master", "-LOADING Redis is loading the dataset in memory\r\n", LoginOutcome.Failed)]
    public async Task Run_OtherAnswerOfRedis_SaysWhetherTheServerWorks(string expect, string answer, LoginOutcome outcome)
    {
        await _server.BeginAsync(new ServiceCheck { Send = "ask\r\n", Expect = expect });
        await _server.ReadAsync("\n");

        CheckResult result = await _server.EndAsync(answer);

        (result.Outcome, result.Login).Should().Be((CheckOutcome.Failed, outcome));
    }

    [Theory]
    [InlineData("role:master", "role:slave\r\n", true)]
    [InlineData("Mode: leader", "Mode: follower\n", true)]
    [InlineData("+OK", "-READONLY You can't write against a read only replica.\r\n", true)]
    [InlineData("role:master", "-BUSY Redis is busy running a script\r\n", false)]
    [InlineData("role:master", "+OK\r\n-LOADING Redis is loading the dataset in memory\r\n", false)]
    [InlineData("role:master", "\r\n", false)]
    public async Task Run_OtherAnswer_MayBeARoleUnlessItIsAnError(string expect, string answer, bool isRole)
    {
        await _server.BeginAsync(new ServiceCheck { Send = "ask\r\n", Expect = expect });
        await _server.ReadAsync("\n");

        CheckResult result = await _server.EndAsync(answer);

        (result.Outcome, result.MayBeOtherRole).Should().Be((CheckOutcome.Failed, isRole));
    }

    [Fact]
    public async Task Run_ExpectedTextInAnEarlierAnswer_DoesNotCount()
    {
        await _server.BeginAsync(Redis);
        await _server.ReadAsync("\n");
        await _server.WriteAsync("+OK master\r\n");
        await _server.ReadAsync("\n");

        (await _server.EndAsync("slave")).Detail.Should().EndWith("answered \"slave\"; \"master\" was expected in step 4");
    }

    [Fact]
    public async Task Run_WrongAnswerOnAnOpenConnection_IsTheReasonAtTheTimeout()
    {
        CheckStep[] steps = [new(CheckStepKind.Expect, "a"), new(CheckStepKind.Expect, "+PONG")];
        await _server.BeginAsync(new ServiceCheck { Steps = [.. steps] });
        await _server.WriteAsync("a-NOAUTH");
        await _server.UntilReadAsync();

        (await _server.TimeOutAsync()).Should().Be(
            new CheckResult(CheckOutcome.Failed, $"{_server.EndPoint} answered \"-NOAUTH\"; \"+PONG\" was expected in step 2"));
    }

    [Theory]
    [InlineData($"-ERR unknown 'AUTH {Password}'", "-ERR unknown 'AUTH ***'")]
    [InlineData("-ERR K9!XQ7-ZR2W", "-ERR ***")]
    [InlineData("-ERR 'k9!Xq7' 'Zr2w'", "-ERR '***' '***'")]
    public async Task Run_ServerRepeatsThePassword_HidesIt(string answer, string shown)
    {
        await _server.BeginAsync(Redis);
        await _server.ReadAsync("\n");

        (await _server.EndAsync(answer)).Detail.Should().Contain($"answered \"{shown}\";");
    }

    [Theory]
    [InlineData("mypassword123", "-WRONGPASS invalid username-password pair or user is disabled.", null)]
    [InlineData("password123", "Access denied (using password: YES)", null)]
    [InlineData("my-password-1", "invalid username-password pair", null)]
    [InlineData("wrong", "-WRONGPASS", null)]
    [InlineData("locked", "the host is blocked", null)]
    [InlineData("unbolted door", "deadbolt, outdoors, ted", null)]
    [InlineData("xmaintain", "main", null)]
    [InlineData("wrong", "-ERR 'wrong'", "-ERR '***'")]
    [InlineData("password123", "-ERR 'password' is unknown", "-ERR '***' is unknown")]
    [InlineData("password123", "-ERR password... is unknown", "-ERR ***... is unknown")]
    [InlineData("admin-password-1", "-ERR admin-pass is unknown", "-ERR *** is unknown")]
    [InlineData("supersecret", "-ERR supers is unknown", "-ERR *** is unknown")]
    [InlineData("supersecret", "-ERR supe", "-ERR ***")]
    [InlineData("hunter", "-ERR AUTHhunter", "-ERR AUTH***")]
    [InlineData("supersecret", "-ERR %20supersec", "-ERR %20***")]
    [InlineData("correct horse battery", "-ERR 'battery'", "-ERR '***'")]
    [InlineData("Xq7Zr2wK9aa", "-ERR ...r2wK9", "-ERR ...***")]
    [InlineData("a<b c&d", "a%3Cb%20c%26d, a&lt;b c&amp;d", "***, ***")]
    [InlineData("xq7", "xq7 axq7 xq7a", "*** axq7 xq7a")]
    [InlineData("hunter", "-ERR hunterX", "-ERR ***X")]
    [InlineData("author", "authorization failed", null)]
    [InlineData("Xq7Zr2wK9aa", "-ERR Xq7 aXq7Zr Xq7Zra", null)]
    [InlineData("my-password-1", "-ERR 'password' is unknown", null)]
    [InlineData("password123", "password is unknown", null)]
    [InlineData("password123", "-ERR `password`", "-ERR `***`")]
    [InlineData("password123", "-ERR password\u00e2\u0080\u00a6", "-ERR ***…")]
    [InlineData("hunter", "a\tb\u001b[2J", "a.b.[2J")]
    public async Task Run_AnswerHasPiecesOfThePassword_HidesEchoesButNotTheServersWords(string password, string answer, string? shown)
    {
        _server.WriteSecret("other", password);
        await _server.BeginAsync(Redis with { PasswordFile = "other" });
        await _server.ReadAsync("\n");

        (await _server.EndAsync(answer)).Detail.Should().Contain($"answered \"{shown ?? answer}\";");
    }

    [Theory]
    [InlineData("AUTH s3cret\n", "-ERR AUTH 's3cret'", "-ERR AUTH '***'")]
    [InlineData("a1 LOGIN me \"s3cret\"\n", "a1 BAD s3cr", "a1 BAD ***")]
    [InlineData("AUTH TLS\n", "500 AUTH TLS is unknown", null)]
    [InlineData("INFO replication\n", "# Replication", null)]
    [InlineData("AUTH *\n", "* BAD", null)]
    [InlineData("AUTH {password}\n", "-ERR {password}", null)]
    public async Task Run_ServerRepeatsAnArgument_HidesThatOfALogin(string send, string answer, string? shown)
    {
        await _server.BeginAsync(new ServiceCheck { Send = send, Expect = "+OK" });
        await _server.ReadAsync("\n");

        (await _server.EndAsync(answer)).Detail.Should().Contain($"answered \"{shown ?? answer}\";");
    }

    [Theory]
    [InlineData("\u0000\u00fe\u0080", "")]
    [InlineData("\u00fe" + Password, "answered the bytes fe2a2a2a; \"FE 80\" (hexadecimal) was expected in step 3")]
    [InlineData("", "answered nothing; \"FE 80\" (hexadecimal) was expected in step 3")]
    public async Task Run_Bytes_AreSentAndCompared(string answer, string detail)
    {
        await _server.BeginAsync(Redis with
        {
            Steps = [new(CheckStepKind.Send, "{password}"), new(CheckStepKind.SendHex, "00ff"), new(CheckStepKind.ExpectHex, "FE 80")],
        });

        (await _server.ReadAsync("\u00ff")).Should().Be(Password + "\u0000\u00ff");
        (await _server.EndAsync(answer)).Detail.Replace($"{_server.EndPoint} ", "", StringComparison.Ordinal).Should().Be(detail);
    }

    [Fact]
    public async Task Run_Udp_WaitsForTheExpectedDatagram()
    {
        using UdpClient server = new(new IPEndPoint(IPAddress.Loopback, 0));
        Task<CheckResult> check = RunUdpAsync(server.Client, new() { Send = "ping", Expect = "pong" }, CancellationToken.None);

        UdpReceiveResult request = await server.ReceiveAsync();
        await server.SendAsync("other"u8.ToArray(), request.RemoteEndPoint);
        await server.SendAsync("a pong"u8.ToArray(), request.RemoteEndPoint);

        request.Buffer.Should().Equal("ping"u8.ToArray());
        (await check).Should().Be(CheckResult.Passed);
    }

    [Theory]
    [InlineData("", CheckOutcome.Passed)]
    [InlineData("pong", CheckOutcome.Unreached)]
    public async Task Run_UdpWithoutAnAnswer_PassesOnlyIfNoneIsExpected(string expect, CheckOutcome outcome)
    {
        using UdpClient server = new(new IPEndPoint(IPAddress.Loopback, 0));
        using CancellationTokenSource timeout = new();
        Task<CheckResult> check = RunUdpAsync(server.Client, new() { Expect = expect }, timeout.Token);

        (await server.ReceiveAsync()).Buffer.Should().BeEmpty();
        await timeout.CancelAsync();

        (await check).Outcome.Should().Be(outcome);
    }

    [Fact]
    public async Task Run_UdpAtAClosedPort_Fails()
    {
        // A connected socket keeps the port from other tests, and takes no datagrams of others.
        using UdpClient closed = new(new IPEndPoint(IPAddress.Loopback, 0));
        closed.Connect((IPEndPoint)closed.Client.LocalEndPoint!);

        (await RunUdpAsync(closed.Client, new(), CancellationToken.None)).Should().Be(
            new CheckResult(CheckOutcome.Failed, $"sending to {closed.Client.LocalEndPoint}: Connection refused") { IsBrokenOff = true });
    }

    [Fact]
    public async Task Run_EndlessAnswer_FailsAtTheLimitAndShowsItsStart()
    {
        await _server.BeginAsync(new ServiceCheck { Steps = [new(CheckStepKind.ExpectHex, "00")] });

        CheckResult result = await _server.EndAsync(new string('w', 65_536) + "\0");

        result.Detail.Should().Contain($"answered the bytes {new string('7', 64)}…;");
    }

    [Fact]
    public async Task Run_LongAnswer_IsSearchedToItsEnd()
    {
        await _server.BeginAsync(new ServiceCheck { Expect = "ready" });

        (await _server.EndAsync(new string('x', 60_000) + "ready")).Should().Be(CheckResult.Passed);
    }

    [Fact]
    public async Task Run_MarkWithoutAPasswordFile_IsSentAsItIs()
    {
        await _server.BeginAsync(new ServiceCheck { Send = "{password}" });

        (await _server.ReadAsync()).Should().Be("{password}");
    }

    [Theory]
    [InlineData("", "*reset*")]
    [InlineData("-DENIED", "*answered \"-DENIED\"; *")]
    public async Task Run_ServerResetsTheConnection_ShowsWhatItSaidBefore(string answer, string detail)
    {
        await _server.BeginAsync(Redis);
        await _server.ReadAsync("\n");
        await _server.WriteAsync(answer);

        _server.Stream.Socket.Close(timeout: 0);

        (await _server.Result).Detail.Should().Match(detail);
    }

    [Fact]
    public async Task Run_UdpAtAPortWithProxyProtocol_SendsNoHeader()
    {
        using UdpClient server = new(new IPEndPoint(IPAddress.Loopback, 0));
        CheckTarget target = new(new ServiceCheck { Type = CheckType.Udp, Send = "ping" }, (IPEndPoint)server.Client.LocalEndPoint!);
        Task<CheckResult> check = _server.Probe.RunAsync(target with { ExpectsHeader = true, AsksByTcp = true }, CancellationToken.None);

        UdpReceiveResult request = await server.ReceiveAsync();
        await server.SendAsync(request.Buffer, request.RemoteEndPoint);

        request.Buffer.Should().Equal("ping"u8.ToArray());
        (await check).Should().Be(CheckResult.Passed);
    }

    private Task<CheckResult> RunUdpAsync(Socket server, ServiceCheck check, CancellationToken timeout) =>
        _server.Probe.RunAsync(new CheckTarget(check with { Type = CheckType.Udp }, (IPEndPoint)server.LocalEndPoint!), timeout);
}
