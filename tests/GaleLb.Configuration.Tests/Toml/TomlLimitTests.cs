using System.Text;
using GaleLb.Configuration.Toml;

namespace GaleLb.Configuration.Tests.Toml;

/// <summary>Tests that too much nesting is rejected with an error message, and that the reading time is proportional to the size.</summary>
public sealed class TomlLimitTests
{
    private const int Depth = TomlReader.DepthMax;

    private static readonly Dictionary<string, Func<string>> AtTheLimit = new(StringComparer.Ordinal)
    {
        ["arrays"] = () => "a = " + Repeat("[", Depth) + Repeat("]", Depth),
        ["inline tables"] = () => "a = " + Repeat("{a = ", Depth) + "1" + Repeat("}", Depth),
        ["header"] = () => "[" + Repeat("a.", Depth - 1) + "a]\nb = 1",
        ["dotted key"] = () => Repeat("a.", Depth) + "a = 1",
    };

    private static readonly Dictionary<string, Func<string>> BeyondTheLimit = new(StringComparer.Ordinal)
    {
        ["open arrays"] = () => "a = " + Repeat("[", 1_000_000),
        ["arrays"] = () => "a = " + Repeat("[", Depth + 1) + Repeat("]", Depth + 1),
        ["inline tables"] = () => "a = " + Repeat("{a = ", Depth + 1) + "1" + Repeat("}", Depth + 1),
        ["open inline tables"] = () => "a = " + Repeat("{a = ", 200_000),
        ["arrays of inline tables"] = () => "a = " + Repeat("[{a = ", 200_000),
        ["header"] = () => "[" + Repeat("a.", 500_000) + "a]",
        ["dotted key"] = () => Repeat("a.", 500_000) + "a = 1",
    };

    private static readonly Dictionary<string, Func<string>> Large = new(StringComparer.Ordinal)
    {
        ["items on one line"] = () => "a = [" + Repeat("1,", 400_000) + "]",
        ["keys on one line"] = () => "a = {" + Numbered(100_000, i => $"k{i} = 1,") + "}",
        ["tables"] = () => Numbered(100_000, i => $"[t{i}]\nx = 1\n"),
        ["tables of one parent"] = () => Numbered(100_000, i => $"[a.b.t{i}]\n"),
        ["arrays of tables"] = () => Repeat("[[a]]\nx = 1\n[a.b]\n", 100_000),
        ["dotted keys"] = () => Numbered(100_000, i => $"a.b.k{i} = 1\n"),
        ["keys below a long one"] = () => "[" + Repeat("a", 1_000_000) + "]\n" + Numbered(50_000, i => $"k{i} = 1\n"),
        ["a string"] = () => "a = \"" + Repeat("x\\n", 500_000) + "\"",
        ["quotation marks"] = () => "a = '''" + Repeat("'' ", 500_000) + "'''",
        ["lines of a string"] = () => "a = \"\"\"" + Repeat("x\\\n  \n", 300_000) + "\"\"\"",
        ["underscores"] = () => "a = " + Repeat("1_", 500_000) + "1.5",
        ["comments"] = () => Repeat("# comment\n", 300_000),
        ["blanks"] = () => "a =" + Repeat(" ", 1_000_000) + "1",
    };

    public static TheoryData<string> CasesAtTheLimit => [.. AtTheLimit.Keys];

    public static TheoryData<string> CasesBeyondTheLimit => [.. BeyondTheLimit.Keys];

    public static TheoryData<string> LargeCases => [.. Large.Keys];

    [Theory]
    [MemberData(nameof(CasesAtTheLimit))]
    public void Read_NestingAtTheLimit_IsRead(string what)
    {
        Action read = () => Read(AtTheLimit[what]());

        read.Should().NotThrow();
    }

    [Theory]
    [MemberData(nameof(CasesBeyondTheLimit))]
    [Trait("Category", "Extended")]
    public void Read_NestingBeyondTheLimit_ReportsAnError(string what)
    {
        Action read = () => Read(BeyondTheLimit[what]());

        read.Should().Throw<TomlException>().Which.Detail.Should().Contain($"nest more than {Depth} deep");
    }

    [Theory]
    [InlineData("a = [1, 2, 3]", 4)]
    [InlineData("a = { b = 1, c = 2 }", 3)]
    [InlineData("[[a]]\n[[a]]\n[b]", 3)]
    public void ReadInParts_OneValueBeyondTheLimit_ReportsAnError(string text, int values)
    {
        TomlTable ReadUpTo(int valuesMax) => TomlReader.ReadInParts(Encoding.UTF8.GetBytes(text), _ => { }, valuesMax);

        ReadUpTo(values).TryGet("a", out _).Should().BeTrue();
        Assert.Throws<TomlException>(() => ReadUpTo(values - 1)).Detail.Should().Contain($"at most {values - 1} in a file");
    }

    /// <summary>If any part of the parser needed quadratic time, each case would take minutes.</summary>
    [Theory]
    [MemberData(nameof(LargeCases))]
    [Trait("Category", "Extended")]
    public void Read_LargeDocument_IsReadToItsEnd(string what)
    {
        TomlTable table = Read(Large[what]() + "\nlast = 1");

        table.Entries.Should().NotBeEmpty();
    }

    /// <summary>Tomlyn alone would need seconds for all of the errors.</summary>
    [Theory]
    [InlineData("a = = 1\n", 5, "expected a value, found '='")]
    [InlineData("{\"a\": 1, \"b\": [1, 2]}, ", 1, "expected a key (letters, digits, - and _, or a quoted string), found '{'")]
    [InlineData("Dec 20 11:21:41 host kernel: ready\n", 5, "expected = after the key, found '2'")]
    public void Read_LargeFileThatIsNoToml_IsRefusedForItsFirstError(string line, int column, string detail)
    {
        Action read = () => Read(Repeat(line, 100_000));

        TomlException refusal = read.Should().Throw<TomlException>().Which;
        refusal.Position.Should().Be(new TomlPosition(1, column));
        refusal.Detail.Should().Be(detail);
    }

    [Fact]
    public void Read_ErrorWithAHugeToken_ShowsItsBeginningOnly()
    {
        Action read = () => Read("a = 0" + new string('7', 1_000_000));

        read.Should().Throw<TomlException>().Which.Message.Length.Should().BeLessThan(300);
    }

    private static string Numbered(int count, Func<int, string> line) => string.Concat(Enumerable.Range(0, count).Select(line));

    private static string Repeat(string text, int count) => new StringBuilder(text.Length * count).Insert(0, text, count).ToString();

    private static TomlTable Read(string document) => TomlReader.Read(Encoding.UTF8.GetBytes(document));
}
