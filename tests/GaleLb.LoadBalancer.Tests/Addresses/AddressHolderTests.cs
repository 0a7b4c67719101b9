using System.Net;
using GaleLb.Decisions.Leases;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State.Addresses;
using GaleLb.State.Commands;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Addresses;

/// <summary>The only replica of a cluster, which leads and holds the addresses.</summary>
public sealed class AddressHolderTests : IAsyncDisposable
{
    private readonly HolderSide _side = new();

    public ValueTask DisposeAsync() => _side.DisposeAsync();

    [Fact]
    public async Task Renew_AsTheOnlyReplica_GetsTheAddressAndKeepsItFor500Ms()
    {
        await _side.RenewForAsync(TimeSpan.FromSeconds(1));

        _side.DataPlane.HeldAddresses.Should().Equal(HolderSide.Vip);
        _side.Time.Advance(TimeSpan.FromMilliseconds(440));
        _side.DataPlane.HeldAddresses.Should().Equal(HolderSide.Vip);
        _side.Time.Advance(TimeSpan.FromMilliseconds(80));
        _side.DataPlane.HeldAddresses.Should().BeEmpty("a lease that is not renewed ends by itself");
    }

    [Fact]
    public async Task Renew_NoMajorityAnswers_LetsTheLeaseEnd()
    {
        await _side.RenewForAsync(TimeSpan.FromSeconds(1));

        _side.Replica.Confirms = false;
        await _side.RenewForAsync(TimeSpan.FromSeconds(1));
        _side.DataPlane.HeldAddresses.Should().BeEmpty();
        _side.HolderLog.Lines.Should().ContainSingle(line => line.StartsWith("The lease of 192.0.2.1 has expired"));

        _side.Replica.Confirms = true;
        await _side.RenewForAsync(TimeSpan.FromMilliseconds(100));
        _side.DataPlane.HeldAddresses.Should().Equal(HolderSide.Vip);
    }

    /// <summary>
    /// On a busy machine. Requests of the other replicas wait for the next message to them, so the quorum has often answered by then.
    /// </summary>
    [Fact]
    public async Task Renew_QuorumAnswersLate_KeepsTheAddressOfTheLeader()
    {
        LeaseRequest other = new(new MemberId(0x22), 1, TakesAddresses: true, [], new Term(1), null);
        await _side.RenewForAsync(TimeSpan.FromSeconds(1));

        _side.Replica.ConfirmedBefore = TimeSpan.FromMilliseconds(150);
        await _side.RenewForAsync(TimeSpan.FromSeconds(2), () =>
        {
            _side.Leader.AnswerAtOnce(other, _side.Leader.Now - FailoverTime.Default.Interval).Should().NotBeNull();
            _side.DataPlane.HeldAddresses.Should().Equal(HolderSide.Vip);
        });

        _side.Store.State.Addresses.Values.Should().OnlyContain(a => a.Holder == SoleReplica.Id);
    }

    [Fact]
    public async Task Answer_WhileALargeEntryIsApplied_CountsFromTheLastHeartbeats()
    {
        await _side.RenewForAsync(TimeSpan.FromSeconds(1));
        _side.Replica.SlowBarrier = new TaskCompletionSource<Consensus.ReadResult>().Task;
        _side.Replica.ConfirmedBefore = TimeSpan.FromMilliseconds(60);
        LeaseRequest request = new(new MemberId(0x22), 1, TakesAddresses: true, [], new Term(1), null);

        Task<LeaseAnswer?> answer = _side.Leader.AnswerAsync(request, CancellationToken.None);
        _side.Time.Advance(TimeSpan.FromMilliseconds(25));

        (await answer.WaitAsync(TimeSpan.FromMinutes(1)))!.ConfirmedBefore.Should().Be(TimeSpan.FromMilliseconds(35));
    }

    /// <summary>It had NAT source addresses before its configuration changed, and another replica has taken one over.</summary>
    [Fact]
    public async Task Renew_SourceAddressIsNotConfiguredAnyMore_GivesItUpAndTakesServiceAddresses()
    {
        IPAddress source = IPAddress.Parse("10.98.2.51");
        _side.Replica.Apply(new SetSourceAddresses(SoleReplica.Id, [source])).IsOk.Should().BeTrue();
        AssignAddress taken = new(
            source, _side.Replica.Status.AppliedIndex, new MemberId(0x77), AssignmentReason.HolderLost, _side.Replica.Status.Term);
        _side.Replica.Apply(taken).IsOk.Should().BeTrue();

        await _side.RenewForAsync(TimeSpan.FromSeconds(1));

        _side.DataPlane.HeldAddresses.Should().Equal(HolderSide.Vip);
        _side.DataPlane.Leases.Should().ContainSingle();
    }

    /// <summary>The kernel may still be fenced for addresses that this replica's state does not have yet.</summary>
    [Fact]
    public async Task Renew_BeforeTheReplicaIsReady_LeavesTheDataPlaneAlone()
    {
        _side.IsReady = false;

        await _side.RenewForAsync(TimeSpan.FromSeconds(1));
        _side.DataPlane.Leases.Should().BeEmpty();

        _side.IsReady = true;
        await _side.RenewForAsync(TimeSpan.FromSeconds(1));
        _side.DataPlane.Leases.Should().ContainSingle();
    }

    /// <summary>Nobody else could take it.</summary>
    [Fact]
    public async Task Renew_ReplicaIsNotReadyAndAlone_KeepsTheAddress()
    {
        await _side.RenewForAsync(TimeSpan.FromSeconds(1));

        _side.IsReady = false;
        await _side.RenewForAsync(TimeSpan.FromSeconds(1));

        _side.DataPlane.HeldAddresses.Should().Equal(HolderSide.Vip);
    }
}
