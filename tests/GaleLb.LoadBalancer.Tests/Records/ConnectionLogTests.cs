using System.Text;
using GaleLb.Configuration.Options;
using GaleLb.DataPlane.Connections;
using GaleLb.LoadBalancer.Records;
using GaleLb.LoadBalancer.Tests.Support;

namespace GaleLb.LoadBalancer.Tests.Records;

/// <summary>Each record is either written or counted as lost, whatever the output does.</summary>
public sealed class ConnectionLogTests : IDisposable
{
    private const int Capacity = 1000;

    private readonly ManualTime _time = new();
    private readonly SampleRecords _kernel = new();
    private readonly Sink _sink = new();
    private readonly ToldLogger<ConnectionLog> _messages = new();
    private readonly RecentRecords _recent;
    private readonly RecordWriter _writer;
    private readonly LossAnnouncer _announcer;

    public ConnectionLogTests()
    {
        _recent = new RecentRecords(Capacity, _time);
        _writer = new RecordWriter(_recent, _sink, RecordFormat.Text);
        _announcer = new LossAnnouncer(_writer, _time, _messages);
    }

    public void Dispose()
    {
        _writer.Dispose();
        _sink.Dispose();
    }

    [Fact]
    public void Flush_ManyRecords_WritesWholeLinesThatAPipeKeepsTogether()
    {
        _recent.Add(SampleRecords.Numbered(0, 500));

        _writer.Flush();

        _sink.Numbers.Should().Equal(Enumerable.Range(0, 500));
        _sink.Writes.Should().OnlyContain(write => write.Length <= 4096 && write.EndsWith('\n')).And.HaveCountLessThan(50);
    }

    [Fact]
    public void Flush_DiskFullWithinALine_ContinuesThereAndCountsTheReplacedRecords()
    {
        _sink.Room = 300;
        _recent.Add(SampleRecords.Numbered(0, 3));
        _writer.Flush();
        _recent.Add(SampleRecords.Numbered(3, Capacity + 7));
        _announcer.Update(default);
        _writer.Counts.Should().Be(new OutputCounts(Written: 1, Waiting: Capacity + 2, Lost: 7));
        _announcer.Warnings.Should().Contain("the connection log cannot write to the sink: disk full");

        _sink.Room = int.MaxValue;
        _writer.Flush();
        _announcer.Update(default);

        _sink.Numbers.Should().Equal([0, 1, 2, .. Enumerable.Range(10, Capacity)]);
        _writer.Counts.Should().Be(new OutputCounts(Written: Capacity + 3, Waiting: 0, Lost: 7));
        _announcer.Warnings.Should().NotContainMatch("*cannot write*");
        _messages.Lines.Should().Equal("the connection log has lost records; in all, 7 that the sink did not take");
    }

    [Fact]
    public void Update_SlowOutput_IsNotBlocked()
    {
        for (int round = 0; round < 3; round++)
        {
            _announcer.Update(default);
            _time.Advance(TimeSpan.FromSeconds(4));
            _writer.Flush();
            _recent.Add(SampleRecords.Numbered(0, 1));
        }

        _announcer.Warnings.Should().BeEmpty();
    }

    [Fact]
    public void Update_GrowingLosses_AreLoggedOnceAMinuteAndWarnForTenMinutes()
    {
        _announcer.Update(new LostRecords(BufferFull: 3, Flood: 0));
        _announcer.Warnings.Should().BeEmpty("they are from before the start");

        _announcer.Update(new LostRecords(BufferFull: 3, Flood: 9));
        _announcer.Warnings.Should().ContainSingle().Which.Should().Contain("3 while the kernel's buffer was full, 9 in floods");
        _messages.Lines.Should().HaveCount(1);

        _time.Advance(TimeSpan.FromMinutes(10));
        _announcer.Update(new LostRecords(BufferFull: 3, Flood: 9));
        _announcer.Warnings.Should().BeEmpty();
        _messages.Lines.Should().HaveCount(2);
    }

    [Theory]
    [InlineData(true, 0, 600)]
    [InlineData(false, 1, 601)]
    [InlineData(false, 0, 0)]
    public async Task Round_OnlyWithLoggingOrRecords_StartsThreadsThatWriteUntilTheStop(bool isWanted, int early, int written)
    {
        ConnectionLog log = Create(isWanted);
        _kernel.Add(early);
        await log.RunOnceAsync(CancellationToken.None);
        _kernel.Add(600);

        await log.DisposeAsync();

        _sink.Numbers.Should().HaveCount(written);
        (_sink.UsedThePool, _messages.Lines.Count).Should().Be((false, 0));
    }

    [Fact]
    public async Task Dispose_BlockedOutput_ReadsOnAndEndsWithTheCount()
    {
        TaskCompletionSource release = new();
        _sink.Blocked = release.Task;
        ConnectionLog log = Create(isWanted: true);
        _kernel.Add(1);
        await log.RunOnceAsync(CancellationToken.None);
        await _sink.Entered.Task;
        _time.Advance(TimeSpan.FromSeconds(5));
        await log.RunOnceAsync(CancellationToken.None);
        log.Warnings.Should().Equal("the connection log cannot write to the sink: it is blocked");
        _kernel.Add(Capacity + 20);

        Task stopped = log.DisposeAsync().AsTask();
        await _time.UntilDueAsync(ConnectionLog.StopTimeout);
        _time.Advance(ConnectionLog.StopTimeout);
        await stopped;

        log.Output.Should().Be(new OutputCounts(Written: 0, Waiting: Capacity + 1, Lost: 20));
        _messages.Lines.Last().Should().EndWith("1021 that the sink did not take");
        release.SetResult();
    }

    private ConnectionLog Create(bool isWanted) =>
        new(() => _kernel, () => isWanted, new ConnectionLogOptions { RecentRecords = Capacity }, _sink, _time, _messages);

    private sealed class Sink : IRecordSink
    {
        public string Name => "the sink";

        public int Room { get; set; } = int.MaxValue;

        public Task Blocked { get; set; } = Task.CompletedTask;

        public TaskCompletionSource Entered { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public bool UsedThePool { get; private set; }

        public List<string> Writes { get; } = [];

        public IEnumerable<int> Numbers => string.Concat(Writes).Split('\n')[..^1].Select(line => int.Parse(line.Split(' ', '=')[3], null));

        public int Write(ReadOnlySpan<byte> lines)
        {
            UsedThePool |= Thread.CurrentThread.IsThreadPoolThread;
            Entered.TrySetResult();
            Blocked.Wait();
            int taken = Room > 0 ? Math.Min(Room, lines.Length) : throw new IOException("disk full");
            Room -= taken;
            Writes.Add(Encoding.UTF8.GetString(lines[..taken]));
            return taken;
        }

        public void Dispose()
        {
        }
    }
}
