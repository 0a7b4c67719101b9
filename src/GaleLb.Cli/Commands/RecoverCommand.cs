using System.CommandLine;
using GaleLb.Api;
using GaleLb.Cli.Api;
using GaleLb.Cli.Output;

namespace GaleLb.Cli.Commands;

/// <summary><c>galectl cluster recover</c>: turns the last replica into a cluster of its own.</summary>
internal static class RecoverCommand
{
    private const int Attempts = 240;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(250);

    /// <summary>The replica reads its whole log before it answers.</summary>
    private static readonly TimeSpan Reading = TimeSpan.FromSeconds(30);

    public static Command Create(GlobalOptions globals)
    {
        Option<bool> yes = new("--yes") { Description = "Confirm that the other members are gone, without being asked" };
        Option<bool> dryRun = new("--dry-run") { Description = "Show what would be kept and lost, without changing anything" };
        Option<bool> ignoreRunning = new("--ignore-running")
        {
            Description = "Recover although other replicas seem to run; two clusters may then use the same addresses",
        };
        Command command = new("recover", "Turn the last replica into a new cluster, after the majority is lost for good")
        {
            yes, dryRun, ignoreRunning,
        };
        return globals.Handle(command, async (call, parsed, cancellation) =>
        {
            if (call.Api.Addresses is not [Uri survivor])
                throw new UsageException("--api: expected the address of one replica, the one that is to become the cluster");
            string ignoring = parsed.GetValue(ignoreRunning) ? "&ignore_running=true" : "";
            ApiRequest Request(string query) =>
                new(HttpMethod.Post, $"cluster/recover?{query}{ignoring}") { Address = survivor, ExtraTime = Reading };

            byte[] plan = await call.Api.SendAsync(Request("dry_run=true"), cancellation);
            // With JSON, the output has nothing else.
            TextOutput dialog = call.IsJson ? call.Error : call.Output;
            dialog.WriteLines(ApiClient.Parse(plan, CliJson.Default.DryRunDocument).Detail ?? "", indent: 0);
            if (parsed.GetValue(dryRun))
            {
                if (call.IsJson)
                    call.WriteJson(plan);
                return;
            }

            if (!parsed.GetValue(yes))
                await ConfirmAsync(dialog, globals.Environment.Input(), cancellation);
            byte[] answer = await call.Api.SendAsync(Request("force=true"), cancellation);
            ulong index = ApiClient.Parse(answer, CliJson.Default.WriteDocument).Index;
            string cluster = await WaitForLeadershipAsync(call.Api, survivor, index, globals.Environment, cancellation);
            dialog.WriteLine(
                $"recovered as cluster {cluster}. Keep the data directories of the former members under other names, since these may "
                + "have later changes.");
            if (call.IsJson)
                call.WriteJson(answer);
        });
    }

    private static async Task ConfirmAsync(TextOutput dialog, TextReader input, CancellationToken cancellation)
    {
        dialog.Write("Are the other members gone for good? Type yes to go on: ", Tone.Attention);
        dialog.Flush();
        // Reading the console blocks, and ignores the token.
        string? answer = await Task.Run(input.ReadLine, cancellation).WaitAsync(cancellation);
        if (answer?.Trim() != "yes")
            throw new ApiException("not confirmed, so nothing has changed; in a script, confirm with --yes");
    }

    /// <summary>Returns the id of the new cluster.</summary>
    private static async Task<string> WaitForLeadershipAsync(
        ApiClient api, Uri survivor, ulong index, GalectlEnvironment environment, CancellationToken cancellation)
    {
        string obstacle = "";
        for (int attempt = 0; attempt < Attempts; attempt++)
        {
            await environment.Delay(Pause, cancellation);
            try
            {
                StatusDocument status = ApiClient.Parse(
                    await api.SendAsync(new ApiRequest(HttpMethod.Get, "status") { Address = survivor }, cancellation),
                    CliJson.Default.StatusDocument);
                if (status.Raft.LeaderContact && status.Raft.SnapshotIndex >= index)
                    return status.Replica.ClusterId;
                obstacle = "it is not the new cluster";
            }
            catch (ApiException e)
            {
                obstacle = e.Message;
            }
        }

        throw new ApiException($"the replica has not recovered: {obstacle}. Its log says why");
    }
}
