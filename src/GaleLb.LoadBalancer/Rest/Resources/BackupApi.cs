using GaleLb.Api;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Findings;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Rest.Requests;
using GaleLb.LoadBalancer.Rest.Responses;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.Platform;
using GaleLb.State;
using GaleLb.State.Backups;
using GaleLb.State.Commands;
using GaleLb.State.Nodes;
using GaleLb.State.Settings;
using GaleLb.Storage;

namespace GaleLb.LoadBalancer.Rest.Resources;

/// <summary>Saves the state of the cluster as a file, and gives the cluster the state of such a file.</summary>
/// <param name="recovery">Null if this replica has no data directory.</param>
internal sealed class BackupApi(
    ReplicaParts parts, Recovery recovery, FileSettings file, MemberDigests members, CommandRunner runner, SlowReads slow,
    TimeProvider time)
{
    private const string KeepAddresses = "keep_addresses";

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
                $"No leader could confirm that this replica is up to date. To save what its own log contains, add {Mentions.LocalRead}.");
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
        RequestOptions options = RequestOptions.Read(request, ApiEndpoints.Restore);
        bool keepsAddresses = TableQuery.Flag(request, KeepAddresses);
        bool keepsTokens = TableQuery.Flag(request, "all_tokens");
        if (keepsAddresses && parts.Identity.IsWitness)
            return Problem.Invalid(KeepAddresses, "the file of a witness need not have the addresses; expected a request to a balancer");
        if (keepsAddresses && parts.Identity.IsMachineOnly)
            return Problem.Invalid(KeepAddresses, "a file with machine_only has no addresses; restore, and then apply the new ones");
        ClusterState saved;
        RestoreState restore;
        try
        {
            (saved, restore) = await runner.Bodies.ReadAsync(request, RestoreState.InflatedBytesMax, body =>
            {
                ClusterState read = Backup.Decode(body).State;
                read = keepsAddresses ? FileAddresses.Keep(read, file.Cluster) : read;
                return (read, RestoreState.Of(keepsTokens ? read : read with { Access = read.Access.OnlyOfNodes() }, options.Force));
            });
        }
        catch (InvalidDataException error)
        {
            return Problem.Invalid("body", error.Message);
        }

        if (!await ReadBarrier.PassAsync(parts.Replica, time, request.HttpContext.RequestAborted))
            return Problem.NoLeader("No leader could confirm that this replica is up to date. Start a majority of the replicas first.");
        ClusterState state = parts.Store.State;
        if (state.IsBelowFloor || state.IsBootstrapIncomplete)
            return Problem.NoLeader($"Try again in a moment: {CommandProposer.BelowFloor}.");
        if (restore.Deflated.Length > RestoreState.DeflatedBytesMaxIn(state.StateVersion))
            return Problem.Invalid("body", RestoreState.TooLarge);
        ClusterSettings baseline = FileAddresses.BaselineAfter(state, saved);
        if (!baseline.IsSameAs(state.Baseline) && !state.IsMachineOnly)
            restore = restore with { Members = members.List() };
        ClusterSettings running = parts.Identity.IsWitness && !state.IsMachineOnly ? state.Baseline : file.Cluster;
        string[] warnings = keepsAddresses
            ? new ReplacedAddresses(saved, file.Cluster).WarnOfOthers()
            : WarnOfAddresses(saved, running, baseline, options.DryRun);
        if (!keepsTokens)
            warnings = [.. warnings, .. Recovery.WarnOfTokens(saved.Access.OfCallers.Except(state.Access.Tokens.Keys))];
        ChangeReport? report =
            options.DryRun || warnings.Length > 0 ? new(parts, OfAllOwners) { IsOfRestore = true, Warnings = warnings } : null;
        return await runner.CarryOutAsync(request, options, _ => restore, report);
    }

    /// <param name="baseline">That after the restore. A reload applies the file's differences from it.</param>
    private static string[] WarnOfAddresses(ClusterState saved, ClusterSettings running, ClusterSettings baseline, bool isDryRun)
    {
        ReplacedAddresses replaced = new(saved, running);
        if (isDryRun)
            return replaced.Warn("to keep the addresses of the file: galectl restore BACKUP --keep-addresses");
        const string Again = "galectl restore BACKUP --force --keep-addresses";
        bool isReloadEnough = FileAddresses.ReplacedBy(saved, baseline).IsSameAs(baseline);
        return replaced.Warn(
            $"to use the addresses of the file: {(isReloadEnough ? $"{ReplicaAdvice.Here.Reload}, or {Again}" : Again)}");
    }

    private static ClusterSettings OfAllOwners(ClusterState state) =>
        new(state.NodeHealth, [.. state.Services.Values.Select(service => service.Definition)])
        {
            Nodes = [.. state.Nodes.Values.Select(node => node.Definition).OfType<NodeDefinition>()],
            Pools = state.Pools.Defined,
            Floating = state.Floating,
        };
}
