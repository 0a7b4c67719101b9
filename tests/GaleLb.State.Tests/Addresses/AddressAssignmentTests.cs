using System.Net;
using GaleLb.State.Addresses;
using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Snapshots;

namespace GaleLb.State.Tests.Addresses;

public sealed class AddressAssignmentTests
{
    private static readonly IPAddress Vip = IPAddress.Parse("192.0.2.1");
    private static readonly MemberId One = new(0x11), Two = new(0x12);
    private static readonly Term Term = new(1);

    [Fact]
    public void Assign_AnAddressOfAService_SetsItsHolderAndEpoch()
    {
        Cluster cluster = WithVip();

        CommandAnswer answer = Assign(cluster, LogIndex.Zero, One, AssignmentReason.First);

        answer.IsOk.Should().BeTrue();
        cluster.State.Addresses[IpKey.Of(Vip)]
            .Should().Be(new AddressAssignment(Vip, answer.Index, One, MemberId.None, AssignmentReason.First, answer.Index));
        cluster.State.Events[^1].Should().Match<StateEvent>(e => e.Kind == EventKind.AddressAssigned && e.Subject == "192.0.2.1");
    }

    [Fact]
    public void Assign_AnotherEpochThanTheCurrentOne_HasNoEffect()
    {
        Cluster cluster = WithVip();
        LogIndex epoch = Assign(cluster, LogIndex.Zero, One, AssignmentReason.First).Index;

        Assign(cluster, LogIndex.Zero, Two, AssignmentReason.First).Outcome.Should().Be(CommandOutcome.PreconditionFailed);
        Holder(cluster).Should().Be(One);
        Assign(cluster, epoch, Two, AssignmentReason.HolderLost).IsOk.Should().BeTrue();
        Holder(cluster).Should().Be(Two);
    }

    /// <summary>A leader that lost its office and got it again knows too little of the leases that were granted meanwhile.</summary>
    [Fact]
    public void Assign_DecidedInAnotherTermThanTheEntrys_HasNoEffect()
    {
        Cluster cluster = WithVip();

        CommandAnswer answer = cluster.Apply(new AssignAddress(Vip, LogIndex.Zero, One, AssignmentReason.First, new Term(2)));

        answer.Outcome.Should().Be(CommandOutcome.PreconditionFailed);
        cluster.State.Addresses.Should().BeEmpty();
    }

    [Fact]
    public void Assign_AnAddressOfNoService_IsRefused()
    {
        Cluster cluster = WithVip();

        cluster.Apply(new AssignAddress(IPAddress.Parse("192.0.2.9"), LogIndex.Zero, One, AssignmentReason.First, Term)).Outcome
            .Should().Be(CommandOutcome.NotFound);
    }

    [Fact]
    public void Assign_BeforeStateVersion5_IsUnreadableAsForAnOlderRelease()
    {
        Cluster cluster = Cluster.BootstrappedAt(4, null, Cluster.Service("vip", 80, "192.0.2.1"));

        Assign(cluster, LogIndex.Zero, One, AssignmentReason.First).Outcome.Should().Be(CommandOutcome.Invalid);
        cluster.State.Addresses.Should().BeEmpty();
    }

    [Fact]
    public void RemoveService_TheLastOneOfAnAddress_ReleasesIt()
    {
        Cluster cluster = WithVip();
        cluster.Apply(new AddService(Cluster.Service("other", 81, "192.0.2.1"))).IsOk.Should().BeTrue();
        LogIndex epoch = Assign(cluster, LogIndex.Zero, One, AssignmentReason.First).Index;

        cluster.Apply(new RemoveService("vip"));
        cluster.State.Addresses.Should().ContainSingle();
        cluster.Apply(new RemoveService("other"));

        cluster.State.Addresses.Should().BeEmpty();
        cluster.State.Events[^1].Kind.Should().Be(EventKind.AddressReleased);
        cluster.Apply(new AddService(Cluster.Service("vip", 80, "192.0.2.1")));
        Assign(cluster, LogIndex.Zero, Two, AssignmentReason.First).Index.Should().BeGreaterThan(epoch, "an epoch never comes back");
    }

    [Fact]
    public void Move_ToAnotherReplica_WaitsForItsHolder()
    {
        Cluster cluster = WithVip();
        LogIndex epoch = Assign(cluster, LogIndex.Zero, One, AssignmentReason.First).Index;

        CommandAnswer answer = cluster.Apply(new MoveAddress(Vip, Two));

        answer.IsOk.Should().BeTrue();
        AddressAssignment moving = cluster.State.Addresses[IpKey.Of(Vip)];
        (moving.Holder, moving.Next, moving.Epoch, moving.LastChange).Should().Be((One, Two, epoch, answer.Index));
        Assign(cluster, epoch, Two, AssignmentReason.Moved).IsOk.Should().BeTrue();
        cluster.State.Addresses[IpKey.Of(Vip)].Next.Should().Be(MemberId.None);
    }

    [Fact]
    public void Move_BackToItsHolder_CancelsTheMove()
    {
        Cluster cluster = WithVip();
        Assign(cluster, LogIndex.Zero, One, AssignmentReason.First);
        cluster.Apply(new MoveAddress(Vip, Two));

        cluster.Apply(new MoveAddress(Vip, One)).IsOk.Should().BeTrue();

        cluster.State.Addresses[IpKey.Of(Vip)].Next.Should().Be(MemberId.None);
    }

    [Fact]
    public void Move_AnAddressThatIsNotAssigned_IsNotFound() =>
        WithVip().Apply(new MoveAddress(Vip, Two)).Outcome.Should().Be(CommandOutcome.NotFound);

    [Fact]
    public void Snapshot_OfVersion4_HasNoRoomForAddresses()
    {
        ClusterState state = Cluster.BootstrappedAt(4).State;
        state = state with
        {
            Addresses = state.Addresses.Add(
                IpKey.Of(Vip), new AddressAssignment(Vip, new LogIndex(1), One, MemberId.None, AssignmentReason.First, new LogIndex(1))),
        };

        StateSnapshotCodec.Decode(StateSnapshotCodec.Encode(state)).Addresses.Should().BeEmpty();
    }

    private static Cluster WithVip() => Cluster.Bootstrapped(null, Cluster.Service("vip", 80, "192.0.2.1"));

    private static MemberId Holder(Cluster cluster) => cluster.State.Addresses[IpKey.Of(Vip)].Holder;

    private static CommandAnswer Assign(Cluster cluster, LogIndex epoch, MemberId to, AssignmentReason reason) =>
        cluster.Apply(new AssignAddress(Vip, epoch, to, reason, Term));
}
