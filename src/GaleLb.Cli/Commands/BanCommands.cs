using System.CommandLine;
using GaleLb.Api;
using GaleLb.Cli.Api;

namespace GaleLb.Cli.Commands;

/// <summary><c>galectl ban NODE</c> and <c>galectl unban NODE</c>.</summary>
internal static class BanCommands
{
    public static IEnumerable<Command> Create(GlobalOptions globals, Completions completions)
    {
        yield return Ban(globals, completions);
        yield return Unban(globals, completions);
    }

    private static Command Ban(GlobalOptions globals, Completions completions)
    {
        Argument<string> node = completions.Node();
        Option<string?> duration = new("--for") { Description = "Duration (default: black_list_expiry)", HelpName = "DURATION" };
        Option<string?> reason = new("--reason") { Description = "Reason, shown in lists and events", HelpName = "TEXT" };
        return globals.HandleWrite(new Command("ban", "Put a node on the blacklist") { node, duration, reason }, parsed => ApiRequest.Of(
            HttpMethod.Post, "blacklist",
            new BanRequest(
                parsed.GetRequiredValue(node), DurationArgument.Check("--for", parsed.GetValue(duration)), parsed.GetValue(reason)),
            CliJson.Default.BanRequest));
    }

    private static Command Unban(GlobalOptions globals, Completions completions)
    {
        Argument<string> node = completions.Node();
        return globals.HandleWrite(
            new Command("unban", "Remove a node from the blacklist and reset its failures") { node },
            parsed => new ApiRequest(HttpMethod.Delete, $"blacklist/{Uri.EscapeDataString(parsed.GetRequiredValue(node))}"));
    }
}
