using System.Globalization;
using GaleLb.Api;
using GaleLb.Consensus;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.State;
using GaleLb.State.Events;
using GaleLb.State.Log;
using GaleLb.Storage;

namespace GaleLb.LoadBalancer.Rest;

/// <summary>Turns this replica into a cluster of its own, after the majority of its cluster was lost.</summary>
/// <param name="recovery">Null if this replica has no data directory.</param>
internal sealed class RecoveryApi(ReplicaParts parts, Recovery? recovery, SlowReads slow)
{
    public void Map(ApiRoutes routes) => routes.Map(ApiEndpoints.Recover, request => RecoverAsync(request));

    private async Task<IResult> RecoverAsync(HttpRequest request)
    {
        RequestOptions terms = RequestOptions.Read(request);
        if (RequestFields.FindMisplaced(await RequestBody.ReadBytesAsync(request, RequestBody.BytesMax)) is { } misplaced)
            return misplaced;
        if (terms.Wait is not null)
            return Problem.Invalid("wait", "the replica starts again after this request, so it cannot wait; ask /readyz instead");
        return await slow.RunAsync(request, _ => Recover(request.HttpContext.Response, terms));
    }

    private IResult Recover(HttpResponse response, RequestOptions terms)
    {
        ReplicaStatus status = parts.Replica.Status;
        if (FindObstacle(status) is { } obstacle)
            return Refuse(obstacle);
        if (recovery is null)
            return Refuse("this replica has no data directory");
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
        if (terms.DryRun)
        {
            return Results.Json(
                new DryRunDocument { DryRun = true, Outcome = "would_recover", Detail = plan, AppliedIndex = last.AppliedIndex.Value },
                RestJson.Answers.DryRunDocument);
        }

        if (!terms.Force)
            return Refuse($"{plan}\nSet force to confirm that the other members are gone", "force");

        // The replica stops for the recovery, so the answer has to leave first.
        response.OnCompleted(() =>
        {
            recovery.Request(new LogTime(parts.Machine.LogTimeMs));
            return Task.CompletedTask;
        });
        return Results.Json(
            new WriteDocument { Index = last.AppliedIndex.Next().Value, Outcome = "recovering", Detail = plan },
            RestJson.Answers.WriteDocument);
    }

    private string? FindObstacle(ReplicaStatus status)
    {
        if (status.LeaderContact)
            return "the cluster has a leader, so it needs no recovery. To replace a lost member: galectl cluster replace ID";
        string[] running =
        [
            .. Others(status).Where(member => QuorumLossAdvice.IsRunning(member.Id, parts.Network)).Select(member => member.Address),
        ];
        return running.Length == 0 ? null
            : $"other members still run, at {string.Join(" and ", running)}. If they can never be a majority again, stop all but the one "
            + $"with the highest raft.last_index in its status, and recover that one; here it is {status.LastIndex}";
    }

    private static IEnumerable<Member> Others(ReplicaStatus status) =>
        status.Membership.Members.Where(m => m.Id != status.Self && !m.Vacant);

    private string Describe(ClusterState last, ReplicaStatus status, string directory)
    {
        string since = last.Events.FindLast(e => e.WallTimeMs > 0) is StateEvent newest
            ? DateTimeOffset.FromUnixTimeMilliseconds(newest.WallTimeMs)
                .ToString("', with the last change at 'yyyy-MM-dd HH:mm:ss' UTC'", CultureInfo.InvariantCulture)
            : "";
        string others = string.Join(", ", Others(status).Select(member => member.Address).Order(StringComparer.Ordinal));
        string[] lines =
        [
            $"{parts.Identity.Address} becomes the only member of a new cluster. Services: {last.Services.Count}, nodes: "
            + $"{last.Nodes.Count}, bans: {last.Blacklist.Count}, blocks: {last.Blocks.Count}.",
            $"Its log ends at index {last.AppliedIndex}{since}. Changes that only the others have stored are lost. Its last requests take "
            + "effect even if they failed for want of a quorum.",
            .. status.Loss == LogLoss.None ? Array.Empty<string>() : ["Its log was damaged, so it may lack changes that it had stored."],
            $"Its present files are kept in {Path.Combine(directory, Recovery.CopyPrefix)}TIME.",
            $"The other members ({others}) must be gone. If they still run, there are two clusters that answer for the same addresses.",
        ];
        return string.Join('\n', lines);
    }

    private static Problem Refuse(string reason, string? field = null) =>
        new(StatusCodes.Status409Conflict, "Not recovered", reason, field);
}
