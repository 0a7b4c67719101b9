using GaleLb.State.Log;

namespace GaleLb.State.Tests;

public sealed class ClusterStateMachineTests
{
    [Fact]
    public void Apply_Entry_PreparesTheStateBeforeOthersCanReadIt()
    {
        List<(ClusterState Visible, ClusterState Next)> calls = [];
        ClusterStateMachine? machine = null;
        machine = new() { Prepare = next => calls.Add((machine!.Current, next)) };

        machine.Apply(new LogIndex(1), new Term(1), EntryKind.Empty, default);

        calls.Should().ContainSingle().Which.Visible.Should().BeSameAs(ClusterState.Empty);
        calls[0].Next.Should().BeSameAs(machine.Current);
    }
}
