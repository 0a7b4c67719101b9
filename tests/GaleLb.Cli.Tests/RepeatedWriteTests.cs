namespace GaleLb.Cli.Tests;

public sealed class RepeatedWriteTests : IAsyncLifetime
{
    private const string Drain = "POST /api/v1/nodes/a/drain", Committed = """{"index":43,"outcome":"committed"}""";

    private ReplicaDouble _replica = null!;

    public async Task InitializeAsync() => _replica = await ReplicaDouble.StartAsync();

    public async Task DisposeAsync() => await _replica.DisposeAsync();

    [Fact]
    public async Task Write_DuringAnElection_IsRepeatedWithItsKey()
    {
        _replica.Refuse(Drain, 503, "No leader", "").Refuse(Drain, 503, "No leader", "").Answer(Drain, Committed);

        GalectlRun run = await RunAsync("node drain a");

        (run.ExitCode, run.Error).Should().Be((0, ""));
        _replica.Received.Select(request => request.IdempotencyKey).Should().Equal("key-1", "key-1", "key-1");
    }

    [Fact]
    public async Task Write_WithoutALeaderUntilTheTimeout_FailsOnceAndNamesItsKey()
    {
        _replica.Refuse(Drain, 503, "No leader", "at first").Refuse(Drain, 503, "No leader", "at last");

        GalectlRun run = await RunAsync("node drain a --timeout 1s");

        run.ExitCode.Should().Be(1);
        run.Error.Should().Contain("at last", Exactly.Once()).And.Contain("--idempotency-key key-1").And.NotContain("at first");
        _replica.Received.Should().HaveCount(5);
    }

    [Fact]
    public async Task Write_RefusedByTheNextLeader_IsNotRepeated()
    {
        _replica.Refuse(Drain, 503, "No leader", "").Refuse(Drain, 409, "Refused", "the last node");

        (await RunAsync("node drain a")).Error.Should().Contain("the last node");

        _replica.Received.Should().HaveCount(2);
    }

    [Fact]
    public async Task ServicesSet_DuringAnElection_RepeatsItsReadToo()
    {
        _replica.Refuse("GET /api/v1/services", 503, "No leader", "")
            .Answer("GET /api/v1/services", """{"services":[{"name":"web","port":80}]}""").Answer("PUT /api/v1/services/web", Committed);

        (await RunAsync("services set web --port 81")).ExitCode.Should().Be(0);
    }

    /// <summary>A second attempt would create another secret, so the request has no key.</summary>
    [Fact]
    public async Task TokensCreate_DuringAnElection_IsRepeatedWithoutAKey()
    {
        const string Create = "POST /api/v1/tokens?wait=applied&timeout=2s";
        _replica.Refuse(Create, 503, "No leader", "").Answer(Create, """{"index":43,"outcome":"committed","token":"second"}""");

        (await RunAsync("tokens create deploy operator")).Output.Should().Be("second\n");

        _replica.Received.Select(request => request.IdempotencyKey).Should().Equal(null, null);
    }

    private Task<GalectlRun> RunAsync(string line) => GalectlRun.WithoutPausesAsync(["--api", _replica.Url, .. line.Split(' ')]);
}
