using GaleLb.Api;
using GaleLb.Cli.Api;
using GaleLb.Cli.Output;

namespace GaleLb.Cli.Commands;

/// <summary>Says on a terminal who holds the addresses of clients, in one line for each replica.</summary>
internal static class HolderSummary
{
    private const int AddressesMax = 4;

    public static async Task<Cell[]> ReadAsync(ApiCall call, StatusDocument status, CancellationToken cancellation)
    {
        if (!call.Output.IsTerminal)
            return [];
        try
        {
            byte[] body = await call.Api.GetAsync($"addresses{LocalRead.Query(isLocal: true)}", cancellation);
            IEnumerable<AddressDocument> moving = ApiClient.Parse(body, CliJson.Default.AddressesDocument).Addresses.Where(NeedsHolder);
            return [.. moving.GroupBy(one => one.Unserved ? null : one.HolderAddress ?? one.Holder, one => one.Address)
                .Select(held => Describe(held.Key, [.. held], status.Raft.LeaderContact))];
        }
        catch (ApiException) when (!status.Raft.LeaderContact)
        {
            return [new Cell("the holders are unknown without a leader", Tone.Attention)];
        }
        catch (ApiException error)
        {
            return [new Cell($"the holders are unknown: {error.Message}", Tone.Attention)];
        }
    }

    /// <summary>A service address that routers send to all replicas has no epoch.</summary>
    private static bool NeedsHolder(AddressDocument address) =>
        address.SourceOf is null && (address.Epoch is not null || address.Floating is not null);

    private static Cell Describe(string? holder, string[] addresses, bool hasLeader)
    {
        string more = addresses.Length > AddressesMax ? $" and {addresses.Length - AddressesMax} more" : "";
        string text = $"{holder ?? "no replica"} holds {string.Join(", ", addresses.Take(AddressesMax))}{more}";
        if (holder is null)
            return new Cell(hasLeader ? text : $"{text}, as far as this one can tell", Tone.Bad);
        return hasLeader ? new Cell(text) : new Cell($"last known: {text}", Tone.Attention);
    }
}
