using GaleLb.Api;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Rest.Requests;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.LoadBalancer.Traffic;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Blocks;
using GaleLb.State.Commands;

namespace GaleLb.LoadBalancer.Rest.Resources;

/// <summary>Blocked client ranges.</summary>
internal sealed class BlockApi(ClusterBlocks counters, StateReader states, CommandRunner runner)
{
    public void Map(ApiRoutes routes)
    {
        routes.Map(ApiEndpoints.Blocks, request => states.ReadAsync(request, () => ListAsync(request)));
        routes.Map(ApiEndpoints.BlockClients, request => runner.RunAsync(
            request, RestJson.Default.BlockRequest,
            (body, _) => new BlockClients(
                RequestValues.ReadRange(body.Cidr), RequestValues.ReadDuration(body.Duration), body.Reason ?? "")));
        // A range has a slash, which a path contains as it is or as %2F.
        routes.Map(ApiEndpoints.UnblockClients, (request, cidr) => runner.RunAsync(
            request, _ => new UnblockClients(RequestValues.ReadRange(Uri.UnescapeDataString(cidr), stored: states.State.Blocks.Keys))));
    }

    private async Task<IResult> ListAsync(HttpRequest request)
    {
        ClusterState state = states.State;
        BlockRecord[] found = [.. state.Blocks.Values.Where(ListFilter.OfBlocks(request))];
        BlockRecord[] page = [.. ListPage.Read(request).Of(found)];
        ReplicaAnswer<BlockCounts>[] answers =
            await counters.CountAsync(page.Select(block => block.Prefix), request.HttpContext.RequestAborted);
        BlocksDocument list = new()
        {
            Total = found.Length,
            Blocks = [.. page.Select(block => Describe(block, answers))],
            CountedBy = [.. answers.Select(one => new CountingReplicaDocument { Address = one.Replica.Address, Missing = one.Missing })],
        };
        return Results.Json(states.Describe(state, list), RestJson.Answers.BlocksDocument);
    }

    private BlockDocument Describe(BlockRecord block, ReplicaAnswer<BlockCounts>[] answers)
    {
        (long MsLeft, DateTimeOffset WallClock)? expiry = block.Until is { } until ? states.Remaining(until) : null;
        BlockDocument described = new()
        {
            Cidr = block.Prefix.ToString(),
            Reason = block.Reason,
            MsLeft = expiry?.MsLeft,
            Until = expiry?.WallClock,
            ClusterPackets = 0,
            ClusterBytes = 0,
            Index = block.LastChange.Value,
        };
        foreach (ReplicaAnswer<BlockCounts> one in answers)
        {
            if (one.Answer?.Ranges.GetValueOrDefault(described.Cidr) is not { } dropped)
                continue;
            described.ClusterPackets += dropped.Packets;
            described.ClusterBytes += dropped.Bytes;
            if (one.Replica.Id == states.Self)
                (described.Packets, described.Bytes) = (dropped.Packets, dropped.Bytes);
        }

        return described;
    }
}
