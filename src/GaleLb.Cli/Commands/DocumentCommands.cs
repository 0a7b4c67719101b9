using System.CommandLine;
using System.Net;

namespace GaleLb.Cli.Commands;

/// <summary><c>galectl explain</c> and <c>state</c>: print a response without a special format.</summary>
internal static class DocumentCommands
{
    public static IEnumerable<Command> Create(GlobalOptions globals)
    {
        yield return Explain(globals);
        yield return State(globals);
    }

    private static Command State(GlobalOptions globals)
    {
        Option<ulong?> index = new("--index") { Description = "Log index (default: the current one)", HelpName = "INDEX" };
        Option<bool> local = LocalRead.Option();
        return globals.Handle(
            new Command("state", "Show the replicated state, now or at a log index") { index, local },
            (call, parsed, cancellation) => call.ShowAsync(
                "state" + QueryText.Of(
                    ("index", parsed.GetValue(index) is { } at ? $"{at}" : null), LocalRead.Part(parsed.GetValue(local))),
                cancellation));
    }

    private static Command Explain(GlobalOptions globals)
    {
        Option<string> source = new("--src") { Description = "Source of the packet", HelpName = "IP:PORT", Required = true };
        Option<string> destination = new("--dst") { Description = "Destination of the packet", HelpName = "IP:PORT", Required = true };
        Option<string> protocol = new("--protocol") { Description = "Protocol", HelpName = "tcp|udp", DefaultValueFactory = _ => "tcp" };
        protocol.AcceptOnlyFromAmong("tcp", "udp");
        Option<ulong?> index = new("--index")
        {
            Description = "Use the forwarding table of this log index instead of the kernel's",
            HelpName = "INDEX",
        };
        Command command = new("explain", "Show which node a packet would reach, and why") { source, destination, protocol, index };
        globals.Handle(command, (call, parsed, cancellation) =>
        {
            string src = EndPoint("--src", parsed.GetRequiredValue(source)), dst = EndPoint("--dst", parsed.GetRequiredValue(destination));
            string then = parsed.GetValue(index) is { } at ? $"&index={at}" : "";
            return call.ShowAsync($"explain?src={src}&dst={dst}&protocol={parsed.GetValue(protocol)}{then}", cancellation);
        });
        return command;
    }

    private static string EndPoint(string option, string text) =>
        IPEndPoint.TryParse(text, out IPEndPoint? endPoint) && endPoint.Port > 0
            ? Uri.EscapeDataString(text)
            : throw new UsageException(
                $"{option}: \"{text}\" is not an address and port; expected a value like 203.0.113.10:443 or [2001:db8::1]:443");
}
