using GaleLb.Api;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Findings;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Rest.Requests;
using GaleLb.LoadBalancer.Rest.Responses;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.State;
using GaleLb.State.Backups;
using GaleLb.State.Commands;
using GaleLb.State.Nodes;
using GaleLb.State.Settings;
using GaleLb.Storage;

namespace GaleLb.LoadBalancer.Rest.Resources;

/// <summary>Saves the state of the cluster as a file, and gives the cluster the state of such a file.</summary>
/// <param name="recovery">Null if this replica has no data directory.</param>
internal sealed class BackupApi(ReplicaParts parts, Recovery recovery, CommandRunner runner, SlowReads slow, TimeProvider time)
{
    public void Map(ApiRoutes routes)
    {
        routes.Map(ApiEndpoints.Backup, request => SaveAsync(request));
        routes.Map(ApiEndpoints.Restore, request => RestoreAsync(request));
    }

    private async Task<IResult> SaveAsync(HttpRequest request)
    {
        bool isLocal = Consistency.IsLocal(request);
        if (await ReadBarrier.PassAsync(parts.Replica, time, request.HttpContext.RequestAborted))
            return await slow.RunAsync(request, _ => Save(parts.Store.State));

        // After a start, a replica applies its log only when a leader has confirmed it. So its state may be empty, but its log is not.
        return isLocal
            ? await slow.RunAsync(request, _ => SaveLog(recovery))
            : Problem.NoLeader(
                "No leader could confirm that this replica is up to date. To save what its own log contains: galectl backup --local, or "
                + "?consistency=local.");
    }

    private IResult SaveLog(Recovery own)
    {
        try
        {
            return Save(own.ReadLog());
        }
        catch (StorageException error)
        {
            return Nothing(error.Finding);
        }
    }

    private IResult Save(ClusterState state)
    {
        if (!state.IsBootstrapped || state.IsBootstrapIncomplete)
            return Nothing("the cluster is still being created");
        LogTime now = LogTime.Later(state.LogTime, new LogTime(parts.Store.LogTimeMs));
        return Results.Bytes(
            new Backup(state with { LogTime = now }, time.GetUtcNow().ToUnixTimeMilliseconds()).Encode(), Backup.MediaType);
    }

    private static Problem Nothing(string reason) => new(StatusCodes.Status503ServiceUnavailable, "Nothing to save", reason);

    private async Task<IResult> RestoreAsync(HttpRequest request)
    {
        RestoreState restore;
        try
        {
            restore = await runner.Bodies.ReadAsync(
                request, RestoreState.InflatedBytesMax, file => RestoreState.Of(Backup.Decode(file).State, force: false));
        }
        catch (InvalidDataException error)
        {
            return Problem.Invalid("body", error.Message);
        }

        if (!await ReadBarrier.PassAsync(parts.Replica, time, request.HttpContext.RequestAborted))
            return Problem.NoLeader("No leader could confirm that this replica is up to date. Start a majority of the replicas first.");
        ClusterState state = parts.Store.State;
        if (!state.IsBootstrapped || state.IsBootstrapIncomplete)
            return Problem.NoLeader("The cluster is still being created; try again in a moment.");
        if (restore.Deflated.Length > RestoreState.DeflatedBytesMaxIn(state.StateVersion))
            return Problem.Invalid("body", RestoreState.TooLarge);
        if (state.StateVersion < StateVersions.Restore)
            return Problem.TooNew("body");
        RequestOptions options = RequestOptions.Read(request);
        ChangeReport? report = options.DryRun ? new(parts, OfAllOwners) { IsOfRestore = true } : null;
        return await runner.CarryOutAsync(request, options, _ => restore with { Force = options.Force }, report);
    }

    private static ClusterSettings OfAllOwners(ClusterState state) =>
        new(state.NodeHealth, [.. state.Services.Values.Select(service => service.Definition)])
        {
            Nodes = [.. state.Nodes.Values.Select(node => node.Definition).OfType<NodeDefinition>()],
            Pools = state.Pools.Defined,
            Floating = state.Floating,
        };
}
