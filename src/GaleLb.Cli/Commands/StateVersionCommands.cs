using System.CommandLine;
using System.Text.Json.Nodes;
using GaleLb.Cli.Api;

namespace GaleLb.Cli.Commands;

/// <summary><c>galectl cluster hold|release</c>: decides whether the cluster may raise its state version.</summary>
internal static class StateVersionCommands
{
    private const string Path = "cluster/hold";

    public static IEnumerable<Command> Create(GlobalOptions globals) =>
    [
        Hold(globals),
        globals.HandleWrite(
            new Command("release", "Unpin the state version: it rises for good once all replicas support it"),
            _ => new ApiRequest(HttpMethod.Delete, Path), isAboutMembers: true),
    ];

    /// <summary>Also shows the version that is pinned, because it may have risen already.</summary>
    private static Command Hold(GlobalOptions globals)
    {
        WriteOptions write = new(globals.Environment, isAboutMembers: true);
        Command command = new("hold", "Pin the state version, so that replicas can return to the former release");
        write.AddTo(command);
        return globals.Handle(command, async (call, parsed, cancellation) =>
        {
            int code = await write.SendAsync(call, parsed, new ApiRequest(HttpMethod.Put, Path), cancellation);
            if (!call.IsJson && !write.IsDryRun(parsed))
            {
                JsonObject state = ApiClient.Parse(await call.Api.GetAsync("state", cancellation), CliJson.Default.JsonObject);
                call.Output.WriteLine(
                    $"the cluster is pinned at state version {state["state_version"]}; releases that support it can return");
            }

            return code;
        });
    }
}
