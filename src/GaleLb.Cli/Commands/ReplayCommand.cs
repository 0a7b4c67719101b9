using System.CommandLine;
using System.Text.Json;
using GaleLb.Api;
using GaleLb.Cli.Output;
using GaleLb.Cli.Replay;
using GaleLb.LoadBalancer.Documents;
using GaleLb.State;
using GaleLb.State.Log;
using GaleLb.Storage;

namespace GaleLb.Cli.Commands;

/// <summary>
/// <c>galectl replay LOGDIR</c>: shows the state at a log index, computed from a copied data directory without a cluster.
/// </summary>
internal static class ReplayCommand
{
    public static Command Create(GlobalOptions globals)
    {
        Argument<DirectoryInfo> directory = new("LOGDIR") { Description = "A copy of a replica's data_directory; it is not changed" };
        Option<ulong?> to = new("--to") { Description = "Log index to stop at (default: the last one)", HelpName = "INDEX" };
        Command command = new("replay", "Rebuild the state at a log index from a copied data directory, without a cluster")
        {
            directory, to,
        };
        globals.HandleLocally(
            command, (display, parsed) => Run(display, parsed.GetRequiredValue(directory).ToString(), parsed.GetValue(to)));
        return command;
    }

    private static int Run(Display display, string directory, ulong? to)
    {
        try
        {
            using ReadOnlyDisk disk = ReadOnlyDisk.Open(directory);
            StoredLog log = StoredLog.Read(disk);
            ReplayedState replayed = ReplayedState.At(log, to is { } index ? new LogIndex(index) : log.Last);
            Show(display, log, replayed);
            Warn(display.Error, log, replayed.State.AppliedIndex);
            return ExitCode.Fine;
        }
        catch (StorageException e)
        {
            display.Error.WriteLine($"galectl: {e.Finding}");
        }
        catch (Exception e) when (e is InvalidDataException or UnsupportedStateVersionException)
        {
            display.Error.WriteLine($"galectl: {directory}: {e.Message}");
        }

        return ExitCode.Failed;
    }

    private static void Show(Display display, StoredLog log, ReplayedState replayed)
    {
        StateDocument document = StateDocuments.Of(replayed.State, replayed.Table.Digest);
        byte[] json = JsonSerializer.SerializeToUtf8Bytes(document, ReplayJson.Default.StateDocument);
        if (display.Format == OutputFormat.Json)
        {
            display.WriteJson(json);
            return;
        }

        WriteField(display.Output, "member", log.Self.ToString());
        WriteField(display.Output, "term", replayed.Term.ToString());
        using JsonDocument parsed = JsonDocument.Parse(json);
        DocumentView.Write(parsed.RootElement, display.Output);
    }

    /// <summary>Prints warnings about the files. They go to standard error, because scripts read the output.</summary>
    public static void Warn(TextOutput error, StoredLog log, LogIndex index)
    {
        if (index > log.Committed)
        {
            string proven = log.Committed == LogIndex.Zero ? "there is no snapshot yet" : $"the newest snapshot covers {log.Committed}";
            error.WriteLine(
                $"galectl: index {index} may not be committed: {proven}, and other members may have replaced later entries; "
                + "to check, compare state_digest at the same index on another member");
        }

        if (log.TornBytes > 0)
        {
            string suspect = log.TailSuspect ? ", although an intact record follows" : "";
            error.WriteLine(
                $"galectl: the last write to the log is incomplete: {log.TornBytes} bytes after index {log.Last} are ignored{suspect}");
        }

        if (log.Loss != LogLoss.None)
        {
            string lost = log.Loss == LogLoss.Certain ? "has lost" : "may have lost";
            error.WriteLine($"galectl: the data directory records that this member {lost} entries at the end of its log");
        }
    }

    private static void WriteField(TextOutput output, string name, string value)
    {
        output.Write($"{name,-20} ", Tone.Faint);
        output.WriteLine(value);
    }
}
