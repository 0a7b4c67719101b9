using GaleLb.State.Commands;
using static GaleLb.State.Tests.Settings.EditedCluster;

namespace GaleLb.State.Tests.Settings;

public sealed class EditedWeightTests
{
    [Theory]
    [InlineData("apply", 8, 80, 0, 0)]
    [InlineData("stage", 8, 80, 20, 20)]
    [InlineData("apply", 8, 0, 20, 0)]
    [InlineData("group", 8, 80, 20, 80)]
    [InlineData("apply", 7, 80, 20, 80)]
    public void Edit_OfTheWeight_ReplacesThatOfACommandAndSaysSo(string way, uint version, ushort ordered, ushort written, ushort applies)
    {
        EditedCluster edited = new([Web], way, version);
        edited.Do(new SetNodeWeight("a", ordered, Force: false));

        edited.Edit([A with { Weight = written }, B, C]);

        edited.State.Nodes["a"].EffectiveWeight.Should().Be(applies);
        edited.Notes.Should().ContainSingle().Which.Should().Match($"node a: * weight {applies} *applies*");
    }

    [Fact]
    public void Edit_OfOtherKeysListsAndNames_LeavesTheWeightOfACommand()
    {
        EditedCluster edited = new([Web]) { Services = [Web with { Nodes = new([new("*", 5)]) }] };
        edited.Do(new SetNodeWeight("a", 80, Force: false));
        edited.Do(new DefineNode(A with { Weight = 7 }));

        edited.Edit([A with { Name = "x", MaxConnections = 9 }, B, C]);

        edited.State.Nodes["x"].EffectiveWeight.Should().Be(80);
    }

    [Fact]
    public void Edit_ThatOnlyRepeatsTheExport_LeavesTheWeightOfACommand()
    {
        EditedCluster edited = new([Web]);
        edited.Do(new SetNodeWeight("a", 80, Force: false));
        edited.Do(new DefineNode(A with { Weight = 7 }));

        edited.Edit([A with { Weight = 7 }, B, C]);

        edited.State.Nodes["a"].EffectiveWeight.Should().Be(80);
    }
}
