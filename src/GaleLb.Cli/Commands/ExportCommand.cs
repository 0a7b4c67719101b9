using System.CommandLine;
using GaleLb.Cli.Output;
using GaleLb.State.Log;
using GaleLb.Storage;

namespace GaleLb.Cli.Commands;

/// <summary><c>galectl export</c>: copies the data directory of a stopped replica for a release with another consensus engine.</summary>
internal static class ExportCommand
{
    public static Command Create(GlobalOptions globals)
    {
        Argument<DirectoryInfo> from = new("DIRECTORY") { Description = "The data_directory of a stopped replica; it is not changed" };
        Argument<DirectoryInfo> to = new("NEW_DIRECTORY") { Description = "A directory that is new or empty" };
        string builtIn = ConsensusKind.BuiltIn.Name(), dotNext = ConsensusKind.DotNext.Name();
        Option<string> engine = new("--consensus")
        {
            Description = "The engine that will use the copy",
            HelpName = $"{builtIn}|{dotNext}",
            Required = true,
        };
        engine.AcceptOnlyFromAmong(builtIn, dotNext);
        Command command = new("export", "Convert a data directory for another consensus engine (for settings, see config export)")
        {
            from, to, engine,
        };
        globals.HandleLocally(command, (display, parsed) => Run(
            display, parsed.GetRequiredValue(from).ToString(), parsed.GetRequiredValue(to).ToString(),
            parsed.GetRequiredValue(engine) == dotNext ? ConsensusKind.DotNext : ConsensusKind.BuiltIn));
        return command;
    }

    private static int Run(Display display, string from, string to, ConsensusKind engine)
    {
        try
        {
            // Without it, a wrong path would be created.
            ReadOnlyDisk.Open(from).Dispose();
            // Locked, so that no replica writes meanwhile.
            using FileDisk source = FileDisk.Open(from), target = FileDisk.Open(to);
            ReplicaStore.Export(source, target, engine);
            display.Output.WriteLine($"{target.Location} has the data of {source.Location} for the consensus engine \"{engine.Name()}\"");
            return ExitCode.Fine;
        }
        catch (StorageException e)
        {
            display.Error.WriteLine($"galectl: {e.Message}");
            return ExitCode.Failed;
        }
    }
}
