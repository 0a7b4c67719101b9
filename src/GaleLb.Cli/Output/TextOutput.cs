using System.Text;
using GaleLb.Platform;

namespace GaleLb.Cli.Output;

/// <summary>
/// Writes text, with colors only on a terminal. Names and messages of users and nodes are converted by
/// <see cref="PrintableText"/>, so that they can neither control the terminal nor look like output of galectl.
/// </summary>
internal sealed class TextOutput(TextWriter writer, bool hasColours)
{
    private readonly HashSet<string> _commands = new(StringComparer.Ordinal);

    /// <summary>The width of the terminal; null if the output is none.</summary>
    public int? Columns { get; init; }

    /// <summary>Whether people read the output. Programs may depend on the columns of any other.</summary>
    public bool IsTerminal => Columns is not null;

    /// <summary>Writes a part of a line.</summary>
    public void Write(string text, Tone tone = Tone.Plain)
    {
        string? colour = tone switch
        {
            Tone.Good => "32",
            Tone.Attention => "33",
            Tone.Bad => "31",
            Tone.Faint => "2",
            _ => null,
        };
        string safe = PrintableText.Of(text);
        writer.Write(hasColours && colour is not null && text.Length > 0 ? $"\e[{colour}m{safe}\e[0m" : safe);
    }

    public void WriteLine(string text = "", Tone tone = Tone.Plain)
    {
        Write(text, tone);
        writer.Write('\n');
    }

    /// <summary>Writes a message that may have several lines; those after the first are indented.</summary>
    public void WriteLines(string text, int indent, Tone tone = Tone.Plain)
    {
        string[] lines = text.Split('\n');
        for (int i = 0; i < lines.Length; i++)
        {
            WriteLine(i == 0 ? lines[i] : new string(' ', indent) + lines[i].TrimEnd('\r'), tone);
        }
    }

    /// <summary>Writes one line. A terminal gets it in several, if it is too long.</summary>
    public void WriteWrapped(string text, Tone tone = Tone.Plain)
    {
        const int indent = 2;
        WriteLines(Wrap(PrintableText.Of(text), indent), indent, tone);
    }

    /// <summary>Never breaks this command from now on, even if it is too long, so that it can be copied in one piece.</summary>
    public void KeepWhole(string command) => _commands.Add(command);

    /// <summary>Replaces blanks with line breaks, so that an indented text fits the terminal. Words and commands stay whole.</summary>
    public string Wrap(string text, int indent) => Columns is { } columns
        ? string.Join('\n', text.Split('\n').SelectMany(line => Break(line, Math.Max(1, columns - indent))))
        : text;

    /// <summary>
    /// Writes JSON. Characters that could control a terminal are escaped as <c>\uXXXX</c>, so strings keep their exact value.
    /// </summary>
    public void WriteJson(string json)
    {
        for (int at = 0, length; at < json.Length; at += length)
        {
            length = json.AsSpan(at).IndexOfAnyExceptInRange(' ', '~');
            if (length < 0)
            {
                length = json.Length - at;
            }

            writer.Write(json.AsSpan(at, length));
            if (length > 0)
            {
                continue;
            }

            Rune.DecodeFromUtf16(json.AsSpan(at), out Rune rune, out length);
            ReadOnlySpan<char> units = json.AsSpan(at, length);
            if (rune.Value == '\n' || PrintableText.IsPlain(rune))
            {
                writer.Write(units);
                continue;
            }

            foreach (char unit in units)
            {
                writer.Write($"\\u{(int)unit:x4}");
            }
        }

        writer.Write('\n');
    }

    /// <summary>Sends a control sequence if the output is a terminal.</summary>
    public void Control(string sequence)
    {
        if (hasColours)
        {
            writer.Write(sequence);
        }
    }

    public void Flush() => writer.Flush();

    private IEnumerable<string> Break(string line, int width)
    {
        while (line.Length > width && FindBreak(line, width) is > 0 and var blank)
        {
            yield return line[..blank];
            line = line[blank..].TrimStart(' ');
        }

        yield return line;
    }

    /// <summary>A command that follows a colon begins a line.</summary>
    private int FindBreak(string line, int width)
    {
        string joined = line;
        foreach (string command in _commands.OrderByDescending(command => command.Length))
        {
            int colon = joined.IndexOf($": {command}", StringComparison.Ordinal);
            if (colon >= 0 && colon < width)
                width = colon + 1;
            joined = joined.Replace(command, command.Replace(' ', '_'), StringComparison.Ordinal);
        }

        int blank = joined.LastIndexOf(' ', width);
        return blank > 0 ? blank : joined.IndexOf(' ', width);
    }
}
