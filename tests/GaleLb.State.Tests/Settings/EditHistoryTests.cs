using GaleLb.State.Commands;
using GaleLb.State.Keys;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using GaleLb.State.Settings;
using GaleLb.State.Snapshots;
using GaleLb.Testing;

namespace GaleLb.State.Tests.Settings;

public sealed class EditHistoryTests
{
    private static readonly MemberId One = new(1), Two = new(2);
    private static readonly ClusterSettings First = new(new NodeHealthSettings(), [Cluster.Web]);

    private readonly Cluster _cluster = Cluster.Bootstrapped();

    [Fact]
    public void Merge_AnyKeyOfAService_CarriesItOverAndKeepsTheOthers()
    {
        ServiceDefinition running = Cluster.Web with { Note = "by command" };
        foreach (Key<ServiceDefinition> key in ServiceKeys.All.Keys.Except([ServiceKeys.Name, ServiceKeys.Note]))
        {
            foreach (ServiceDefinition edited in KeySamples.Changes(key, Cluster.Web))
            {
                ClusterSettings file = First with { Services = [edited] };
                SettingsMerge.Of(SettingsMerge.EditsBetween(First, file), file, First with { Services = [running] }).Whole.Services
                    .Should().Equal([edited with { Note = running.Note }], key.Name);
            }
        }
    }

    [Fact]
    public void Snapshot_WithEditsAndFiles_KeepsThem()
    {
        Apply(Noted("a"), One, Two);

        StateSnapshotCodec.Decode(StateSnapshotCodec.Encode(_cluster.State)).EditHistory.Should().Be(_cluster.State.EditHistory)
            .And.NotBe(EditHistory.Empty);
    }

    [Fact]
    public void Apply_MoreEditsThanFit_ForgetsTheOldest()
    {
        Apply(Noted("a"), One, Two);
        _cluster.Apply(new ReloadSettings(Noted("b"), [new(One, ""), new(Two, "")], Two, Noted("b"), Noted("b")));
        FindNew(Noted("a")).Should().Be(0);
        IEnumerable<NodeDefinition> nodes = Enumerable.Range(1, EditHistory.EditsMax / 3 + 1)
            .Select(n => new NodeDefinition($"n-{n}", new([10, 0, (byte)(n >> 7), (byte)(1 + (n & 127))]), 0, 100, []));

        Apply(Noted("b") with { Nodes = [.. nodes] }, One);

        _cluster.State.EditHistory.Edits.Should().HaveCount(EditHistory.EditsMax);
        (FindNew(Noted("a")), FindNew(Noted("b"))).Should().Be((1, 0), "the baseline still has the second");
    }

    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, 0)]
    public void Apply_UndoingAnApply_LetsFilesBringItAgainUnlessOneHasHadIt(bool hasReachedAFile, int newEdits)
    {
        Apply(Noted("a"), One, Two);
        if (hasReachedAFile)
            _cluster.Apply(new ReloadSettings(Noted("a"), [new(One, ""), new(Two, "")], Two, Noted("a"), First with { Services = [] }));

        Apply(First, One, Two);

        FindNew(Noted("a")).Should().Be(newEdits);
    }

    [Fact]
    public void Reload_FileWithANameTwice_HasAnAnswer() => _cluster
        .Apply(new ReloadSettings(First, [new(One, "")], One, First with { Services = [Cluster.Web, Cluster.Web] }, First))
        .IsOk.Should().BeTrue();

    [Fact]
    public void Apply_WithoutAFormerMember_ForgetsItsFile()
    {
        Apply(Noted("a"), One, Two);

        Apply(Noted("b"), Two);

        _cluster.State.EditHistory.Files.Select(file => file.Member).Should().Equal(Two);
    }

    [Fact]
    public void Confirm_OfOneMember_MakesOnlyItsFileKnown()
    {
        _cluster.Apply(new ConfirmFile([new(One, "a"), new(Two, "a")], One));

        (_cluster.State.EditHistory.Knows(One), _cluster.State.EditHistory.Knows(Two)).Should().Be((true, false));
    }

    [Fact]
    public void Apply_BeforeVersion12_KeepsNoHistory()
    {
        Cluster released = Cluster.BootstrappedAt(11);

        released.Apply(new ApplySettings(Noted("a"), [new(One, "")], Prune: false, Overrides.None)).IsOk.Should().BeTrue();

        released.State.EditHistory.Should().Be(EditHistory.Empty);
    }

    private static ClusterSettings Noted(string note) => First with { Services = [Cluster.Web with { Note = note }] };

    private int FindNew(ClusterSettings file) => _cluster.State.EditHistory.FindNew(One, First, file, _cluster.State.Baseline).Length;

    private void Apply(ClusterSettings file, params MemberId[] members) => _cluster
        .Apply(new ApplySettings(file, [.. members.Select(member => new MemberDigest(member, ""))], Prune: false, Overrides.None))
        .IsOk.Should().BeTrue();
}
