using GaleLb.State.Log;
using GaleLb.Storage;

namespace GaleLb.Cli.Tests;

/// <summary>galectl export on directories that the replica's own storage wrote.</summary>
public sealed class ExportCommandTests : IDisposable
{
    private readonly ReplicaDirectory _directory = ReplicaDirectory.WithNineEntries();
    private readonly string _copies = Directory.CreateTempSubdirectory("galelb-export-").FullName;

    public void Dispose()
    {
        _directory.Dispose();
        Directory.Delete(_copies, recursive: true);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Export_ThereAndBack_KeepsMemberAndStateAndChangesTheEngine(bool hasSnapshot)
    {
        if (hasSnapshot)
            _directory.Snapshot();
        _directory.Close();
        string there = Path.Combine(_copies, "there"), back = Path.Combine(_copies, "back");

        GalectlRun run = await GalectlRun.OfAsync("export", _directory.Path, there, "--consensus", "dotnext");
        (await GalectlRun.OfAsync("export", there, back, "--consensus", "builtin")).ExitCode.Should().Be(0);

        run.Error.Should().BeEmpty();
        EngineOf(there).Should().Be(ConsensusKind.DotNext);
        EngineOf(back).Should().Be(ConsensusKind.BuiltIn);
        string before = (await GalectlRun.OfAsync("replay", _directory.Path)).Output;
        (await GalectlRun.OfAsync("replay", there)).Output.Should().Be(before);
        (await GalectlRun.OfAsync("replay", back)).Output.Should().Be(before);
    }

    [Fact]
    public async Task Export_OfARunningReplica_IsRefused()
    {
        GalectlRun run = await GalectlRun.OfAsync("export", _directory.Path, Path.Combine(_copies, "new"), "--consensus", "dotnext");

        run.ExitCode.Should().Be(1);
        run.Error.Should().Contain("is in use by another process");
    }

    [Fact]
    public async Task Export_IntoADirectoryWithFiles_IsRefusedAndChangesNothing()
    {
        _directory.Close();
        string file = Path.Combine(_copies, "identity");
        await File.WriteAllTextAsync(file, "mine");

        GalectlRun run = await GalectlRun.OfAsync("export", _directory.Path, _copies, "--consensus", "dotnext");

        run.ExitCode.Should().Be(1);
        run.Error.Should().Contain("is not empty; expected a new directory");
        (await File.ReadAllTextAsync(file)).Should().Be("mine");
    }

    [Theory]
    [InlineData("nothing", "does not exist")]
    [InlineData("", "is not the data directory of a replica")]
    public async Task Export_OfNoDataDirectory_SaysSo(string from, string expected)
    {
        GalectlRun run = await GalectlRun.OfAsync(
            "export", Path.Combine(_copies, from), Path.Combine(_copies, "new"), "--consensus", "dotnext");

        run.ExitCode.Should().Be(1);
        run.Error.Should().Contain(expected);
    }

    private static ConsensusKind EngineOf(string directory)
    {
        using ReadOnlyDisk disk = ReadOnlyDisk.Open(directory);
        return ReplicaStore.EngineOf(disk);
    }
}
