using System.Threading.Channels;
using GaleLb.Node.Checks;
using GaleLb.Node.Heartbeats;
using GaleLb.Rpc.V1;

namespace GaleLb.Node.Tests.Checks;

public sealed class ServiceMonitorTests
{
    private static readonly TimeSpan Watchdog = TimeSpan.FromMinutes(2);
    private static readonly ServiceReport Failing = new(ServingStatus.NotServing, [], "port closed");

    [Theory]
    [InlineData(2000)]
    [InlineData(200)]
    public async Task RunAsync_SameResultAgain_IsReportedOnce(int waitMs)
    {
        Fixture fixture = new() { Wait = TimeSpan.FromMilliseconds(waitMs) };
        fixture.Results.Enqueue(ServiceReport.Serving);
        fixture.Results.Enqueue(ServiceReport.Serving);
        fixture.Results.Enqueue(Failing);
        fixture.Results.Enqueue(Failing with { Detail = "other words" });
        fixture.Results.Enqueue(ServiceReport.Serving);

        await fixture.RunUntilDrainedAsync();

        fixture.Told.Should().Equal(ServiceReport.Serving, Failing, ServiceReport.Serving);
    }

    [Fact]
    public async Task RunAsync_CheckHangs_FailsAtTheTimeout()
    {
        Fixture fixture = new() { Hangs = true };
        using CancellationTokenSource stop = new();
        Task run = fixture.Monitor.RunAsync(stop.Token);
        await fixture.Checked.Reader.ReadAsync().AsTask().WaitAsync(Watchdog);

        fixture.Time.Advance(TimeSpan.FromSeconds(1));

        await fixture.Time.UntilAsync(() => fixture.Told.Count > 0).WaitAsync(Watchdog);
        fixture.Told.Single().Should().Match<ServiceReport>(
            r => r.Status == ServingStatus.NotServing && r.Detail == "the check did not finish within 1000 ms");
        await stop.CancelAsync();
        await run.Invoking(r => r).Should().ThrowAsync<OperationCanceledException>();
    }

    [Fact]
    public async Task RunAsync_CheckFailsByItself_IsReportedAndCheckedAgain()
    {
        Fixture fixture = new() { Failure = new IOException("Too many open files") };
        fixture.Results.Enqueue(ServiceReport.Serving);
        fixture.Results.Enqueue(ServiceReport.Serving);

        await fixture.RunUntilDrainedAsync();

        fixture.Told.Select(r => r.Status).Should().Equal(ServingStatus.NotServing, ServingStatus.Serving);
        fixture.Told[0].Detail.Should().Be("the check failed: Too many open files");
    }

    private sealed class Fixture : IServiceCheck
    {
        public Fixture() =>
            Monitor = new ServiceMonitor(this, TimeSpan.FromSeconds(1), Time, (result, _) => (result, Wait), Told.Add);

        public TimeSpan Wait { get; init; } = TimeSpan.FromSeconds(2);

        public ManualTime Time { get; } = new();

        public Queue<ServiceReport> Results { get; } = new();

        public List<ServiceReport> Told { get; } = [];

        public Channel<bool> Checked { get; } = Channel.CreateUnbounded<bool>();

        public bool Hangs { get; init; }

        /// <summary>An exception that the first check throws instead of returning a result.</summary>
        public Exception? Failure { get; set; }

        public ServiceMonitor Monitor { get; }

        public async Task<ServiceReport> CheckAsync(CancellationToken cancellationToken)
        {
            Checked.Writer.TryWrite(true);
            if (Hangs)
                await Task.Delay(Timeout.Infinite, cancellationToken);
            ServiceReport result = Results.Dequeue();
            Exception? failure = Failure;
            Failure = null;
            return failure is null ? result : throw failure;
        }

        public async Task RunUntilDrainedAsync()
        {
            using CancellationTokenSource stop = new();
            int checks = Results.Count;
            Task run = Monitor.RunAsync(stop.Token);
            for (int i = 1; i <= checks; i++)
            {
                await Checked.Reader.ReadAsync().AsTask().WaitAsync(Watchdog);
                // At this point, the timer for the next check has been set.
                await Time.UntilAsync(() => Results.Count == checks - i && Time.Pending == 1).WaitAsync(Watchdog);
                if (i < checks)
                    Time.Advance(Wait);
            }
            await stop.CancelAsync();
            await run.Invoking(r => r).Should().ThrowAsync<OperationCanceledException>();
        }
    }
}
