using GaleLb.Decisions.Preview;
using GaleLb.State.Commands;
using GaleLb.State.Services;
using GaleLb.State.Tests.Settings;
using static GaleLb.State.Tests.Settings.EditedCluster;

namespace GaleLb.State.Tests.Preview;

public sealed class NodeOverrideTests
{
    [Theory]
    [InlineData(null, 7, "the weight 7 in place of 100;")]
    [InlineData(50, 7, "the weight 7 in place of 50;")]
    [InlineData(null, 100, null)]
    [InlineData(7, 7, null)]
    [InlineData(0, 7, null)]
    public void In_WeightOfACommand_IsNamedIfItReplacesAnother(int? listed, ushort weight, string? words)
    {
        EditedCluster edited = new([Web with { Nodes = new([new ListedNode("a", (ushort?)listed), new("b")]) }]);

        edited.Do(new SetNodeWeight("a", weight, Force: true));

        NodeOverride.In(edited.State, "").Select(one => one.Summary.Contains(words ?? "", StringComparison.Ordinal))
            .Should().Equal(words is null ? [] : [true]);
    }

    [Fact]
    public void In_DrainsAndBans_AreOnlyThoseOfTheGroup()
    {
        EditedCluster edited = new([Web], "group");

        edited.Do(new DrainNode("a", Force: true));
        edited.Do(new BanNode("b", DurationMs: null, "", Force: true));

        NodeOverride.In(edited.State, "shop").Select(one => $"{one.Kind} {one.Node}").Should().Equal("drain a", "ban b");
        NodeOverride.In(edited.State, "").Should().BeEmpty();
    }
}
