using System.CommandLine;
using System.Text;
using System.Text.Json.Nodes;
using GaleLb.Api;
using GaleLb.Cli.Api;
using GaleLb.Cli.Output;

namespace GaleLb.Cli.Commands;

/// <summary>Waits for the effect of a command on its nodes.</summary>
internal interface INodeWait
{
    /// <summary>Returns the line that reports the success.</summary>
    /// <exception cref="ApiException">The time is over, or waiting cannot help.</exception>
    Task<string> WaitAsync(TimeSpan limit, CancellationToken cancellation);

    /// <summary>Adds the result to the JSON answer of the command, also after a failure.</summary>
    void AddResult(JsonNode answer);
}

/// <summary>Builds a command that posts its name to one or more nodes, with an option that then waits for the effect.</summary>
internal static class WaitingNodeCommand
{
    /// <summary>How often a waiting command reads the node.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    public static string PathOf(string node) => $"nodes/{Uri.EscapeDataString(node)}";

    /// <summary>Returns "node a has" or "nodes a, b have", with the given forms of the verb.</summary>
    public static string Subject(IReadOnlyList<string> nodes, string singular, string plural) =>
        nodes is [var node] ? $"node {node} {singular}" : $"nodes {string.Join(", ", nodes)} {plural}";

    public static Option<string?> Until(string name, string condition) => new(name)
    {
        Description = $"Wait until {condition}; fails after this time (default: no limit)",
        HelpName = "DURATION",
        Arity = ArgumentArity.ZeroOrOne,
    };

    public static Command Create(
        GlobalOptions globals, Command command, Argument<string[]> id, Option<string?> until, Func<ApiCall, string[], INodeWait> createWait)
    {
        command.Add(id);
        command.Add(until);
        until.Validators.Add(option =>
        {
            string usage = $"node {command.Name} ID {until.Name}";
            if (option.Tokens is [{ Value: var taken }] && option.GetResult(id) is not { Tokens.Count: > 0 })
                option.AddError($"{until.Name} took \"{taken}\" as its time limit; name the node first: {usage}");
        });
        WriteOptions write = new(globals.Environment);
        write.AddTo(command);
        return globals.Handle(command, (call, parsed, cancellation) =>
        {
            string[] nodes = [.. parsed.GetRequiredValue(id).Distinct(StringComparer.Ordinal)];
            if (nodes.Length > 1 && write.HasIfMatch(parsed))
                throw new UsageException("--if-match compares the index of one node; expected one name with it");
            ApiRequest request = nodes is [var node]
                ? new ApiRequest(HttpMethod.Post, $"{PathOf(node)}/{command.Name}")
                : ApiRequest.Of(HttpMethod.Post, command.Name, new DrainRequest(nodes), CliJson.Default.DrainRequest);
            TimeSpan limit = parsed.GetValue(until) is { } text
                ? DurationArgument.Parse(until.Name, text, TimeSpan.MaxValue)
                : TimeSpan.MaxValue;
            return parsed.GetResult(until) is null || write.IsDryRun(parsed)
                ? SendAsync(call)
                : RunAsync(call, SendAsync, createWait(call, nodes), limit, cancellation);

            Task<int> SendAsync(ApiCall through) => write.SendAsync(through, parsed, request, cancellation);
        });
    }

    private static async Task<int> RunAsync(
        ApiCall call, Func<ApiCall, Task<int>> send, INodeWait wait, TimeSpan limit, CancellationToken cancellation)
    {
        // JSON output is one document, so the answer is held back until the result can be added.
        using StringWriter held = new();
        int code = await send(
            call.IsJson ? new ApiCall(call.Api, new Display(call.Format, new TextOutput(held, hasColours: false), call.Error)) : call);
        try
        {
            if (code != ExitCode.Fine)
                return code;
            string success = await wait.WaitAsync(limit, cancellation);
            if (!call.IsJson)
                call.Output.WriteLine(success, Tone.Good);
            return code;
        }
        finally
        {
            if (call.IsJson)
            {
                JsonNode answer = JsonNode.Parse(held.ToString())!;
                wait.AddResult(answer);
                call.WriteJson(Encoding.UTF8.GetBytes(answer.ToJsonString()));
            }
        }
    }
}
