using System.Text;
using GaleLb.Configuration.Toml;

namespace GaleLb.Configuration.Tests.Toml;

/// <summary>Cuts valid documents after each character.</summary>
[Trait("Category", "Extended")]
public sealed class TomlCutTests
{
    private static IEnumerable<string> Documents =>
        TomlSamples.All.SelectMany(sample => new[] { sample.ReplaceLineEndings("\n"), sample.ReplaceLineEndings("\r\n") });

    [Fact]
    public void CheckBeginning_ValidDocument_IsNotRefused()
    {
        foreach (string text in Documents)
        {
            TomlReader.Read(Encoding.UTF8.GetBytes(text)).Entries.Should().NotBeEmpty();
            for (int length = TomlReader.LongestToken; length < text.Length; length++)
            {
                Record.Exception(() => TomlReader.CheckBeginning(text, text, length)).Should().BeNull("it is cut to {0}", text[..length]);
            }
        }
    }

    /// <summary>A file ends like this if the disk was full.</summary>
    [Fact]
    public void Read_BeginningOfADocument_IsReadOrRefusedAtOneOfItsLines()
    {
        int refused = 0;
        foreach (byte[] document in Documents.Select(Encoding.UTF8.GetBytes))
        {
            for (int length = 0; length < document.Length; length++)
            {
                byte[] beginning = document[..length];
                if (Record.Exception(() => TomlReader.Read(beginning)) is not { } error)
                {
                    continue;
                }

                refused++;
                TomlException refusal = error.Should().BeOfType<TomlException>().Which;
                refusal.Detail.Should().NotBeEmpty().And.NotContain("\n");
                refusal.Position!.Value.Line.Should().BeInRange(1, beginning.Count(b => b == '\n') + 1);
            }
        }

        refused.Should().BePositive();
    }
}
