using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Snapshots;

namespace GaleLb.State.Tests.Rules;

public sealed class MemberCommandTests
{
    private static readonly RecordMemberCommand Removal = new("0000000000000011", "remove 10.98.2.1:9090");

    [Fact]
    public void Record_ARequest_ReportsWhoseItWasAndChangesNothingElse()
    {
        Cluster cluster = Cluster.BootstrappedAt(1);
        cluster.Apply(new RaiseStateVersion(2)).IsOk.Should().BeTrue();
        ClusterState before = cluster.Wait(10).State;

        cluster.Apply(new CommandEnvelope(Removal) { Origin = Cluster.Rest }).IsOk.Should().BeTrue();

        cluster.State.Events[^1].Should().Be(new StateEvent(
            before.AppliedIndex.Next(), new LogTime(10), 1_700_000_000_010, EventKind.MemberOrdered, Removal.Member, Cluster.Rest,
            Removal.Text));
        (cluster.State with { AppliedIndex = before.AppliedIndex, LogTime = before.LogTime, Events = before.Events }).Should().Be(before);
    }

    [Fact]
    public void Record_BeforeTheStateIsOfItsVersion_IsRefusedAndReportsNothing()
    {
        Cluster cluster = Cluster.BootstrappedAt(1);
        int told = cluster.State.Events.Count;

        CommandAnswer answer = cluster.Apply(Removal);

        answer.Outcome.Should().Be(CommandOutcome.Conflict);
        answer.Message.Should().Contain("from state version 2 on");
        cluster.State.Events.Should().HaveCount(told);
    }

    [Fact]
    public void Record_MoreWordsThanAnEventHolds_IsRefused()
    {
        Cluster cluster = Cluster.BootstrappedAt(1);
        cluster.Apply(new RaiseStateVersion(2));

        cluster.Apply(Removal with { Text = new string('x', NameRules.TextMax + 1) }).Outcome.Should().Be(CommandOutcome.Invalid);
    }

    /// <summary>
    /// Entries and snapshots of released versions only have the text. The type of the request is stored from state version 5 on.
    /// </summary>
    [Fact]
    public void Record_WithItsKind_KeepsItInSnapshotsFromVersion5On()
    {
        Cluster cluster = Cluster.BootstrappedAt(4);
        RecordMemberCommand withKind = Removal with { Request = MemberRequestKind.Remove };
        cluster.Apply(Removal).IsOk.Should().BeTrue();
        cluster.Apply(withKind).Message.Should().Contain("no command is of kind 8");
        Kinds(cluster.State).Should().Equal(MemberRequestKind.None);

        cluster.Apply(new RaiseStateVersion(5)).IsOk.Should().BeTrue();
        cluster.Apply(withKind).IsOk.Should().BeTrue();

        Kinds(cluster.State).Should().Equal(MemberRequestKind.None, MemberRequestKind.Remove);

        static IEnumerable<MemberRequestKind> Kinds(ClusterState state) => StateSnapshotCodec.Decode(StateSnapshotCodec.Encode(state))
            .Events.Where(e => e.Kind == EventKind.MemberOrdered).Select(e => e.MemberRequest);
    }

    [Fact]
    public void Decode_AKindBeforeVersion5_IsRefusedAsByTheRelease()
    {
        byte[] bytes = CommandCodec.Encode(
            new CommandEnvelope(Removal with { Request = MemberRequestKind.Remove }), CommandCodec.LastUntagged);

        FluentActions.Invoking(() => CommandCodec.Decode(bytes, 4)).Should().Throw<InvalidDataException>()
            .WithMessage("*no command is of kind 8*");
    }

    [Fact]
    public void Apply_AVersionThatThisProgramCannotApply_ThrowsAndStaysWhereItIs()
    {
        Cluster cluster = Cluster.BootstrappedAt(1);
        ClusterState before = cluster.State;

        Action raise = () => cluster.Apply(new RaiseStateVersion(ClusterState.StateVersionMax + 1));

        raise.Should().Throw<UnsupportedStateVersionException>().WithMessage("*Install a newer release.");
        cluster.State.Should().BeSameAs(before);
    }
}
