using GaleLb.State.Services;

namespace GaleLb.Checks.Tests.Protocols;

public sealed class HttpCheckTests : IDisposable
{
    private const string Ok = "HTTP/1.1 200 OK\r\n", Chunked = Ok + "Transfer-Encoding: chunked\r\n\r\n";

    private static readonly ServiceCheck Http = new() { Type = CheckType.Http };

    private readonly ProbedServer _server = new();

    public void Dispose() => _server.Dispose();

    [Theory]
    [InlineData("HTTP/1.1 103 Early Hints\r\nLink: </a.css>\r\n\r\nHTTP/1.1 100 Continue\r\n\r\n" + Ok + "\r\n", "", "")]
    [InlineData("HTTP/1.1 103 Early Hints\r\n\r\nHTTP/1.1 500 Oh\r\n\r\n", "", "answered 500; 200 to 399 was expected")]
    [InlineData("HTTP/1.1 101 Switching Protocols\r\n\r\n", "", "answered 101; 200 to 399 was expected")]
    [InlineData("HTTP/1.0 200\n\n", "", "")]
    [InlineData("HTTP/1.0 200\n\nis green", "green", "")]
    [InlineData(Ok + "content-length: 5\r\n\r\ngreen", "green", "")]
    [InlineData(Chunked + "3;a=b\r\ngre\r\nA\r\nen and more\r\n0\r\n\r\n", "green", "")]
    [InlineData(Chunked + "3\r\nred\r\n0\r\n\r\n", "3", "answered 200 with the body \"red\"; \"3\" was expected")]
    [InlineData(
        Ok + "X: green\r\nContent-Length: 3\r\n\r\nredgreen", "green", "answered 200 with the body \"red\"; \"green\" was expected")]
    [InlineData("HTTP/1.1 204 No Content\r\n\r\n", "green", "answered 204 with no body; \"green\" was expected")]
    [InlineData("HTTP/1.1 500 Oh\r\n\r\ngreen", "green", "answered 500; 200 to 399 was expected")]
    [InlineData("HTTP/1.0 200", "", "")]
    [InlineData("RTSP/1.0 200 OK\r\n", "", "answered \"RTSP/1.0 200 OK\", which is not HTTP")]
    [InlineData("HTTP/1.1 OK\r\n", "", "answered \"HTTP/1.1 OK\", which is not HTTP")]
    [InlineData("", "", "answered nothing, which is not HTTP")]
    [InlineData("HTTP/1.0 200 green", "green", "answered 200 with no body; \"green\" was expected")]
    [InlineData("HTTP/1.1 304 Not Modified\r\n\r\ngreen", "green", "answered 304 with no body; \"green\" was expected")]
    [InlineData(Ok + "Age: 0\r\nX: chunked\r\nTransfer-Encoding: identity\r\nContent-Length: many\r\n\r\ngreen", "green", "")]
    [InlineData(Chunked + "0\r\n\r\n5\r\ngreen\r\n", "green", "answered 200 with no body; \"green\" was expected")]
    [InlineData(Chunked + "2\r\nred\r\n5\r\ngreen\r\n", "green", "answered 200 with the body \"re\"; \"green\" was expected")]
    public async Task Run_Answer_DecidesByTheFinalStatusAndTheBody(string answer, string expect, string detail)
    {
        await _server.BeginAsync(Http with { Expect = expect });
        await _server.ReadAsync("\r\n\r\n");

        CheckResult result = await _server.EndAsync(answer);

        bool hasStatus = detail.Split(' ') is ["answered", [>= '1' and <= '5', ..], ..];
        CheckResult failed = new(CheckOutcome.Failed, $"http://{_server.EndPoint}/ {detail}") { HasOtherAnswer = hasStatus };
        result.Should().Be(detail.Length == 0 ? CheckResult.Passed : failed);
    }

    [Fact]
    public async Task Run_MethodAndHeaders_AreSent()
    {
        _server.WriteSecret("token", "t0ken");
        await _server.BeginAsync(Http with
        {
            Method = "POST",
            PasswordFile = "token",
            Headers = [new("host", "app"), new("Authorization", "Bearer {password}")],
        });

        (await _server.ReadAsync("\r\n\r\n")).Should().Be(
            "POST / HTTP/1.1\r\nHost: app\r\nUser-Agent: GaleLB\r\nAccept: */*\r\nConnection: close\r\nContent-Length: 0\r\n"
            + "Authorization: Bearer t0ken\r\n\r\n");
    }

    [Fact]
    public async Task Run_SecretsInThePathAndInHeaders_AreNotInTheReason()
    {
        await _server.BeginAsync(Http with
        {
            Path = "/up?full=deep&api_key=s3cret",
            Headers = [new("Authorization", "Bearer t0ken"), new("X-Zone", "north")],
            Expect = "fine",
        });
        await _server.ReadAsync("\r\n\r\n");

        (await _server.EndAsync(Ok + "\r\ndeep s3cret Bearer t0ken north")).Detail.Should()
            .Contain("/up?full=deep&api_key=*** answered 200 with the body \"deep *** Bearer *** north\"");
    }

    [Fact]
    public async Task Run_User_LogsInAndHidesTheHeaderIfItComesBack()
    {
        // The example of RFC 7617.
        _server.WriteSecret("password", "open sesame");
        await _server.BeginAsync(Http with { User = "Aladdin", PasswordFile = "password", Expect = "up" });

        (await _server.ReadAsync("\r\n\r\n")).Should().Contain("\r\nAuthorization: Basic QWxhZGRpbjpvcGVuIHNlc2FtZQ==\r\n");
        (await _server.EndAsync(Ok + "\r\nBasic QWxhZGRpbjpvcGVuIHNlc2FtZQ==")).Detail.Should().Contain("the body \"Basic ***\"");
    }

    [Fact]
    public async Task Run_BodyAfterTheResult_IsReadBeforeTheConnectionEnds()
    {
        await _server.BeginAsync(Http);
        await _server.ReadAsync("\r\n\r\n");
        await _server.WriteAsync(Ok + "\r\n");
        (await _server.Result).Should().Be(CheckResult.Passed);

        await _server.WriteAsync("a late");
        await _server.EndAsync(new string('x', 200_000));

        (await _server.ReadAsync()).Should().BeEmpty();
    }

    [Fact]
    public async Task Run_EndlessBody_FailsAtTheLimit()
    {
        await _server.BeginAsync(Http with { Expect = "up" });
        await _server.ReadAsync("\r\n\r\n");
        await _server.WriteAsync(Ok + "\r\n" + new string('x', 70_000));

        (await _server.Result).Detail.Should().EndWith("x…\"; \"up\" was expected within 64 KiB");
    }

    [Theory]
    [InlineData(103, 103, CheckOutcome.Passed)]
    [InlineData(100, 399, CheckOutcome.Failed)]
    public async Task Run_InterimAnswer_CountsOnlyIfNoFinalOneIsExpected(ushort first, ushort last, CheckOutcome outcome)
    {
        await _server.BeginAsync(Http with { StatusFirst = first, StatusLast = last });
        await _server.ReadAsync("\r\n\r\n");

        (await _server.EndAsync("HTTP/1.1 100\r\n\r\nHTTP/1.1 103\r\n\r\nHTTP/1.1 500\r\n\r\n")).Outcome.Should().Be(outcome);
    }

    [Theory]
    [InlineData("HTTP/1.1 200", "answered \"HTTP/1.1 200\", which is not HTTP")]
    [InlineData(Ok + "\r\nred", "with the body \"red\" until the timeout; \"green\" was expected")]
    public async Task Run_AnswerStaysIncomplete_ShowsItAtTheTimeout(string answer, string detail)
    {
        await _server.BeginAsync(Http with { Expect = "green" });
        await _server.ReadAsync("\r\n\r\n");
        await _server.WriteAsync(answer);
        await _server.UntilReadAsync();

        (await _server.TimeOutAsync()).Detail.Should().EndWith(detail);
        (await _server.ReadAsync()).Should().BeEmpty("a check that has timed out does not wait for the rest");
    }
}
