using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Planning;

/// <summary>Derives the ids under which the programs keep the turns and the persistent clients of services.</summary>
internal static class FirstIds
{
    /// <summary>
    /// Returns the lowest id of each service that has its own choice, by its name. Services with persistence_shared and the same addresses
    /// get the lowest id of them all.
    /// </summary>
    public static Dictionary<string, ushort> Of(ForwardingTable table)
    {
        Dictionary<string, ushort> byName = new(StringComparer.Ordinal), byAddresses = new(StringComparer.Ordinal);
        foreach (IGrouping<string, ServiceRow> rows in
            table.Services.Where(row => row.HasOwnChoice).GroupBy(row => row.Name, StringComparer.Ordinal))
        {
            ushort id = rows.First().Id.Value;
            if (rows.First().Persistence is { IsShared: true })
            {
                string addresses = string.Join(' ', rows.Select(row => $"{row.Address}").Order(StringComparer.Ordinal));
                id = byAddresses[addresses] = byAddresses.GetValueOrDefault(addresses, id);
            }

            byName.Add(rows.Key, id);
        }

        return byName;
    }
}
