namespace GaleLb.Import;

/// <summary>The result of an import.</summary>
/// <param name="Files">The names of the inputs, for messages.</param>
/// <param name="Text">The lb.toml; null if the inputs have nothing that GaleLB can serve.</param>
/// <param name="Notes">Where the result differs from the inputs.</param>
public sealed record ImportResult(IReadOnlyList<string> Files, string? Text, IReadOnlyList<ImportNote> Notes);

/// <summary>Converts the configuration of other load balancers to lb.toml. Each product has a folder with its reader.</summary>
public static class Importer
{
    /// <summary>The formats that can be read, for help texts.</summary>
    public static string Formats => ImportReader.Formats;

    /// <summary>Converts files and directories that work together. The path "-" stands for <paramref name="standardInput"/>.</summary>
    /// <exception cref="ImportException">An input cannot be used.</exception>
    public static ImportResult Convert(string[] paths, Func<Stream> standardInput)
    {
        ImportedSetup setup = new();
        new ImportReader(new ImportSource(standardInput, setup), setup).Read(paths);
        string[] files = [.. paths.Select(path => Path.TrimEndingDirectorySeparator(ImportSource.NameOf(path)))];
        string? text = LbTomlWriter.Write(files, setup);
        return new ImportResult(files, text, [.. setup.Notes]);
    }
}
