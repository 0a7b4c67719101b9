namespace GaleLb.Cli.Tests;

/// <summary>Tests the messages for answers that are errors, and for wrong settings of the API client.</summary>
public sealed class ApiErrorTests
{
    [Theory]
    [InlineData(409, """{"title":"","field":"","detail":""}""", "409 Conflict")]
    [InlineData(409, """{"title":"Refused","detail":"one\ntwo"}""", "Refused: one\n  two")]
    [InlineData(405, "", "answered 405 Method Not Allowed (this gale-lb does not support GET /api/v1/status)")]
    [InlineData(403, "go\naway", "answered 403 Forbidden: go away")]
    [InlineData(200, "null", "the response is null; expected a JSON object of gale-lb's API")]
    public async Task Status_AnswerIsAnError_DescribesIt(int status, string answer, string message)
    {
        GalectlRun run = await GalectlRun.WithAnswerAsync("status", "GET status", answer, status);

        (run.ExitCode, run.Error).Should().Be((1, $"galectl: {message}\n"));
    }

    [Theory]
    [InlineData(200, "")]
    [InlineData(201, "…")]
    public async Task Status_LongErrorPage_ShowsItsBeginning(int length, string mark)
    {
        GalectlRun run = await GalectlRun.WithAnswerAsync("status", "GET status", new string('x', length), 500);

        run.Error.Should().EndWith($": {new string('x', 200)}{mark}\n");
    }

    [Theory]
    [InlineData(502)]
    [InlineData(504)]
    public async Task Write_GatewayFails_SaysHowToRepeatIt(int status)
    {
        GalectlRun run = await GalectlRun.WithAnswerAsync("unban a", "DELETE blacklist/a", "", status);

        run.Error.Should().Contain("no replica could answer").And.EndWith("--idempotency-key key-1\n");
    }

    [Theory]
    [InlineData("GALECTL_API", "http://", "GALECTL_API: \"http://\" is not the address")]
    [InlineData("GALECTL_TIMEOUT", "soon", "GALECTL_TIMEOUT: \"soon\" is not a duration")]
    [InlineData("GALECTL_TOKEN_FILE", "/nonexistent/token", "GALECTL_TOKEN_FILE: /nonexistent/token")]
    [InlineData("GALECTL_KEY", "key.pem", "--cert and --key are needed together")]
    public async Task Status_WrongVariable_NamesItAndSendsNothing(string variable, string value, string message)
    {
        await using ReplicaDouble replica = await ReplicaDouble.StartAsync();
        Dictionary<string, string> variables = new() { ["GALECTL_API"] = replica.Url, [variable] = value };

        GalectlRun run = await GalectlRun.OfAsync(variables, false, "status");

        (run.ExitCode, replica.Received.Count).Should().Be((2, 0));
        run.Error.Should().StartWith($"galectl: {message}");
    }

    [Fact]
    public async Task Status_EmptyVariables_CountAsNotSet()
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync()).Answer("GET /api/v1/status", Recorded.Status);
        using StringWriter output = new(), error = new();

        GalectlRun run = await GalectlRun.OfAsync(
            new GalectlEnvironment(_ => "", output, error, false, new ManualTime()), "--api", replica.Url, "status");

        run.ExitCode.Should().Be(0, run.Error);
        replica.Received.Single().Authorization.Should().BeNull();
    }

    [Theory]
    [InlineData("status", "no replica could answer")]
    [InlineData("trace", "no replica responds")]
    public async Task Command_AddressGivenTwice_TriesItOnce(string command, string message)
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync()).Refuse($"GET /api/v1/{command}", 503, "Stopping", "");

        GalectlRun run = await GalectlRun.OfAsync("--api", replica.Url, "--api", replica.Url, command);

        (run.ExitCode, replica.Received.Count).Should().Be((1, 1));
        run.Error.Should().StartWith($"galectl: {message}\n  {replica.Url}: Stopping\n");
    }
}
