using System.Net;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Addresses;
using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Log;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Tests.Addresses;

/// <summary>The only replica of a cluster, with a NAT source address that can move.</summary>
public sealed class SourceAddressesTests : IAsyncDisposable
{
    private static readonly IPAddress Source = IPAddress.Parse("10.98.2.51");
    private static readonly MemberId Another = new(0x77);

    private readonly HolderSide _side = new(Source);

    public ValueTask DisposeAsync() => _side.DisposeAsync();

    [Fact]
    public async Task Renew_ReplicaHasASourceAddress_TakesItBeforeServiceAddresses()
    {
        await _side.RenewForAsync(
            TimeSpan.FromSeconds(2), () => (!IsHeld(HolderSide.Vip) || IsHeld(Source)).Should().BeTrue("it could not open connections"));

        _side.DataPlane.HeldAddresses.Should().BeEquivalentTo([HolderSide.Vip, Source]);
        _side.DataPlane.Leases.Where(l => l.IsSource).Select(l => l.Address).Should().Equal(Source);
    }

    /// <summary>With failover = "bgp", each replica serves the service address.</summary>
    [Fact]
    public async Task Renew_OnlySourceAddressesMove_TakesNoServiceAddress()
    {
        await using HolderSide side = new(onlySources: true, Source);

        await side.RenewForAsync(TimeSpan.FromSeconds(4));

        side.DataPlane.Leases.Select(l => (l.Address, l.IsSource)).Should().Equal((Source, true));
        side.DataPlane.HeldAddresses.Should().Equal(Source);
        side.Store.State.Addresses.Should().ContainSingle();
    }

    [Fact]
    public async Task Renew_AnotherReplicaHasTheSourceAddress_AsksForIt()
    {
        _side.Replica.Apply(new SetSourceAddresses(SoleReplica.Id, [Source]));
        AddressAssignment added = _side.Store.State.Addresses[IpKey.Of(Source)];
        _side.Replica.Apply(new AssignAddress(Source, added.Epoch, Another, AssignmentReason.HolderLost, _side.Replica.Status.Term)).IsOk
            .Should().BeTrue();

        await _side.RenewForAsync(TimeSpan.FromMilliseconds(100));

        _side.Store.State.Addresses[IpKey.Of(Source)].Next.Should().Be(SoleReplica.Id);
    }

    [Fact]
    public async Task Renew_AddressBelongsToAnotherReplica_TakesNoneAndSaysWhy()
    {
        _side.Replica.Apply(new SetSourceAddresses(Another, [Source]));
        LogIndex before = _side.Store.AppliedIndex;

        await _side.RenewForAsync(TimeSpan.FromSeconds(4));

        _side.DataPlane.HeldAddresses.Should().BeEmpty();
        _side.Log.Lines.Should().ContainSingle().Which.Should().Contain($"{Source} is the source address of {Another}");
        _side.Store.AppliedIndex.Should().Be(before.Next(), "each attempt is an entry in the log");

        _side.Replica.Apply(new SetSourceAddresses(Another, []));
        await _side.RenewForAsync(TimeSpan.FromSeconds(3));
        _side.DataPlane.HeldAddresses.Should().BeEquivalentTo([HolderSide.Vip, Source]);
    }

    /// <summary>The machine was set up again with the same lb.toml. Its replica has a new id.</summary>
    [Fact]
    public async Task Renew_AddressBelongsToAReplicaThatHasLeft_TakesItOver()
    {
        _side.Replica.Apply(new SetSourceAddresses(Another, [Source]));
        _side.Gone.Add(Another);

        await _side.RenewForAsync(TimeSpan.FromSeconds(2));

        _side.DataPlane.HeldAddresses.Should().BeEquivalentTo([HolderSide.Vip, Source]);
        _side.Store.State.Addresses[IpKey.Of(Source)].Home.Should().Be(SoleReplica.Id);
    }

    [Fact]
    public async Task Renew_SurvivorHoldsTheAddressOfAReplicaThatHasLeft_DoesNotReleaseIt()
    {
        await using HolderSide side = new(Source);
        side.Replica.Apply(new SetSourceAddresses(Another, [Source]));
        LogIndex epoch = side.Store.State.Addresses[IpKey.Of(Source)].Epoch;
        side.Replica.Apply(new AssignAddress(Source, epoch, new MemberId(0x78), AssignmentReason.HolderLost, side.Replica.Status.Term));
        side.Gone.Add(Another);

        await side.RenewForAsync(TimeSpan.FromSeconds(2));

        side.DataPlane.HeldAddresses.Should().Contain(Source);
        side.Store.State.EventsAfter(epoch).Any(e => e.Kind == EventKind.AddressReleased).Should().BeFalse();
    }

    [Fact]
    public async Task Renew_ProposalsAreLost_LogsOnceAndRepeatsThem()
    {
        _side.Replica.Delays = _ => true;
        await _side.RenewForAsync(TimeSpan.FromSeconds(1));

        _side.Replica.Delays = _ => false;
        await _side.RenewForAsync(TimeSpan.FromSeconds(2));

        IsHeld(Source).Should().BeTrue();
        _side.Log.Lines.Should().ContainSingle().Which.Should().Contain("leadership changed");
    }

    [Fact]
    public async Task Renew_ReplicaThatHasLeftHadAnotherAddress_LeavesThatAlone()
    {
        IPAddress other = IPAddress.Parse("10.98.2.52");
        _side.Replica.Apply(new SetSourceAddresses(Another, [other]));
        _side.Gone.Add(Another);

        await _side.RenewForAsync(TimeSpan.FromSeconds(1));

        _side.Store.State.Addresses[IpKey.Of(other)].Home.Should().Be(Another);
    }

    [Fact]
    public void AreNamed_StateIsNotReplayedYet_ProposesNothing()
    {
        _side.Holder.Sources.AreNamed(ClusterState.Empty).Should().BeFalse();

        _side.Store.State.Addresses.Should().BeEmpty();
    }

    private bool IsHeld(IPAddress address) => _side.DataPlane.HeldAddresses.Contains(address);
}
