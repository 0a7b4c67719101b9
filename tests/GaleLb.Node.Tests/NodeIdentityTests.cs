namespace GaleLb.Node.Tests;

public sealed class NodeIdentityTests
{
    [Theory]
    [InlineData("Web_1.a-b", 253, true)]
    [InlineData("web", 254, false)]
    [InlineData("", 0, false)]
    [InlineData("(none)", 6, false)]
    public void IsName_HostName_FollowsTheRuleOfNodes(string start, int length, bool isName) =>
        NodeIdentity.IsName(start.PadRight(length, 'x')).Should().Be(isName);
}
