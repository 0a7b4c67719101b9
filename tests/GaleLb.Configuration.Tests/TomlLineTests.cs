using GaleLb.Configuration.Writing;

namespace GaleLb.Configuration.Tests;

public sealed class TomlLineTests
{
    [Theory]
    [InlineData("", "")]
    [InlineData(" web-1~", " web-1~")]
    [InlineData("a\"", "a\\\"")]
    [InlineData("a\\", @"a\\")]
    [InlineData("a\u001f", @"a\u001F")]
    [InlineData("a\u007f", @"a\u007F")]
    [InlineData("é\u202e\r\n", @"é\u202E\r\n")]
    public void Text_AnyCharacter_IsEscapedOnlyIfNecessary(string value, string expected) =>
        TomlLine.Text(value).Should().Be($"\"{expected}\"");
}
