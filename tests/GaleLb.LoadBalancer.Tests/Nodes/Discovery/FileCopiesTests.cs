using GaleLb.Consensus;
using GaleLb.LoadBalancer.Nodes.Discovery;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Keys;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using Grpc.Core;

namespace GaleLb.LoadBalancer.Tests.Nodes.Discovery;

/// <summary>The files of two replicas have had the address <see cref="Old"/>.</summary>
public sealed class FileCopiesTests : IAsyncLifetime
{
    private const string Old = "10.98.2.11", New = "10.98.2.12", Down = "down", Witness = "witness";

    private readonly string _here = Path.GetTempFileName(), _there = Path.GetTempFileName();
    private PeerDouble _peer = null!;
    private NodeSide _side = null!;

    private IEnumerable<string> Addresses => _side.Weighted().Select(name => name["db-".Length..]);

    public async Task InitializeAsync()
    {
        _peer = await PeerDouble.StartAsync(new MemberId(0x22));
        _side = await NodeSide.LinkedToAsync(_peer);
        _side.AddMember(_peer.Id, _peer.Address);
        _side.Apply(new RaiseStateVersion(StateVersions.EditsOnce - 1));
        NodeSource source = NodeKeys.Source.Blank with { Name = "db", Location = _here };
        _side.Apply(new StageSettings(_side.State.Baseline with { Sources = [source] }));
        _side.Apply(new SwitchSettings(_side.State.Staged!.Index));
        await ReadAsync(Old, "what a replica of 0.5.0 is not asked for");
        _side.Apply(new RaiseStateVersion(StateVersions.EditsOnce));
    }

    public async Task DisposeAsync()
    {
        await _side.DisposeAsync();
        await _peer.DisposeAsync();
        File.Delete(_here);
        File.Delete(_there);
    }

    [Theory]
    [InlineData($"{Old}\n{New}")]
    [InlineData($"# servers\r\n{New}  # new\r\n{Old}\r\n{New}\r\n")]
    [InlineData(Down)]
    [InlineData(Witness)]
    public async Task Round_NoCopyHasOtherNodes_DefinesThem(string there)
    {
        await ReadAsync($"{Old}\n{New}", there);

        Addresses.Should().Equal(Old, New);
        _side.Sources.Findings.Should().BeEmpty();
    }

    [Theory]
    [InlineData(Old, "*copies of * differ, so its nodes stay: list 1 at *; list 2 at *")]
    [InlineData($"{New} 5", "*differ*")]
    [InlineData($"{New}:81", "*differ*")]
    [InlineData("a typo", "*differ*\"*:1: expected an address*\" at *")]
    public async Task Round_AnotherCopyDiffers_KeepsTheNodesAndNamesTheReplicas(string there, string warning)
    {
        await ReadAsync(New, there);

        Addresses.Should().Equal(Old);
        _side.Sources.Findings.Texts().Should().ContainSingle().Which.Should().Match(warning).And.Contain(_peer.Address);
    }

    [Fact]
    public async Task Round_NewLeaderWithAnOutdatedCopyAfterTheOtherReplicaHasDied_KeepsTheNodes()
    {
        await ReadAsync(New, Old);
        await ReadAsync(New, Old);
        _side.Replica.Role = RaftRole.Follower;
        await _side.Sources.RunOnceAsync(CancellationToken.None);
        _side.Sources.Findings.Texts().Should().ContainMatch("*differ*", "a follower shows the leader's warning");
        _side.Replica.Role = RaftRole.Leader;

        await ReadAsync(New, Down);

        Addresses.Should().Equal(Old);
        _side.Sources.Findings.Texts().Should().ContainMatch($"*have differed*until {_peer.Address} answers again*");
    }

    [Fact]
    public async Task Round_ReplicaWithOtherWeightsIsDown_KeepsTheWeights()
    {
        await ReadAsync($"{Old} 5", Old);

        await ReadAsync($"{Old} 5", Down);

        _side.Node($"db-{Old}").Weight.Should().Be(100);
    }

    [Theory]
    [InlineData(New)]
    [InlineData("a typo")]
    public async Task Round_OnlyTheReplicaThatIsDownWasWrong_FollowsLaterChanges(string wrong)
    {
        await ReadAsync(Old, wrong);
        if (wrong == New)
            await ReadAsync(Old, Down);

        await ReadAsync(New, Down);

        Addresses.Should().Equal(Old, New);
    }

    /// <summary>A file counts once two rounds have read the same.</summary>
    private async Task ReadAsync(string here, string there)
    {
        await File.WriteAllTextAsync(_here, here);
        await File.WriteAllTextAsync(_there, there);
        _peer.Called = query => (query, there) switch
        {
            (HostQuery { IsFile: true }, Witness) => new HostAddresses(),
            (HostQuery { IsFile: true }, not Down) => FileReader.ReadDigest(_there),
            _ => throw new RpcException(new Status(StatusCode.Unavailable, "")),
        };
        await _side.ReadSourceAsync(afterSeconds: 5);
        await _side.ReadSourceAsync(afterSeconds: 5);
    }
}
