using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Hosting;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Backups;
using GaleLb.State.Commands;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Hosting;

/// <summary>Runs gale-lb --restore with a backup of state version 4, and recovers from the log that it writes.</summary>
public sealed class OfflineRestoreTests : IAsyncLifetime
{
    private readonly string _directory = Directory.CreateTempSubdirectory("galelb-restore-").FullName;
    private readonly NodeSide _side = new();

    private string Data => Path.Combine(_directory, "data");

    private string BackupFile => Path.Combine(_directory, "backup");

    private Recovery Restored => new(Data, _side.Context.Identity, _side.Time);

    public Task InitializeAsync()
    {
        _side.Apply(new RaiseStateVersion(4));
        _side.Apply(new NodeRegister("n1", LogIndex.Zero, NodeSide.Heartbeat("n1", "10.98.2.101").Description, Serving: true));
        return File.WriteAllBytesAsync(BackupFile, new Backup(_side.State, 0).Encode());
    }

    public async Task DisposeAsync()
    {
        await _side.DisposeAsync();
        Directory.Delete(_directory, recursive: true);
    }

    [Fact]
    public async Task Restore_EmptyDirectory_CreatesANewClusterWithTheStateAndItsVersion()
    {
        string output = await RestoreAsync(exitCode: 0);

        ClusterState state = Restored.ReadLog();
        output.Should().StartWith($"{Data} has the new cluster {state.ClusterId} with state version 4.");
        state.ClusterId.Should().NotBe(_side.State.ClusterId);
        state.Nodes.Keys.Should().Equal("n1");
    }

    [Theory]
    [InlineData(false, "web")]
    [InlineData(true, "alice", "web")]
    public async Task Restore_BackupWithTokens_TakesThoseOfOperatorsOnlyIfAsked(bool asks, params string[] restored)
    {
        _side.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        _side.Apply(new AddToken(new("alice", "operator", "key", "a")));
        _side.Apply(new AddToken(new("web", "node", "key", "b")));
        await File.WriteAllBytesAsync(BackupFile, new Backup(_side.State, 0).Encode());

        string output = await RestoreAsync(exitCode: 0, options: asks ? ["--all-tokens"] : []);

        Restored.ReadLog().Access.Tokens.Keys.Should().Equal(restored);
        output.Contains("--all-tokens: alice", StringComparison.Ordinal).Should().Be(!asks);
    }

    [Fact]
    public async Task Restore_DirectoryWithACluster_KeepsIt()
    {
        await RestoreAsync(exitCode: 0);
        ClusterId first = Restored.ReadLog().ClusterId;

        (await RestoreAsync(exitCode: 1)).Should().Contain($"{Data} is not empty");

        Restored.ReadLog().ClusterId.Should().Be(first);
    }

    [Theory]
    [InlineData("lo", "[[services]]\nname = 'web'\nport = 80\nproxy_protocol = true", "version 4, and the configuration needs 6")]
    [InlineData("missing", "", "this machine has no such interface")]
    public async Task Restore_UnsuitableConfiguration_WritesNothing(string name, string services, string reason)
    {
        (await RestoreAsync(exitCode: 1, name, services)).Should().Contain(reason);

        Directory.Exists(Data).Should().BeFalse();
    }

    [Fact]
    public async Task FromLog_OfACluster_ContinuesUnderANewIdAndKeepsACopy()
    {
        await RestoreAsync(exitCode: 0);
        ClusterId former = Restored.ReadLog().ClusterId;

        string copy = Restored.FromLog(new LogTime(0));

        Restored.ReadLog().Should().Match<ClusterState>(state => state.ClusterId != former && state.Nodes.ContainsKey("n1"));
        new Recovery(copy, _side.Context.Identity, _side.Time).ReadLog().ClusterId.Should().Be(former);
    }

    /// <summary>Returns all that the command prints.</summary>
    private async Task<string> RestoreAsync(int exitCode, string name = "lo", string services = "", params string[] options)
    {
        string file = Path.Combine(_directory, "lb.toml");
        await File.WriteAllTextAsync(
            file, SampleOptions.Text(name, services: $"data_directory = '{Data}'\n{services}").Replace("10.98.2.", "127.0.0."));
        await using StringWriter output = new();
        int code = await CommandLine.RunAsync(["--config", file, "--restore", BackupFile, .. options], output, output, _side.Time);
        code.Should().Be(exitCode, "{0}", output);
        return output.ToString();
    }
}
