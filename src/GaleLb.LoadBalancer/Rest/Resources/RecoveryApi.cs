using System.Globalization;
using GaleLb.Api;
using GaleLb.Consensus;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Findings;
using GaleLb.LoadBalancer.Rest.Requests;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.Platform;
using GaleLb.State;
using GaleLb.State.Events;
using GaleLb.State.Log;
using GaleLb.Storage;

namespace GaleLb.LoadBalancer.Rest.Resources;

/// <summary>Turns this replica into a cluster of its own, after the majority of its cluster was lost.</summary>
/// <param name="recovery">Null if this replica has no data directory.</param>
internal sealed class RecoveryApi(ReplicaParts parts, Recovery recovery, SlowReads slow, TimeProvider time)
{
    private const string IgnoreRunning = "ignore_running";

    public void Map(ApiRoutes routes) => routes.Map(ApiEndpoints.Recover, request => RecoverAsync(request));

    private async Task<IResult> RecoverAsync(HttpRequest request)
    {
        RequestOptions options = RequestOptions.Read(request, ApiEndpoints.Recover);
        bool ignoresRunning = TableQuery.Flag(request, IgnoreRunning);
        if (RequestFields.FindMisplaced(await RequestBody.ReadBytesAsync(request, RequestBody.BytesMax)) is { } misplaced)
            return misplaced;
        if (options.Wait is not null)
            return Problem.Invalid("wait", "the replica starts again after this request, so it cannot wait; ask /readyz instead");
        if (!parts.Replica.Status.LeaderContact)
            await LookForOthersAsync(request.HttpContext.RequestAborted);
        return await slow.RunAsync(request, _ => Recover(request.HttpContext.Response, options, ignoresRunning));
    }

    /// <summary>Gives unknown members the time to call a replica that has just started, and asks all known replicas again.</summary>
    private async Task LookForOthersAsync(CancellationToken aborted)
    {
        TimeSpan rest = QuorumLossAdvice.After - parts.Contact.Age;
        if (rest > TimeSpan.Zero)
            await Task.Delay(rest, time, aborted);
        await Task.WhenAll(parts.Network.Links.Select(link => link.ExamineAsync()));
    }

    private IResult Recover(HttpResponse response, RequestOptions options, bool ignoresRunning)
    {
        ReplicaStatus status = parts.Replica.Status;
        if (status.LeaderContact)
        {
            string command = parts.Identity.IsMachineOnly ? "galectl invite" : "galectl cluster replace ID";
            return Refuse($"the cluster has a leader, so it needs no recovery. To replace a lost member: `{command}`");
        }

        if (!parts.Machine.HasReplicaAddress())
        {
            string? cause = QuorumLossAdvice.FindOwnCause(status, parts.Network, parts.Machine);
            return Refuse($"this replica cannot tell whether the others run: {cause}");
        }
        RunningReplica[] running = RunningReplicas.Find(status, parts.Network);
        if (running.Length > 0 && !ignoresRunning)
        {
            return Refuse(
                $"{Describe(running)}. If they can never be a majority again, stop all but the one with the highest raft.last_index in its "
                + $"status, and recover that one; here it is {status.LastIndex}. If they are no replicas of this cluster, set "
                + $"{IgnoreRunning} (galectl: --ignore-running)",
                IgnoreRunning);
        }
        ClusterState last;
        try
        {
            last = recovery.ReadLog();
        }
        catch (StorageException error)
        {
            return Refuse($"{error.Finding}. Recover another replica, or restore a backup in a new cluster");
        }

        string plan = Describe(last, status, recovery.Directory);
        if (running.Length > 0)
            plan += $"\nThis is ignored: {Describe(running)}.";
        if (options.DryRun)
        {
            return Results.Json(
                new DryRunDocument { DryRun = true, Outcome = "would_recover", Detail = plan, AppliedIndex = last.AppliedIndex.Value },
                RestJson.Answers.DryRunDocument);
        }

        if (!options.Force)
            return Refuse($"{plan}\nSet force to confirm that the other members are gone", "force");

        // The replica stops for the recovery, so the answer has to leave first.
        response.OnCompleted(() =>
        {
            recovery.Request(new LogTime(parts.Store.LogTimeMs));
            return Task.CompletedTask;
        });
        return Results.Json(
            new WriteDocument
            {
                Index = last.AppliedIndex.Next().Value,
                Outcome = "recovering",
                Detail = plan,
                Mentions = Mentions.In(plan),
            },
            RestJson.Answers.WriteDocument);
    }

    private static string Describe(RunningReplica[] running) =>
        $"other members still run, at {string.Join(" and ", running.Select(r => r.Address))}{RunningReplicas.Obstacles(running)}";

    private static IEnumerable<Member> Others(ReplicaStatus status) =>
        status.Membership.Members.Where(m => m.Id != status.Self && !m.Vacant);

    private string Describe(ClusterState last, ReplicaStatus status, string directory)
    {
        string since = last.Events.FindLast(e => e.WallTimeMs > 0) is StateEvent newest
            ? DateTimeOffset.FromUnixTimeMilliseconds(newest.WallTimeMs)
                .ToString("', with the last change at 'yyyy-MM-dd HH:mm:ss' UTC'", CultureInfo.InvariantCulture)
            : "";
        string others = string.Join(", ", Others(status).Select(member => member.Address).Order(NaturalOrder.Instance));
        string[] lines =
        [
            $"{parts.Identity.Address} becomes the only member of a new cluster. Services: {last.Services.Count}, nodes: "
            + $"{last.Nodes.Count}, bans: {last.Blacklist.Count}, blocks: {last.Blocks.Count}.",
            $"Its log ends at index {last.AppliedIndex}{since}. Changes that only the others have stored are lost. Its last requests take "
            + "effect even if they failed for want of a quorum.",
            .. status.Loss == LogLoss.None ? Array.Empty<string>() : ["Its log was damaged, so it may lack changes that it had stored."],
            $"Its present files are kept in {Path.Combine(directory, Recovery.CopyPrefix)}TIME.",
            $"The other members ({others}) must be gone. If they still run, there are two clusters that answer for the same addresses.",
            Recovery.AdviseOnOthers(parts.Identity),
        ];
        return string.Join('\n', lines);
    }

    private static Problem Refuse(string reason, string? field = null) =>
        new(StatusCodes.Status409Conflict, "Not recovered", reason, field);
}
