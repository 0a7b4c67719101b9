namespace GaleLb.Import;

/// <summary>
/// Accounts for the words of one place in a format that its reader does not convert. Each is known not to affect traffic, or gets a note.
/// </summary>
/// <param name="general">Accounts for the words that this one does not list.</param>
internal sealed class Vocabulary(Vocabulary? general = null)
{
    private readonly Dictionary<string, (string? Text, bool IsBlocking)> _words = new(StringComparer.Ordinal);
    private readonly List<(string Start, string? Text, bool IsBlocking)> _patterns = [];

    /// <param name="words">Separated by spaces. A * at the end stands for any text.</param>
    public Vocabulary Harmless(string words) => Add(words, null, isBlocking: false);

    public Vocabulary Noted(string words, string consequence) => Add(words, consequence, isBlocking: false);

    public Vocabulary Blocking(string words, string consequence) => Add(words, consequence, isBlocking: true);

    /// <param name="shown">What the note calls the word.</param>
    public void Account(string word, SourceLine at, ImportedSetup setup, string? shown = null)
    {
        if (general is not null && !_words.ContainsKey(word))
        {
            general.Account(word, at, setup, shown);
            return;
        }

        if (!_words.TryGetValue(word, out (string? Text, bool IsBlocking) meaning))
        {
            int pattern = _patterns.FindIndex(known => word.StartsWith(known.Start, StringComparison.Ordinal));
            meaning = pattern >= 0 ? (_patterns[pattern].Text, _patterns[pattern].IsBlocking)
                : ("galectl does not know this word here, so its effect on traffic is lost; correct or remove it", true);
        }

        if (meaning.IsBlocking)
            setup.Block(at, $"{shown ?? word}: {meaning.Text}");
        else if (meaning.Text is not null)
            setup.Note(at, $"{shown ?? word}: {meaning.Text}");
    }

    private Vocabulary Add(string words, string? text, bool isBlocking)
    {
        foreach (string word in words.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries))
        {
            if (word.EndsWith('*'))
                _patterns.Add((word[..^1], text, isBlocking));
            else
                _words.Add(word, (text, isBlocking));
        }

        return this;
    }
}
