using System.Net;
using GaleLb.State.Addresses;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Services;
using GaleLb.State.Snapshots;

namespace GaleLb.State.Tests.Rules;

public sealed class WithdrawalRulesTests
{
    private static readonly IPAddress Four = IPAddress.Parse("192.0.2.1"), Six = IPAddress.Parse("2001:db8::1");
    private static readonly ServiceDefinition Plain = Cluster.Service("web", 80, $"{Six}", $"{Four}");
    private static readonly ServiceDefinition Anycast = Plain with { WithdrawAfterMs = 5_000 };

    [Fact]
    public void Add_NewAddressesWithoutNodes_AreWithdrawnAlsoInASnapshot()
    {
        Cluster cluster = With(Anycast);

        cluster.Machine.Restore(cluster.State.AppliedIndex, StateSnapshotCodec.Encode(cluster.State));

        cluster.State.WithdrawnAddresses.Should().Equal(Four, Six);
    }

    [Fact]
    public void Replace_KeyComesAndGoes_WithdrawsOnlyByCommandAndAnnouncesAtOnce()
    {
        Cluster cluster = With(Plain);
        cluster.Apply(new SetWithdrawal(Four, IsWithdrawn: true)).IsOk.Should().BeFalse();

        cluster.Apply(new ReplaceService(Anycast));
        cluster.Apply(new SetWithdrawal(Four, IsWithdrawn: true));
        cluster.Apply(new SetWithdrawal(Four, IsWithdrawn: true)).IsOk.Should().BeTrue();
        cluster.State.WithdrawnAddresses.Should().Equal(Four);
        cluster.Apply(new ReplaceService(Anycast with { AnnounceAfterMs = 1_000 }));
        cluster.State.WithdrawnAddresses.Should().Equal(Four);

        cluster.Apply(new ReplaceService(Plain));
        cluster.State.WithdrawnAddresses.Should().BeEmpty();
    }

    [Fact]
    public void Restore_ServiceWithoutTheKey_IsAnnounced()
    {
        Cluster cluster = With(Anycast);

        cluster.Apply(RestoreState.Of(With(Plain).State, force: true)).IsOk.Should().BeTrue();

        cluster.State.WithdrawnAddresses.Should().BeEmpty();
    }

    [Theory]
    [InlineData(ForwardingMode.L4, false)]
    [InlineData(ForwardingMode.L3, true)]
    public void Announce_NodeHasOnlyIPv4_IPv6DependsOnTheForwarding(ForwardingMode forwarding, bool isAnnounced)
    {
        Cluster cluster = With(Anycast with { Forwarding = forwarding }).WithRoutable(1);

        cluster.Apply(new SetWithdrawal(Four, IsWithdrawn: false));
        cluster.Apply(new SetWithdrawal(Six, IsWithdrawn: false));

        cluster.State.WithdrawnAddresses.Should().Equal(isAnnounced ? [] : [Six]);
        cluster.Apply(new SetWithdrawal(Four, IsWithdrawn: true)).IsOk.Should().BeFalse("it has a node");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Announce_VersionOfASecondAddress_FollowsTheCheckThere(bool passes)
    {
        Cluster cluster = With(Anycast);
        cluster.Route("dual", "10.0.0.1");
        cluster.Apply(new NodeSecondAddress("dual", cluster.Seen("dual"), IPAddress.Parse("fd00::1"), passes ? [] : ["web"]))
            .IsOk.Should().BeTrue();

        cluster.Apply(new SetWithdrawal(Six, IsWithdrawn: false)).IsOk.Should().Be(passes);
    }

    [Fact]
    public void HasNode_GuardKeepsFailedNodes_TheyDoNotCount()
    {
        Cluster cluster = With(Anycast).WithRoutable(4);

        foreach (string node in cluster.State.Nodes.Keys)
            cluster.Down(node);

        cluster.State.Services["web"].Ring.Should().NotBeNull();
        AnycastAddress.Find(cluster.State, Four)!.HasNode(cluster.State).Should().BeFalse();
    }

    [Fact]
    public void Find_SharedAddress_HasTheNodesOfAllAndTheLongestTimesThatAreSet()
    {
        ServiceDefinition mail = Cluster.Service("mail", 25, $"{Four}") with { WithdrawAfterMs = 9_000, AnnounceAfterMs = 1_000 };
        Cluster cluster = With(Anycast with { AnnounceAfterMs = 2_000 }, mail, Cluster.Service("db", 5432, $"{Four}"));
        cluster.Route("db-1", "10.0.0.1", services: "db");

        AnycastAddress shared = AnycastAddress.Find(cluster.State, Four)!;

        (shared.HasNode(cluster.State), shared.WithdrawAfterMs, shared.AnnounceAfterMs).Should().Be((true, 9_000, 2_000));
    }

    [Fact]
    public void Check_KeysThatCannotWork_AreRefused()
    {
        (Anycast with { Addresses = [] }).Check()!.Value.Field.Should().Be("withdraw_after");
        (Anycast with { WithdrawAfterMs = 999 }).Check()!.Value.Field.Should().Be("withdraw_after");
        (Plain with { AnnounceAfterMs = 1_000 }).Check()!.Value.Field.Should().Be("announce_after");
        Anycast.For(StateVersions.Withdrawals - 1).Should().BeNull();
    }

    private static Cluster With(params ServiceDefinition[] services)
    {
        Cluster cluster = Cluster.Bootstrapped();
        cluster.Apply(new RemoveService("web"));
        foreach (ServiceDefinition service in services)
        {
            cluster.Apply(new AddService(service)).IsOk.Should().BeTrue();
            if (cluster.State.Services[service.Name].Pending is not null)
                cluster.Pass(service.Name);
        }

        return cluster;
    }
}
