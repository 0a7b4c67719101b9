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

/// <summary>Two replicas have agreed that db1 is at <see cref="Old"/>.</summary>
public sealed class HostSourceTests : IAsyncLifetime
{
    private const string Old = "10.98.2.11", New = "10.98.2.12", Fails = "fails", Down = "down", Witness = "";

    /// <summary>Begins the answer for the name of the replica's own machine.</summary>
    private const string Own = "own";

    private PeerDouble _peer = null!;
    private NodeSide _side = null!;
    private HostQuery _asked = null!;

    private IEnumerable<string> Addresses => _side.Weighted().Select(name => name["db-".Length..]);

    public async Task InitializeAsync()
    {
        _peer = await PeerDouble.StartAsync(new MemberId(0x22));
        _side = await NodeSide.LinkedToAsync(_peer);
        _side.AddMember(_peer.Id, _peer.Address);
        _side.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        NodeSource source = NodeKeys.Source.Blank with { Name = "db", Location = "db1", IsHost = true };
        _side.Apply(new StageSettings(_side.State.Baseline with { Sources = [source] }));
        _side.Apply(new SwitchSettings(_side.State.Staged!.Index));
        await ResolveAsync(Old, Old);
    }

    public async Task DisposeAsync()
    {
        await _side.DisposeAsync();
        await _peer.DisposeAsync();
    }

    [Theory]
    [InlineData(New, New)]
    [InlineData($"{New} {Old}", $"{Old} {New} {Old}")]
    [InlineData(New, Down)]
    [InlineData(New, Witness)]
    [InlineData(Witness, New)]
    [InlineData($"{New} fe80::1", New)]
    [InlineData(New, "fe80::1")]
    [InlineData($"{Own} 172.17.0.1 {New} fe80::1", New)]
    [InlineData(New, $"{Own} {New} fd00::1")]
    public async Task Round_AllThatCountAgree_DefinesTheNode(string here, string there)
    {
        await ResolveAsync(here, there);

        Addresses.Should().Equal(Old, New);
        _side.Sources.Findings.Texts().Should().BeEmpty();
    }

    [Theory]
    [InlineData("127.0.1.1", New)]
    [InlineData(New, "127.0.1.1")]
    [InlineData($"127.0.1.1 ::1 {New}", New)]
    public async Task Round_LoopbackAtOneReplica_LeavesItOutAndWarnsWithoutAnAlert(string here, string there)
    {
        await ResolveAsync(here, there);

        Addresses.Should().Equal(Old, New);
        _side.Sources.Findings.Texts().Should().ContainMatch("nodes db: db1 is 127.0.1.1* at *; loopback addresses are left out*");
        _side.Sources.Problems.Should().Equal(("db", null));
    }

    [Theory]
    [InlineData(New, Old, $"*resolve db1 differently, so its nodes stay: *{New} at {SoleReplica.Address}*")]
    [InlineData(Old, $"{Old} {New}", $"*differently*{Old}, {New} at 127.0.0.1:*")]
    [InlineData(Old, "fd00::1 fd00::2 fd00::3 fd00::4 fd00::5", "*fd00::4 and 1 more at *")]
    [InlineData(New, Fails, "*differently*\"fails\" at 127.0.0.1:*")]
    [InlineData(Fails, Fails, "*db1 cannot be resolved: \"fails\" at * and *")]
    [InlineData("127.0.1.1", Down, "*loopback addresses are left out*")]
    [InlineData("fe80::1", "fe80::1", "*db1 has only link-local addresses*")]
    [InlineData($"{Own} {Old} 172.17.0.1", New, "*differently*")]
    [InlineData(Witness, Down, "*no balancer is there to resolve db1")]
    public async Task Round_NoAgreedAddress_KeepsTheNodesAndSaysWhy(string here, string there, string warning)
    {
        await ResolveAsync(here, there);

        Addresses.Should().Equal(Old);
        _side.Sources.Findings.Texts().Should().ContainMatch(warning);
        _side.Sources.Problems.Single().Problem.Should().NotBeNull();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Round_ReplicaThatDisagreedIsDown_KeepsTheNodesUntilItIsRemoved(bool isNewLeader)
    {
        await ResolveAsync(New, Old);
        await ResolveAsync(New, Old);
        if (isNewLeader)
            await FollowAsync();
        _side.Replica.Role = RaftRole.Leader;

        await ResolveAsync(New, Down);

        Addresses.Should().Equal(Old);
        _side.Sources.Findings.Texts().Should().ContainMatch($"*stay until {_peer.Address} answers again*");
        _side.Replica.Membership = new Membership([.. _side.Replica.Membership.Members.Where(member => member.Id != _peer.Id)]);
        await ResolveAsync(New, Down);
        Addresses.Should().Equal(Old, New);
    }

    [Theory]
    [InlineData(New)]
    [InlineData(Fails)]
    public async Task Round_OnlyTheReplicaThatIsDownWasWrong_FollowsLaterChanges(string wrong)
    {
        await ResolveAsync(Old, wrong);
        if (wrong != Fails)
            await ResolveAsync(Old, Down);

        await ResolveAsync(New, Down);

        Addresses.Should().Equal(Old, New);
    }

    [Fact]
    public async Task Round_OnlyTheMachineItselfIsLeft_AddsNoneOfItsOtherAddresses()
    {
        await ResolveAsync($"{Own} {Old} 172.17.0.1", Old);

        await ResolveAsync($"{Own} {Old} 172.17.0.1", Down);

        Addresses.Should().Equal(Old);
    }

    [Fact]
    public async Task Warnings_OfAFollower_AreThoseOfTheLeadersLastQuery()
    {
        await ResolveAsync(New, Old);
        await ResolveAsync(New, Old);
        _side.Sources.Findings.Texts().Should().Equal($"nodes db: {_asked.Warning}");

        await FollowAsync();

        _side.Sources.Findings.Texts().Should().Equal($"nodes db: {_asked.Warning}");
        await _side.Nodes.Hosts.AnswerAsync(new HostQuery(_asked) { Warning = "" }, CancellationToken.None);
        _side.Sources.Findings.Texts().Should().BeEmpty();
    }

    [Fact]
    public async Task Answer_ResolverHangs_UsesOneThreadOfItsOwnAndFailsWhenTheLastResultIsOld()
    {
        TaskCompletionSource<bool> isOnPool = new(TaskCreationOptions.RunContinuationsAsynchronously);
        TaskCompletionSource<HostAddresses> result = new();
        _side.Environment.Lookup = (_, _) => isOnPool.TrySetResult(Thread.CurrentThread.IsThreadPoolThread) ? result.Task.Result : new();

        (await AskAsync()).Addresses.Should().Equal(Old);
        (await isOnPool.Task).Should().BeFalse();
        _side.Time.Advance(TimeSpan.FromSeconds(30));
        (await AskAsync()).Failure.Should().Be("the resolver does not answer");

        Task<HostAddresses> last = _side.Nodes.Hosts.AnswerAsync(_asked, CancellationToken.None);
        result.SetResult(Answer(New));
        (await last).Addresses.Should().Equal(New);

        Task<HostAddresses> AskAsync()
        {
            Task<HostAddresses> answer = _side.Nodes.Hosts.AnswerAsync(_asked, CancellationToken.None);
            _side.Time.Advance(HostResolver.LookupWait);
            return answer;
        }
    }

    [Fact]
    public async Task Answer_Witness_ResolvesNothing()
    {
        await using NodeSide witness = new(isWitness: true);
        witness.Environment.Lookup = (_, _) => Answer(Fails);

        (await witness.Nodes.Hosts.AnswerAsync(_asked, CancellationToken.None)).Should().Be(Answer(Witness));
    }

    private async Task FollowAsync()
    {
        _side.Replica.Role = RaftRole.Follower;
        await _side.Sources.RunOnceAsync(CancellationToken.None);
    }

    private Task ResolveAsync(string here, string there)
    {
        _side.Environment.Lookup = (_, _) => Answer(here);
        _peer.Called = query =>
        {
            _asked = (HostQuery)query;
            return Answer(there);
        };
        return _side.ReadSourceAsync(afterSeconds: 5);
    }

    private static HostAddresses Answer(string text) => text switch
    {
        Down => throw new RpcException(new Status(StatusCode.Unavailable, "")),
        Fails => new() { Failure = Fails },
        _ => new()
        {
            Addresses = { text.Split(' ', StringSplitOptions.RemoveEmptyEntries).Where(word => word != Own) },
            IsOwnName = text.StartsWith(Own, StringComparison.Ordinal),
        },
    };
}
