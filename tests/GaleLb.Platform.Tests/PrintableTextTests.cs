namespace GaleLb.Platform.Tests;

public sealed class PrintableTextTests
{
    [Theory]
    [InlineData("disk full", "disk full")]
    [InlineData("ünïcode, 日本語, 👩‍🚀", "ünïcode, 日本語, 👩‍🚀")]
    [InlineData("a\nb\r\tc", "a\\nb\\r\\tc")]
    [InlineData("\e[2J\u0085\u009b", "\\x1b[2J\\x85\\x9b")]
    [InlineData("\u2028\u2029", "\\u2028\\u2029")]
    [InlineData("gpj.\u202etxt\u2066\u200b\ufeff", "gpj.\\u202etxt\\u2066\\u200b\\ufeff")]
    [InlineData("\U000E0041", "\\U000e0041")]
    public void Of_AText_ShowsWhatSteersOrHidesAsAnEscape(string text, string shown)
    {
        PrintableText.Of(text).Should().Be(shown);
        PrintableText.Of(shown).Should().Be(shown);
    }

    [Fact]
    public void Of_HalfOfASurrogatePair_ShowsItsNumber() => PrintableText.Of("a\ud800x").Should().Be("a\\ud800x");
}
