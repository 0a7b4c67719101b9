using GaleLb.LoadBalancer.Local;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Support;

/// <summary>Three members with files of their own, and one state.</summary>
internal sealed class FileCluster : IAsyncDisposable
{
    private readonly StateStore _store = new(new LogClock(new ManualTime()));

    private FileCluster()
    {
        Membership members = new([.. Enumerable.Range(1, 3).Select(n => new Member(new((ulong)n), $"10.98.2.{n}:9090", MemberRole.Voter))]);
        Files = [.. members.Members.Select(member => new ReplicaFile(_store, members, member.Id))];
    }

    public ReplicaFile[] Files { get; }

    public ClusterState State => _store.State;

    public static async Task<FileCluster> StartAsync(string services, uint stateVersion = ClusterState.StateVersionMax)
    {
        FileCluster cluster = new();
        cluster.Apply(new Bootstrap(new ClusterId(0xC1), 42, ReplicaFile.SettingsOf("[[services]]\nname = 'web'\nport = 80\n")));
        cluster.Apply(new RaiseStateVersion(stateVersion));
        cluster.Apply(new SwitchSettings(cluster.Apply(new StageSettings(ReplicaFile.SettingsOf(services))).Index));
        foreach (ReplicaFile file in cluster.Files)
        {
            file.Write(services);
            await file.RestartAsync();
        }

        return cluster;
    }

    public CommandAnswer Apply(Command command)
    {
        CommandAnswer answer = Files[0].Replica.Apply(command);
        answer.IsOk.Should().BeTrue(answer.Message);
        return answer;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (ReplicaFile file in Files)
            await file.DisposeAsync();
    }
}
