using System.CommandLine;
using System.Text;
using System.Text.Json;
using GaleLb.Api;
using GaleLb.Cli.Api;
using GaleLb.Cli.Output;
using GaleLb.Platform;

namespace GaleLb.Cli.Commands;

/// <summary><c>galectl events [-f]</c>: shows what has changed, who changed it and why.</summary>
internal static class EventsCommand
{
    private const int TimeWidth = 20;

    /// <summary>A narrower terminal has no room for the kind beside a sentence.</summary>
    private const int ColumnsForKinds = 120;

    public static Command Create(GlobalOptions globals, Completions completions)
    {
        Option<ulong> after = new("--after")
        {
            Description = "Only events after this index",
            HelpName = "INDEX",
            DefaultValueFactory = _ => 0,
        };
        Option<bool> follow = new("--follow", "-f") { Description = "Keep showing new events; switches to another replica if one fails" };
        Option<string?> kind = new("--kind")
        {
            Description = "Only events of this kind, for example node_down or service_*",
            HelpName = "KIND",
        };
        Option<string?> node = new("--node") { Description = "Only events of this node", HelpName = "NAME" };
        node.CompletionSources.Add(completions.NodeNames);
        Option<bool> local = LocalRead.Option();
        Command command = new("events", "Show events: index, time, subject, cause") { after, follow, kind, node, local };
        globals.Handle(command, async (call, parsed, cancellation) =>
        {
            bool isComplete = !call.IsBrief || parsed.GetValue(kind) is not null;
            ulong index = parsed.GetValue(after);
            (string, string?)[] filter =
                [("kind", parsed.GetValue(kind)), ("node", parsed.GetValue(node)), LocalRead.Part(parsed.GetValue(local))];
            if (!parsed.GetValue(follow))
            {
                Show(await call.Api.GetAsync("events" + QueryText.Of([("after", $"{index}"), .. filter]), cancellation), call, isComplete);
                return;
            }

            // The stream continues after an outage of the whole cluster.
            StreamFollower follower = new(
                call.Api, globals.Environment.Delay, complaint => call.Error.WriteLines($"galectl: {complaint}", indent: 0));
            try
            {
                await follower.FollowAsync(
                    "events" + QueryText.Of([("watch", "true"), .. filter]), index, received => ShowNow(received, call, isComplete),
                    cancellation);
            }
            catch (OperationCanceledException)
            {
                // Ctrl-C is the normal way to stop.
            }
        });
        return command;
    }

    private static void ShowNow(ServerEvent received, ApiCall call, bool isComplete)
    {
        Show(Encoding.UTF8.GetBytes(received.Data), call, isComplete);
        call.Output.Flush();
    }

    private static void Show(byte[] body, ApiCall call, bool isComplete)
    {
        EventsDocument document = ApiClient.Parse(body, CliJson.Default.EventsDocument);
        if (!call.IsJson)
        {
            foreach (EventDocument e in document.Events.Where(one => isComplete || !one.Routine))
            {
                Write(e, call);
            }

            return;
        }

        using JsonDocument json = JsonDocument.Parse(body);
        foreach (JsonElement change in json.RootElement.GetProperty("events").EnumerateArray())
        {
            call.Output.WriteJson(change.GetRawText().ReplaceLineEndings(" "));
        }
    }

    private static void Write(EventDocument e, ApiCall call)
    {
        TextOutput output = call.Output;
        string time = Quantity.Time(e.Time).PadRight(output.IsTerminal ? TimeWidth : 0);
        string start = $"{time}  {e.Index,8}  ", kind = $"{e.Kind,-24} ";
        output.Write(start, Tone.Faint);
        if (call.IsBrief)
        {
            kind = output.Columns < ColumnsForKinds ? "" : kind;
            int indent = start.Length + kind.Length;
            output.WriteLines(kind + output.Wrap(PrintableText.Of(e.Text), indent), indent);
            return;
        }

        output.Write($"{kind}{e.Subject,-20} {e.Text}");
        string machine = e.Machine is null ? "" : $" on {e.Machine}";
        output.WriteLine(call.IsWide && e.Origin.Length > 0 ? $"  [{e.Origin}{machine}]" : "", Tone.Faint);
    }
}
