namespace GaleLb.Import;

/// <summary>A statement of keepalived.conf or nginx.conf with the statements in its braces, or a value of YAML.</summary>
internal sealed record Statement(SourceLine At, string[] Words)
{
    public List<Statement> Children { get; } = [];

    public string Keyword => Words.Length > 0 ? Words[0] : "";

    public string Name => Words.ElementAtOrDefault(1) ?? Keyword;

    /// <summary>Returns the first argument of a statement, by any of its names; null if there is none.</summary>
    public string? Value(params string[] names) => Find(names) is { Words: [_, string value, ..] } ? value : null;

    public Statement? Find(params string[] names) => Children.FindLast(child => names.Contains(child.Keyword, StringComparer.Ordinal));

    /// <summary>Returns the parsed first argument; null if it is wrong and reported.</summary>
    public T? Parse<T>(Func<string, T?> parse, ImportedSetup setup)
        where T : struct => ImportText.Parse(Keyword, Words.ElementAtOrDefault(1) ?? "", parse, At, setup);

    public IEnumerable<Statement> All(string keyword) => Children.Where(child => child.Keyword == keyword);

    public IEnumerable<Statement> Entries(string keyword) => All(keyword).SelectMany(list => list.Children);

    /// <summary>Returns the block without some of its statements, so that searches in it are quick.</summary>
    public Statement Without(params string[] keywords)
    {
        Statement rest = new(At, Words);
        rest.Children.AddRange(Children.Where(child => !keywords.Contains(child.Keyword)));
        return rest;
    }

    /// <summary>Accounts for the statements in the braces.</summary>
    public void Account(Vocabulary vocabulary, ImportedSetup setup)
    {
        foreach (Statement child in Children)
            vocabulary.Account(child.Keyword, child.At, setup);
    }
}
