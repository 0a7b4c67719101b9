using GaleLb.Consensus;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Log;
using GaleLb.Storage;
using Microsoft.Extensions.Logging.Abstractions;

namespace GaleLb.LoadBalancer.Tests.Cluster;

public sealed class HistoryRepairTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("galelb it's-").FullName;
    private readonly ManualTime _time = new();
    private LogHistory _history = LogHistory.MustBeSetAside;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public async Task Repair_Twice_KeepsAndReportsBothLogsUntilTheyAreDeleted()
    {
        string[] kept = [await RepairAsync(last: 5), await RepairAsync(last: 7)];

        kept.Select(path => Read(path).Last.Value).Should().Equal(5, 7);
        (Read(_directory).Last, Read(_directory).Loss).Should().Be((LogIndex.Zero, LogLoss.Certain));
        await using HistoryRepair next = Create();
        next.Read().Should().HaveCount(2).And.AllSatisfy(finding => finding.Message.Should().Match(@"*--directory '/*it'\''s-*' && *"));
        Directory.Delete(kept[0], recursive: true);
        next.Read().Select(finding => finding.Subject).Should().Equal(Path.GetFileName(kept[1]));
    }

    [Fact]
    public async Task Round_WithoutAnOrder_CopiesNothing()
    {
        WriteLog(last: 5);
        _history = LogHistory.Contradicted;
        await using HistoryRepair repair = Create();

        await repair.RunOnceAsync(default);

        Directory.GetDirectories(_directory).Should().BeEmpty();
    }

    [Fact]
    public async Task Round_WhoseCopyFails_NamesThatAndTriesAgainLater()
    {
        await using HistoryRepair repair = Create();
        await repair.RunOnceAsync(default);
        repair.Read().Should().ContainSingle().Which.Message.Should().Contain("cannot be set aside");

        WriteLog(last: 5);
        await repair.RunOnceAsync(default);
        Directory.GetDirectories(_directory).Should().BeEmpty();

        _time.Advance(TimeSpan.FromSeconds(10));
        await repair.RunOnceAsync(default);
        repair.Copied.IsCompleted.Should().BeTrue();
    }

    private static StoredLog Read(string directory)
    {
        using ReadOnlyDisk disk = ReadOnlyDisk.Open(directory);
        return StoredLog.Read(disk);
    }

    private HistoryRepair Create() => new(_directory, Given.History(() => _history), _time, NullLogger<HistoryRepair>.Instance);

    private void WriteLog(ulong last)
    {
        using FileDisk disk = FileDisk.Open(_directory);
        Refounder.Write(
            disk, ClusterState.Empty with { AppliedIndex = new(last) }, self => new([new Member(self, "10.0.0.1:9090", MemberRole.Voter)]),
            () => new MemberId(1));
    }

    private async Task<string> RepairAsync(ulong last)
    {
        WriteLog(last);
        _time.Advance(TimeSpan.FromSeconds(1));
        await using HistoryRepair repair = Create();
        await repair.RunOnceAsync(default);
        repair.Copied.IsCompleted.Should().BeTrue();
        repair.DiscardLog();
        return await repair.Copied;
    }
}
