using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.Consensus;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using Microsoft.Extensions.Logging.Abstractions;

namespace GaleLb.LoadBalancer.Tests.Cluster;

/// <summary>An empty replica answers at the address of a silent member.</summary>
public sealed class AutoJoinTests : IAsyncLifetime
{
    private static readonly MemberId Second = new(0x22), Dead = new(0x33), Newcomer = new(0x99);

    private readonly NodeSide _side = new();
    private readonly Introduction _empty = new() { MemberId = Newcomer.Value, Empty = true, StateVersionMax = Given.Newest };
    private WaitingReplica _waiting = null!;

    private MemberId? MemberThere => _side.Replica.Membership.Find(_waiting.Address)?.Id;

    public async Task InitializeAsync()
    {
        _waiting = await new WaitingReplica(_empty).StartAsync();
        _side.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        _side.AddMember(Second, "127.0.0.2:9090");
        _side.AddMember(Dead, _waiting.Address);
        _side.Replica.Progress.Add(new MemberProgress(Second, default, default, RecentlyActive: true, Snapshotting: false));
        _empty.Address = _waiting.Address;
        _side.Meet(_empty);
    }

    public async Task DisposeAsync()
    {
        await _side.DisposeAsync();
        await _waiting.DisposeAsync();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Rounds_FourSeeTheSame_ReplaceTheMember(bool isMachineOnly)
    {
        await using AutoJoin join = Create(isMachineOnly);
        await RunAsync(join, rounds: 3);
        MemberThere.Should().Be(Dead);

        await RunAsync(join, rounds: 1);

        MemberThere.Should().Be(Newcomer);
        _side.State.Invitations.Should().HaveCount(isMachineOnly ? 1 : 0);
    }

    [Fact]
    public async Task Rounds_TheInvitationIsNotConfirmed_KeepTheMemberSoThatItsAddressStaysListed()
    {
        await using AutoJoin join = Create(isMachineOnly: true);
        _side.Replica.Delays = proposed => proposed.Command is InviteReplica;
        await RunAsync(join, rounds: 4);
        MemberThere.Should().Be(Dead);

        _side.Replica.Delays = _ => false;
        await RunAsync(join, rounds: 4);

        MemberThere.Should().Be(Newcomer);
    }

    private static async Task RunAsync(AutoJoin join, int rounds)
    {
        for (int round = 0; round < rounds; round++)
            await join.RunOnceAsync(CancellationToken.None);
    }

    private AutoJoin Create(bool isMachineOnly)
    {
        LoadBalancerOptions file = _side.Context.OnDisk.Options;
        IEnumerable<ReplicaAddress> listed = _side.Replica.Membership.Members.Select(member => Listed(member.Address));
        file = file with { Quorum = file.Quorum with { Addresses = isMachineOnly ? [] : [.. listed], DataDirectory = "/nonexistent" } };
        InvitedReplicas? invited = isMachineOnly ? new(_side.Store, _side.Cluster.Proposer, NullLogger<InvitedReplicas>.Instance) : null;
        return new AutoJoin(
            _side.Replica, _side.Network, _side.Cluster.Members, new FileOnDisk("/nonexistent", file), invited, tls: null, _side.Time,
            NullLogger<AutoJoin>.Instance);
    }

    private static ReplicaAddress Listed(string address)
    {
        IPEndPoint endPoint = IPEndPoint.Parse(address);
        return new ReplicaAddress(endPoint.Address, (ushort)endPoint.Port);
    }
}
