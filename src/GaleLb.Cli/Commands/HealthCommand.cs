using System.CommandLine;
using System.Text;
using System.Text.Json;
using GaleLb.Api;
using GaleLb.Cli.Api;

namespace GaleLb.Cli.Commands;

/// <summary><c>galectl health</c>: shows the findings of the cluster, with the first line and exit code of a monitoring plugin.</summary>
internal static class HealthCommand
{
    public const string Name = "health";
    public const int Unknown = 3;

    public static Command Create(GlobalOptions globals) => globals.Handle(
        new Command(Name, "Show what is wrong in the cluster, worst first. Exit codes: 0 fine, 1 risk, 2 outage, 3 unknown"),
        async (call, _, cancellation) =>
        {
            try
            {
                return await WriteAsync(await ReadAsync(call.Api, cancellation), call, cancellation);
            }
            catch (ApiException error) when (!call.IsJson)
            {
                // Monitors show only the standard output.
                call.Output.WriteWrapped(Plain($"UNKNOWN: {error.Message}"));
                return Unknown;
            }
        });

    /// <summary>Prefers a replica with a leader: one that is cut off does not know that the others serve the clients.</summary>
    private static async Task<byte[]> ReadAsync(ApiClient api, CancellationToken cancellation)
    {
        byte[]? best = null;
        List<string> failures = [];
        foreach (Uri address in api.Addresses)
        {
            try
            {
                byte[] body = await api.SendAsync(new ApiRequest(HttpMethod.Get, "status") { Address = address }, cancellation);
                StatusDocument status = ApiClient.Parse(body, CliJson.Default.StatusDocument);
                if (status.Health.State.Length == 0)
                    failures.Add($"{address.Authority} reports no health");
                else if (status.Raft.LeaderContact)
                    return body;
                else
                    best ??= body;
            }
            catch (ApiException error)
            {
                failures.Add($"{address.Authority}: {error.Message}");
            }
        }

        return best ?? throw new ApiException(string.Join("; ", failures));
    }

    private static async Task<int> WriteAsync(byte[] status, ApiCall call, CancellationToken cancellation)
    {
        StatusDocument parsed = ApiClient.Parse(status, CliJson.Default.StatusDocument);
        HealthDocument health = parsed.Health;
        (string word, int code) = health.State switch
        {
            "ok" => ("OK", 0),
            "risk" => ("WARNING", 1),
            "outage" => ("CRITICAL", 2),
            _ => ("UNKNOWN", Unknown),
        };
        if (call.IsJson)
        {
            using JsonDocument whole = JsonDocument.Parse(status);
            call.WriteJson(Encoding.UTF8.GetBytes(whole.RootElement.GetProperty(Name).GetRawText()));
            return code;
        }

        call.Output.WriteWrapped(Plain($"{word}: {health.Summary}"), FindingText.ToneOf(health.State));
        ReplicaMessages messages = await ReplicaMessages.ReadAsync(call, ReplicaMessages.IdsIn(parsed), cancellation);
        foreach ((string severity, string line) in FindingText.Lines(messages.Prepare(health)))
        {
            string label = Plain($"{severity,-7} "), text = call.Output.Wrap(Plain(line), label.Length);
            call.Output.WriteLines(label + text, label.Length, FindingText.ToneOf(severity));
        }

        return code;
    }

    /// <summary>Monitors take the text after a bar for performance data.</summary>
    private static string Plain(string text) => text.ReplaceLineEndings(" ").Replace('|', '/');
}
