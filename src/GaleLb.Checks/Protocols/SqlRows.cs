using System.Text;

namespace GaleLb.Checks.Protocols;

/// <summary>Searches the result of a query for a whole value.</summary>
/// <param name="expect">Empty if every result is right.</param>
internal sealed class SqlRows(string expect, AnswerText text)
{
    private const int ShownMax = 4;

    private readonly byte[] _expected = Encoding.UTF8.GetBytes(expect);
    private readonly List<string> _first = [];
    private bool _isFound = expect.Length == 0;

    public void Add(List<byte[]?> row)
    {
        _isFound |= row.Exists(value => value is not null && value.AsSpan().SequenceEqual(_expected));
        _first.AddRange(row.Take(ShownMax - _first.Count).Select(value => value is null ? "NULL" : text.Quote(value)));
    }

    /// <exception cref="InvalidDataException">No row has the value.</exception>
    public void Verify()
    {
        if (_isFound)
            return;
        string found = _first.Count == 0 ? "no row" : string.Join(", ", _first);
        throw new InvalidDataException($"answered the query with {found}; {AnswerText.Quote(expect)} was expected");
    }
}
