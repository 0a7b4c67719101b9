using System.CommandLine;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using GaleLb.Cli.Commands;
using GaleLb.Cli.Output;
using GaleLb.Platform;

namespace GaleLb.Cli.Report;

/// <summary><c>galectl report</c>: writes what a bug report needs into one file.</summary>
internal static class ReportCommand
{
    public static Command Create(GlobalOptions globals)
    {
        Argument<string?> file = new("FILE")
        {
            Description = "A file that does not exist yet (default: gale-report-TIME.json)",
            Arity = ArgumentArity.ZeroOrOne,
        };
        return globals.Handle(
            new Command("report", "Write the state of all replicas into one file for a bug report, without secrets") { file },
            async (call, parsed, cancellation) =>
            {
                DateTimeOffset now = globals.Environment.Time.GetUtcNow();
                string path = parsed.GetValue(file) ?? FormattableString.Invariant($"gale-report-{now:yyyyMMdd-HHmmss}.json");
                ReportCollector collector = new(call.Api, cancellation);
                JsonObject report = await collector.CollectAsync(now);
                ReportSecrets.Remove(report);
                Write(report, path);
                WriteSummary(path, collector, call);
                return ExitCode.Fine;
            },
            asksOthers: true);
    }

    private static void Write(JsonObject report, string path)
    {
        try
        {
            FileStreamOptions options = new() { Mode = FileMode.CreateNew, Access = FileAccess.Write };
            // The condition is only for the analyzer, because galectl runs only on Linux.
            if (!OperatingSystem.IsWindows())
            {
                options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
            }

            using FileStream stream = new(path, options);
            using (Utf8JsonWriter writer = new(stream, new() { Indented = true, Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping }))
            {
                report.WriteTo(writer);
            }

            stream.Write(Encoding.UTF8.GetBytes("\n"));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new UsageException($"FILE: {path} cannot be written: {e.Message}");
        }
    }

    private static void WriteSummary(string path, ReportCollector collector, ApiCall call)
    {
        foreach (string failure in collector.Failures)
        {
            call.Error.WriteLine($"galectl: not in the report: {failure}");
        }

        if (call.IsJson)
        {
            call.WriteJson(Encoding.UTF8.GetBytes(new JsonObject { ["file"] = path, ["replicas"] = collector.Answered }.ToJsonString()));
            return;
        }

        call.Output.WriteLine($"wrote {path}, from {collector.Answered} {(collector.Answered == 1 ? "replica" : "replicas")}");
        call.Output.WriteLine("It has addresses and names of replicas, nodes and clients: read it before you publish it.", Tone.Faint);
        call.Output.WriteLine($"Add the log of each replica: {ReplicaAdvice.Here.LogOfLastHour}", Tone.Faint);
        call.Output.WriteLine("Read the logs too: they quote what health checks send and what servers answer.", Tone.Faint);
    }
}
