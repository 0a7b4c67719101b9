using GaleLb.State.Texts;

namespace GaleLb.State.Tests.Texts;

public sealed class StateTextTests
{
    [Fact]
    public void Equals_ComparesCodeLiteralAndValues()
    {
        StateText text = new(TextCode.RenamedTo, "a");
        StateText?[] others = [new(TextCode.RenamedTo, "a"), new(TextCode.RenamedTo, "b"), new(TextCode.RenamedFrom, "a"), null];

        others.Select(other => text.Equals(other)).Should().Equal(true, false, false, false);
    }
}
