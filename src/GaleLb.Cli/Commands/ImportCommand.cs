using System.CommandLine;
using GaleLb.Cli.Output;
using GaleLb.Import;

namespace GaleLb.Cli.Commands;

/// <summary><c>galectl import FILE...</c>: converts the configuration of other load balancers. Does not contact a replica.</summary>
internal static class ImportCommand
{
    public static Command Create(GlobalOptions globals)
    {
        Argument<string[]> files = new("FILE")
        {
            Description = $"{Importer.Formats}; also the output of nginx -T, a directory, or - for standard input; "
                + "several if they work together",
            Arity = ArgumentArity.OneOrMore,
        };
        Option<bool> strict = new("--strict") { Description = "Fail if the result is not usable as it is" };
        Command command =
            new("import", "Convert the configuration of keepalived, ipvsadm, HAProxy, nginx or MetalLB to lb.toml") { files, strict };
        return globals.HandleLocally(
            command, (display, parsed) => Run(display, globals.Environment, parsed.GetRequiredValue(files), parsed.GetValue(strict)));
    }

    private static int Run(Display display, GalectlEnvironment environment, string[] paths, bool isStrict)
    {
        (IReadOnlyList<string> files, string? text, IReadOnlyList<ImportNote> notes) = Importer.Convert(paths, environment.InputBytes);
        int blocking = notes.Count(note => note.IsBlocking);
        foreach (string line in text?.TrimEnd('\n').Split('\n') ?? [])
            display.Output.WriteLine(line);
        foreach (ImportNote note in notes)
            display.Error.WriteLine(note.ToString());
        string verdict = text is null
            ? "has no service that GaleLB can balance, no floating address and no pool" : Summarize(notes.Count, blocking);
        display.Error.WriteLine($"galectl: {string.Join(", ", files)}: {verdict}");
        return text is null || (isStrict && blocking > 0) ? ExitCode.Failed : ExitCode.Fine;
    }

    private static string Summarize(int notes, int blocking)
    {
        if (blocking > 0)
            return $"the result is not usable as it is: {Notes(blocking)} above must be resolved";
        return notes > 0 ? $"the result is equivalent but for the {Notes(notes)} above" : "the result is equivalent";

        static string Notes(int count) => count == 1 ? "1 note" : $"{count} notes";
    }
}
