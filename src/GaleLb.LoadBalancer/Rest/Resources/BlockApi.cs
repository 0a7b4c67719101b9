using GaleLb.Api;
using GaleLb.DataPlane;
using GaleLb.LoadBalancer.Rest.Requests;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.State;
using GaleLb.State.Blocks;
using GaleLb.State.Commands;

namespace GaleLb.LoadBalancer.Rest.Resources;

/// <summary>Blocked client ranges.</summary>
internal sealed class BlockApi(ITrafficCounters dataPlane, StateReader states, CommandRunner runner)
{
    public void Map(ApiRoutes routes)
    {
        routes.Map(ApiEndpoints.Blocks, request => states.ReadAsync(request, () => Blocks(request)));
        routes.Map(ApiEndpoints.BlockClients, request => runner.RunAsync(
            request, RestJson.Default.BlockRequest,
            (body, _) => new BlockClients(
                RequestValues.ReadRange(body.Cidr), RequestValues.ReadDuration(body.Duration), body.Reason ?? "")));
        // A range has a slash, which a path contains as it is or as %2F.
        routes.Map(ApiEndpoints.UnblockClients, (request, cidr) => runner.RunAsync(
            request, _ => new UnblockClients(RequestValues.ReadRange(Uri.UnescapeDataString(cidr), stored: states.State.Blocks.Keys))));
    }

    private IResult Blocks(HttpRequest request)
    {
        ClusterState state = states.State;
        BlockRecord[] found = [.. state.Blocks.Values.Where(ListFilter.OfBlocks(request))];
        BlockDocument[] page = [.. ListPage.Read(request).Of(found).Select(Describe)];
        return Results.Json(
            states.Describe(state, new BlocksDocument { Total = found.Length, Blocks = page }), RestJson.Answers.BlocksDocument);
    }

    private BlockDocument Describe(BlockRecord block)
    {
        (long MsLeft, DateTimeOffset WallClock)? expiry = block.Until is { } until ? states.Remaining(until) : null;
        BlockCounter dropped = dataPlane.ReadBlock(block.Prefix);
        return new BlockDocument
        {
            Cidr = block.Prefix.ToString(),
            Reason = block.Reason,
            MsLeft = expiry?.MsLeft,
            Until = expiry?.WallClock,
            Packets = dropped.Packets,
            Bytes = dropped.Bytes,
            Index = block.LastChange.Value,
        };
    }
}
