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

    /// <summary>
    /// Keeps one line for each row. If the terminal is too narrow, the last column goes below its row, and then columns are left out.
    /// </summary>
    /// <param name="dispensable">Headings, in the order in which their columns may be left out.</param>
    public void WriteWithRemarks(TextOutput output, params string[] dispensable)
    {
        const int indent = 2;
        int[] widths = Widths();
        List<int> shown = [.. Enumerable.Range(0, _headings.Length - 1)];
        int remarkWidth = _rows.Select(row => Width(row[^1].Text)).Append(widths[^1]).Max();
        if (output.Columns is not { } columns || WidthOfShown() + Gap.Length + remarkWidth <= columns)
        {
            Write(output);
            return;
        }

        foreach (string heading in dispensable.TakeWhile(_ => WidthOfShown() > columns))
            shown.Remove(Array.IndexOf(_headings, heading));
        WriteRow(output, HeadingRow(), widths, shown);
        foreach (Cell[] row in _rows)
        {
            WriteRow(output, row, widths, shown);
            if (row[^1].Text.Length > 0)
                output.WriteLines(new string(' ', indent) + output.Wrap(row[^1].Text, indent), indent, row[^1].Tone);
        }

        int WidthOfShown() => shown.Sum(column => widths[column] + Gap.Length) - Gap.Length;
    }

    private Cell[] HeadingRow() => [.. _headings.Select(h => new Cell(h, Tone.Faint))];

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
        List<int> all = [.. Enumerable.Range(0, _headings.Length)];
        foreach (Cell[] row in rows.Prepend(HeadingRow()))
        {
            WriteRow(output, row, widths, all);
        }
    }

    private void WriteRow(TextOutput output, Cell[] row, int[] widths, List<int> shown)
    {
        foreach (int i in shown)
        {
            string padding = new(' ', Math.Max(0, widths[i] - Width(row[i].Text)));
            bool isLast = i == shown[^1];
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
