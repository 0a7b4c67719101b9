using GaleLb.Kube.Model;
using GaleLb.Kube.Planning;
using GaleLb.Kube.Reconciling;
using GaleLb.Kube.Tests.Planning;
using GaleLb.Platform;

namespace GaleLb.Kube.Tests.Reconciling;

public sealed class StatusWriterTests
{
    private readonly TestCluster _cluster = new();
    private readonly ManualTime _time = new();
    private readonly List<string> _writes = [];
    private readonly FakeKubernetes _kubernetes;
    private readonly StatusWriter _writer;

    public StatusWriterTests()
    {
        _kubernetes = new FakeKubernetes(_cluster, _writes);
        _writer = new StatusWriter(_kubernetes, new LineLog(TextWriter.Null, _time), _time);
        _cluster.Add("web");
    }

    [Theory]
    [InlineData("Served", 1)]
    [InlineData("NoPods", 2)]
    public async Task WriteAsync_AfterHalfAnHour_RepeatsOnlyEventsAboutProblems(string reason, int events)
    {
        await WriteAsync(_cluster["web"], Enum.Parse<Reason>(reason));
        _time.Advance(TimeSpan.FromMinutes(30));
        await WriteAsync(_cluster["web"], Enum.Parse<Reason>(reason));

        _writes.Count(write => write == $"event web {reason}").Should().Be(events);
    }

    [Fact]
    public async Task WriteAsync_MirrorLacksTheLastPatch_SendsNoOther()
    {
        Service before = _cluster["web"];
        await WriteAsync(before);
        _kubernetes.Hangs = "web";

        Task again = WriteAsync(before);

        _writes.Should().Equal("status web Served", "event web Served");
        await again;
    }

    [Fact]
    public async Task WriteAsync_ServiceHasChangedMeanwhile_WritesOnlyForItsNewVersion()
    {
        Service outdated = _cluster["web"] with { Fault = "spec.ports is empty" };
        _cluster.Put(outdated);

        await WriteAsync(outdated, Reason.Unreadable);
        _writes.Should().BeEmpty();

        await WriteAsync(_cluster["web"], Reason.Unreadable);
        _writes.Should().Equal("status web Unreadable", "warning web Unreadable");
    }

    [Fact]
    public async Task WriteAsync_OnlyTheFinalizerIsMissing_RecordsNoEvent()
    {
        await WriteAsync(_cluster["web"]);
        _cluster["web"].Metadata.Finalizers = [];

        await WriteAsync(_cluster["web"]);

        _writes.Should().Equal("status web Served", "event web Served", "status web Served");
    }

    [Fact]
    public async Task WriteAsync_SixteenPatchesHang_StartsNoOtherAndAsksForNoEarlyRound()
    {
        _kubernetes.Hangs = "web";
        Publication[] all = [.. Enumerable.Range(0, 17).Select(_ => new Publication(_cluster.Add("web"), [], new(Reason.Served, "")))];
        Task<bool> first = _writer.WriteAsync(all, [], CancellationToken.None);
        _time.Advance(StatusWriter.WaitMax);

        (await first).Should().BeTrue();
        (await _writer.WriteAsync(all, [], CancellationToken.None)).Should().BeFalse();
        _writes.Should().HaveCount(16);
    }

    private Task<bool> WriteAsync(Service service, Reason reason = Reason.Served) =>
        _writer.WriteAsync([new Publication(service, [], new(reason, ""))], [], CancellationToken.None);
}
