using System.Net;
using System.Net.Sockets;
using System.Text;
using GaleLb.State.Services;

namespace GaleLb.Checks.Tests;

/// <summary>Checks servers of this process on loopback.</summary>
public sealed class CheckRunnerTests : IDisposable
{
    private readonly TcpListener _server = new(IPAddress.Loopback, 0);
    private readonly CheckRunner _probe = new(new CheckSecrets("/nonexistent"), TimeProvider.System);

    public CheckRunnerTests() => _server.Start();

    private IPEndPoint Target => (IPEndPoint)_server.LocalEndpoint;

    public void Dispose() => _server.Dispose();

    [Theory]
    [InlineData("+PONG\r\n", CheckOutcome.Passed, "")]
    [InlineData("-LOADING", CheckOutcome.Failed, "answered \"-LOADING\"; \"+PONG\" was expected")]
    [InlineData("", CheckOutcome.Failed, "answered nothing; \"+PONG\" was expected")]
    public async Task Run_TextToExpect_DecidesByTheAnswer(string answer, CheckOutcome outcome, string detail)
    {
        Task<string> served = ServeAsync(answer);

        CheckResult result = await RunAsync(new ServiceCheck { Send = "PING\r\n", Expect = "+PONG" });

        result.Outcome.Should().Be(outcome);
        result.Detail.Should().EndWith(detail);
        (await served).Should().Be("PING\r\n");
    }

    [Theory]
    [InlineData("HTTP/1.1 200 OK\r\n\r\n", CheckOutcome.Passed)]
    [InlineData("HTTP/1.0 204 No Content\r\n\r\n", CheckOutcome.Failed)]
    [InlineData("HTTP/1.1 500 Internal Server Error\r\n\r\n", CheckOutcome.Failed)]
    [InlineData("HTTP/1.1 503 Service Unavailable\r\n\r\n", CheckOutcome.Draining)]
    [InlineData("SSH-2.0-OpenSSH\r\n", CheckOutcome.Failed)]
    public async Task Run_Http_DecidesByTheStatus(string answer, CheckOutcome outcome)
    {
        Task<string> served = ServeAsync(answer);

        (await RunAsync(
            new ServiceCheck
            {
                Type = CheckType.Http,
                Path = "/up?deep",
                Host = "app.example",
                StatusLast = 200,
                DrainStatus = 503,
            })).Outcome.Should().Be(outcome);

        (await served).Should().StartWith($"GET /up?deep HTTP/1.1\r\nHost: app.example:{Target.Port}\r\n");
    }

    [Theory]
    [InlineData(true, false, "the issuer \"CN=intermediate\" is unknown")]
    [InlineData(true, true, "the issuer \"CN=root\" is unknown")]
    [InlineData(false, false, "")]
    public async Task Run_HttpsWithAnUnknownIssuer_FetchesNothing(bool verify, bool withIntermediate, string detail)
    {
        using CertificatesWithUrls urls = new(withIntermediate);
        IPEndPoint server = urls.Serve("up");

        CheckResult result = await _probe.RunAsync(
            new CheckTarget(new ServiceCheck { Type = CheckType.Https, Verify = verify }, server), CancellationToken.None);

        urls.Fetches.Should().Be(0);
        result.Outcome.Should().Be(verify ? CheckOutcome.Failed : CheckOutcome.Passed);
        result.Detail.Should().Match(verify ? $"{server}: {detail}; *" : "*");
    }

    /// <summary>A server that is told of the connection may log an error, and refuse the address after some of them.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Run_NothingToSendOrExpect_EndsBeforeTheServerSeesIt(bool expectsHeader)
    {
        int unseen = 0;
        for (int n = 0; n < 20; n++)
        {
            (await _probe.RunAsync(new CheckTarget(ServiceCheck.Default, Target) { ExpectsHeader = expectsHeader }, CancellationToken.None))
                .Should().Be(CheckResult.Passed);
            if (_server.Pending())
                (await _server.AcceptSocketAsync()).Dispose();
            else
                unseen++;
        }

        unseen.Should().BePositive("the kernel completes the handshake only if the check takes 200 ms, as on a busy machine");
    }

    [Fact]
    public async Task Run_NobodyListens_HasReachedTheMachine()
    {
        using LocalPort port = new();
        IPEndPoint closed = new(IPAddress.Loopback, port.Number);

        CheckResult result = await _probe.RunAsync(new CheckTarget(ServiceCheck.Default, closed), CancellationToken.None);

        result.Outcome.Should().Be(CheckOutcome.Failed);
    }

    [Theory]
    [InlineData(CheckType.Http)]
    [InlineData(CheckType.Https)]
    public async Task Run_NoAnswerToTheRequest_EndsAtTheTimeoutAndHasReachedTheMachine(CheckType type)
    {
        using CancellationTokenSource timeout = new();
        Task<CheckResult> check = _probe.RunAsync(new CheckTarget(new ServiceCheck { Type = type }, Target), timeout.Token);
        using Socket accepted = await _server.AcceptSocketAsync();
        await accepted.ReceiveAsync(new byte[1]);

        await timeout.CancelAsync();

        (await check).Should().Be(
            new CheckResult(CheckOutcome.Failed, $"{Target} accepted a connection, but did not answer in time") { IsBrokenOff = true });
    }

    [Fact]
    public async Task Run_StatusZeroWithoutADrainStatus_Fails()
    {
        Task<string> served = ServeAsync("HTTP/1.1 000 \r\n\r\n");

        CheckResult result = await RunAsync(new ServiceCheck { Type = CheckType.Http });

        result.Should().Be(
            new CheckResult(CheckOutcome.Failed, $"http://{Target}/ answered 0; 200 to 399 was expected") { HasOtherAnswer = true });
        await served;
    }

    private Task<CheckResult> RunAsync(ServiceCheck check) => _probe.RunAsync(new CheckTarget(check, Target), CancellationToken.None);

    /// <summary>Answers one request, and returns it.</summary>
    private async Task<string> ServeAsync(string answer)
    {
        using Socket socket = await _server.AcceptSocketAsync();
        byte[] request = new byte[1024];
        int length = await socket.ReceiveAsync(request);
        await socket.SendAsync(Encoding.ASCII.GetBytes(answer));
        socket.Shutdown(SocketShutdown.Send);
        await socket.ReceiveAsync(new byte[1]).ContinueWith(static _ => { }, TaskScheduler.Default);
        return Encoding.ASCII.GetString(request, 0, length);
    }
}
