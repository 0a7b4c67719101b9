using System.Collections.Concurrent;
using DnsClient;
using DnsClient.Protocol;

namespace GaleLb.LoadBalancer.Nodes.Discovery;

/// <summary>
/// Asks name servers in order, for one reading of a source. A server that seems to be dead is asked last in the rest of this reading, so
/// that not every target of an SRV record waits for it.
/// </summary>
internal sealed class DnsLookup(IReadOnlyList<NameServer> servers)
{
    private const int AliasesMax = 16;

    private readonly ConcurrentDictionary<NameServer, bool> _isDead = new();

    /// <summary>Returns the first usable answer. One that denies the name or has no records is final.</summary>
    /// <exception cref="NameServerException">No server has one.</exception>
    public async Task<IDnsQueryResponse> AskAsync(DnsString name, QueryType type, CancellationToken stop)
    {
        Dictionary<NameServer, string> faults = [];
        foreach (NameServer server in servers.OrderBy(s => _isDead.GetValueOrDefault(s)))
        {
            try
            {
                IDnsQueryResponse answer = await server.AskAsync(new DnsQuestion(name, type), stop);
                _isDead[server] = false;
                return answer;
            }
            catch (NameServerException error)
            {
                // A server that ignores only some questions keeps its place.
                _isDead.AddOrUpdate(server, error.IsSilent, (_, isDead) => isDead && error.IsSilent);
                faults[server] = error.Message;
            }
        }
        throw new NameServerException(string.Join(", ", servers.Select(server => faults[server])));
    }

    /// <summary>Returns the records of a name, or of the name that it is an alias of, and the seconds for which that holds.</summary>
    public static (T[] Records, int Seconds) RecordsOf<T>(IReadOnlyList<DnsResourceRecord> section, DnsString name)
        where T : DnsResourceRecord
    {
        int seconds = int.MaxValue;
        for (int i = 0; i < AliasesMax && Owned<CNameRecord>(section, name).FirstOrDefault() is { } alias; i++)
            (name, seconds) = (alias.CanonicalName, Math.Min(seconds, alias.InitialTimeToLive));
        T[] records = [.. Owned<T>(section, name)];
        return (records, records.Select(record => record.InitialTimeToLive).Append(seconds).Min());
    }

    private static IEnumerable<T> Owned<T>(IReadOnlyList<DnsResourceRecord> section, DnsString name)
        where T : DnsResourceRecord =>
        section.OfType<T>().Where(
            r => r.RecordClass == QueryClass.IN && r.DomainName.Value.Equals(name.Value, StringComparison.OrdinalIgnoreCase));
}
