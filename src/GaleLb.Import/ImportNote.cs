namespace GaleLb.Import;

/// <summary>How much a note matters. Notes are printed in this order, so that the grave ones stand beside the verdict.</summary>
public enum NoteWeight
{
    /// <summary>Clients reach the same servers.</summary>
    Difference,

    /// <summary>The result is right, but the machines need a step that no file can take.</summary>
    ToDo,

    /// <summary>Clients would get no answer, reach the wrong servers, or be admitted although they were not.</summary>
    Blocking,

    /// <summary>As <see cref="Blocking"/>, but another note may have the cause.</summary>
    Outcome,
}

/// <summary>A setting that GaleLB does not have, and the consequence.</summary>
public sealed record ImportNote(SourceLine At, string Text, NoteWeight Weight)
{
    private const int LengthMax = 180, LinesMax = 8;

    public bool IsBlocking => Weight >= NoteWeight.Blocking;

    /// <summary>The word or the host before the first colon; empty if there is none.</summary>
    public string Subject => Text[..Math.Max(0, Text.IndexOf(": ", StringComparison.Ordinal))];

    public string Consequence => Text[Subject.Length..];

    /// <summary>Returns the note with the lines of others that have the same consequence, and with their subjects if these fit.</summary>
    public ImportNote Joined(ImportNote[] others)
    {
        HashSet<string> subjects = [Subject];
        HashSet<SourceLine> lines = [At];
        List<string> named = [], plain = [];
        foreach (ImportNote other in others)
        {
            string line = other.At.File == At.File ? $"{other.At.Number}" : $"{other.At with { File = Path.GetFileName(other.At.File) }}";
            bool isNewLine = lines.Add(other.At), isNewSubject = subjects.Add(other.Subject);
            if (isNewLine)
                plain.Add(line);
            if (isNewLine || isNewSubject)
                named.Add(isNewSubject ? $"{line} ({other.Subject})" : line);
        }

        if (named.Count == 0)
            return this;
        return this with { Text = With(named).Length <= LengthMax || plain.Count == 0 ? With(named) : With(plain) };

        string With(List<string> places)
        {
            string noun = places.Count == 1 ? "line " : "lines ";
            string more = places.Count > LinesMax ? $" and {places.Count - LinesMax} more" : "";
            return $"{Text}. Also in {(others[0].At.File == At.File ? noun : "")}{string.Join(", ", places.Take(LinesMax))}{more}";
        }
    }

    public override string ToString() => Weight switch
    {
        NoteWeight.Difference => $"{At}: {Text}",
        NoteWeight.ToDo => $"{At}: to do: {Text}",
        _ => $"{At}: must be resolved: {Text}",
    };
}
