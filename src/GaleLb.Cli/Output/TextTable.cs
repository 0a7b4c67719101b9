using System.Globalization;
using GaleLb.Platform;

namespace GaleLb.Cli.Output;

/// <summary>A table with aligned columns and upper-case headings.</summary>
/// <param name="headings">A heading that begins with '#' marks a column of numbers, aligned to the right.</param>
internal sealed class TextTable(params string[] headings)
{
    private const string Gap = "   ";

    /// <summary>The maximum padding of a column, which is the length of a digest. A longer value moves only the rest of its row.</summary>
    private const int PaddedWidthMax = 64;

    private readonly string[] _headings = [.. headings.Select(h => h.TrimStart('#'))];
    private readonly bool[] _isNumeric = [.. headings.Select(h => h.StartsWith('#'))];
    private readonly List<Cell[]> _rows = [];

    public void Add(params Cell[] cells)
    {
        ArgumentOutOfRangeException.ThrowIfNotEqual(cells.Length, _headings.Length, nameof(cells));
        _rows.Add([.. cells.Select(c => c with { Text = PrintableText.Of(c.Text) })]);
    }

    public void Write(TextOutput output) => WriteRows(output, _rows, Widths());

    /// <summary>Fits a terminal by wrapping the last column. If that is not enough, each value gets its own line.</summary>
    public void WriteFitted(TextOutput output)
    {
        int[] widths = Widths();
        int lastAt = widths[..^1].Sum(width => width + Gap.Length);
        List<Cell[]> lines = [];
        foreach (Cell[] row in _rows)
        {
            Cell[] start = row[..^1];
            foreach (string part in output.Wrap(row[^1].Text, lastAt).Split('\n'))
            {
                lines.Add([.. start, new Cell(part, row[^1].Tone)]);
                start = [.. start.Select(_ => new Cell(""))];
            }
        }

        int lastWidth = lines.Select(line => line[^1].Text).Append(_headings[^1]).Max(text => Width(text));
        if (lastAt + lastWidth > output.Columns)
            WriteAsList(output);
        else
            WriteRows(output, lines, widths);
    }

    private int[] Widths()
    {
        IEnumerable<int> WidthsInColumn(int i) => _rows.Select(r => Width(r[i].Text)).Append(Width(_headings[i]));
        return [.. Enumerable.Range(0, _headings.Length).Select(i => WidthsInColumn(i).Where(w => w <= PaddedWidthMax).Max())];
    }

    private void WriteAsList(TextOutput output)
    {
        int valueAt = _headings.Max(heading => heading.Length) + Gap.Length;
        foreach (Cell[] row in _rows)
        {
            if (row != _rows[0])
                output.WriteLine();
            foreach ((string heading, Cell cell) in _headings.Zip(row))
            {
                output.Write(heading.PadRight(valueAt), Tone.Faint);
                output.WriteLines(output.Wrap(cell.Text, valueAt), valueAt, cell.Tone);
            }
        }
    }

    private void WriteRows(TextOutput output, List<Cell[]> rows, int[] widths)
    {
        WriteRow(output, [.. _headings.Select(h => new Cell(h, Tone.Faint))], widths);
        foreach (Cell[] row in rows)
        {
            WriteRow(output, row, widths);
        }
    }

    private void WriteRow(TextOutput output, Cell[] row, int[] widths)
    {
        for (int i = 0; i < row.Length; i++)
        {
            string padding = new(' ', Math.Max(0, widths[i] - Width(row[i].Text)));
            bool isLast = i == row.Length - 1;
            output.Write(_isNumeric[i] ? padding : "");
            output.Write(row[i].Text, row[i].Tone);
            output.Write(_isNumeric[i] || isLast ? "" : padding);
            output.Write(isLast ? "" : Gap);
        }

        output.WriteLine();
    }

    /// <summary>Returns the displayed width of a text, assuming one terminal column per visible character.</summary>
    private static int Width(string text) => new StringInfo(text).LengthInTextElements;
}
