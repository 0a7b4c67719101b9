using GaleLb.Simulation.Tests.Leases;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.TestKit;

namespace GaleLb.Consensus.Tests.Campaign;

[Trait("Category", "Extended")]
public sealed class ListAndStateTests
{
    private readonly SafetyOracle _oracle = new();
    private readonly List<Entry> _log = [];
    private readonly ListAndState _first;

    /// <summary>Writes a log in which every second entry is for the list.</summary>
    public ListAndStateTests()
    {
        _first = new ListAndState(new RecordingMachine(), _oracle, _ => false);
        Random random = new(1);
        for (ulong index = 1; index <= ListAndState.TableInterval; index++)
        {
            Command command = AddressCommands.Missing(_first.State) ?? CommandMix.Draw(_first.State, random);
            byte[] payload = index % 2 == 0 ? "text"u8.ToArray() : ListAndState.Encode(command, new LogTime((long)index));
            _log.Add(new Entry(new LogIndex(index), new Term(1), EntryKind.Command, payload));
            _first.Apply(_log[^1]);
        }
    }

    [Fact]
    public void Restore_SnapshotAndTheRestOfTheLog_GivesTheSameListStateAndTable()
    {
        RecordingMachine list = new();
        ListAndState second = new(new RecordingMachine(), _oracle, _ => false), third = new(list, _oracle, _ => false);
        _log[..21].ForEach(entry => second.Apply(entry));

        third.Restore(new SnapshotMetadata(second.AppliedIndex, new Term(1), Membership.Empty), second.Capture().Encode());
        _log[21..].ForEach(entry => third.Apply(entry));

        _oracle.Violations.Should().BeEmpty();
        _oracle.Compared.Should().Be(10, "there are eight intervals, a snapshot and a table");
        list.Commands.Should().Equal(Enumerable.Repeat("text", 32));
        third.State.Nodes.Should().NotBeEmpty();
    }

    [Fact]
    public void Apply_OneReplicaSkipsTheService_StatesAndTablesDiffer()
    {
        ListAndState second = new(new RecordingMachine(), _oracle, entry => entry.Index.Value == 5);

        _log.ForEach(entry => second.Apply(entry));

        _oracle.Violations.Should().Contain("equal state: replicas have different states at index 8")
            .And.Contain("equal state: replicas have different forwarding tables at index 64");
    }
}
