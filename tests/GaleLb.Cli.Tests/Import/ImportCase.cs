namespace GaleLb.Cli.Tests.Import;

/// <summary>A small file of another product, and what <c>galectl import</c> must make of it.</summary>
public abstract class ImportCase
{
    /// <summary>Beginnings of lines that the result must have.</summary>
    public string[] Writes { get; init; } = [];

    /// <summary>Beginnings of lines that the result must not have.</summary>
    public string[] Omits { get; init; } = [];

    /// <summary>Parts that the only check of the result must have.</summary>
    public string[] CheckHas { get; init; } = [];

    /// <summary>All notes, as for <see cref="ImportedFiles.ShouldHaveNotes"/>.</summary>
    public string[] Notes { get; init; } = [];

    /// <summary>The lines of the file.</summary>
    protected abstract string[] Input { get; }

    public async Task VerifyAsync()
    {
        ImportedFiles files = await ImportedFiles.OfAsync(("imported.conf", string.Join('\n', Input)));

        foreach (string line in Writes)
            files.Run.Output.Should().Contain($"\n{line}");
        foreach (string line in Omits)
            files.Run.Output.Should().NotContain($"\n{line}");
        foreach (string part in CheckHas)
            files.Run.Lines.Single(line => line.StartsWith("check =", StringComparison.Ordinal)).Should().Contain(part);
        files.ShouldHaveNotes(Notes);
    }

    public override string ToString() => string.Join(" / ", Input);
}

public sealed class WholeFile : ImportCase
{
    public string[] Lines { get; init; } = [];

    protected override string[] Input => Lines;
}
