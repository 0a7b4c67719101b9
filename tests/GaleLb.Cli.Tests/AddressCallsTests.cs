using GaleLb.Cli.Commands;

namespace GaleLb.Cli.Tests;

public sealed class AddressCallsTests
{
    private static readonly ReportedAddress Held = new("203.0.113.10", 7);

    [Fact]
    public async Task Run_CallsFailAndSucceed_RepeatsEachWithLongerPauses()
    {
        using CancellationTokenSource stop = new();
        Queue<bool> results = new([false, false, true, true, false]);
        List<double> pauses = [];
        List<string> log = [];

        await new AddressCalls(
            _ => Task.FromResult<IReadOnlyCollection<ReportedAddress>>([Held]), (_, _) => Task.FromResult(results.Dequeue()), PauseAsync,
            log.Add).RunAsync(stop.Token);

        pauses.Should().Equal(1, 2, 5, 10, 1);
        log[0].Should().Be("203.0.113.10: held here since entry 7");
        log.Should().NotContain(line => line.Contains("no longer"), "the replica still has the address when galectl ends");

        async Task PauseAsync(TimeSpan pause, CancellationToken ended)
        {
            if (pause >= TimeSpan.FromSeconds(1))
            {
                pauses.Add(pause.TotalSeconds);
                if (results.Count > 0)
                {
                    return;
                }

                await stop.CancelAsync();
            }

            await Task.Delay(Timeout.Infinite, ended);
        }
    }

    [Fact]
    public async Task Run_AddressMovesAway_EndsItsCall()
    {
        using CancellationTokenSource stop = new();
        Queue<IReadOnlyCollection<ReportedAddress>> reads = new([[Held], []]);
        List<string> log = [];
        TaskCompletionSource ended = new();

        Task run = new AddressCalls(_ => Task.FromResult(reads.Dequeue()), CallAsync, PauseAsync, log.Add).RunAsync(stop.Token);

        await ended.Task;
        await stop.CancelAsync();
        await run;
        log.Should().Equal("203.0.113.10: held here since entry 7", "203.0.113.10: no longer held here");

        async Task<bool> CallAsync(ReportedAddress held, CancellationToken cancelled)
        {
            try
            {
                await Task.Delay(Timeout.Infinite, cancelled);
                return true;
            }
            finally
            {
                ended.SetResult();
            }
        }

        Task PauseAsync(TimeSpan pause, CancellationToken cancelled) =>
            reads.Count > 0 ? Task.CompletedTask : Task.Delay(Timeout.Infinite, cancelled);
    }

    [Theory]
    [InlineData("/bin/true")]
    [InlineData("/bin/false", "203.0.113.10: /bin/false ended with exit code 1")]
    public async Task Call_ProgramEnds_LogsOnlyAFailure(string path, params string[] logged)
    {
        List<string> log = [];

        bool succeeded = await new AddressProgram(path, new ManualTime(), log.Add).CallAsync(Held, CancellationToken.None);

        succeeded.Should().Be(logged.Length == 0);
        log.Should().Equal(logged);
    }

    [Fact]
    public async Task Exec_LeaderIsLost_GivesUpItsOwnAddressAndLogsTheFailureOnce()
    {
        const string addresses = """
            {"addresses":[{"address":"A","is_here":true,"epoch":7},{"address":"B","epoch":8},{"address":"C","is_here":true}]}
            """;
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync())
            .Answer("GET /api/v1/addresses", addresses).Refuse("GET /api/v1/addresses", 503, "No leader", "");
        using StringWriter output = new(), error = new();
        using CancellationTokenSource stop = new();
        GalectlEnvironment environment = new(_ => null, output, error, false, new ManualTime()) { Delay = PauseAsync };

        await Galectl.RunAsync(["--api", replica.Url, "addresses", "--exec", "/bin/true"], environment, stop.Token);

        error.ToString().Should().Match("A: held here since entry 7\nno replica could answer*No leader*\nA: no longer held here\n");
        error.ToString().Should().Contain("No leader", Exactly.Once());

        async Task PauseAsync(TimeSpan pause, CancellationToken ended)
        {
            if (pause >= TimeSpan.FromSeconds(1))
                await Task.Delay(Timeout.Infinite, ended);
            else if (replica.Received.Count == 3)
                await stop.CancelAsync();
        }
    }

    [Theory]
    [InlineData(false, "--exec: there is no file /nonexistent/program")]
    [InlineData(true, "expected one --api, not several")]
    public async Task Exec_MissingProgramOrSeveralReplicas_IsBadUsage(bool several, string message)
    {
        using ClosedPort one = new(), two = new();

        GalectlRun run = await GalectlRun.OfAsync(
            "--api", several ? $"{one.Url},{two.Url}" : one.Url, "addresses", "--exec", "/nonexistent/program");

        run.ExitCode.Should().Be(2);
        run.Error.Should().Contain(message);
    }
}
