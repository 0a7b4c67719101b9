using System.Collections.Immutable;
using System.Net;
using DnsClient;
using DnsClient.Protocol;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Nodes;

/// <summary>Finds the nodes of a name in DNS.</summary>
/// <param name="timeout">The time for one attempt at one name server.</param>
internal sealed class DnsReader(NodeSource source, TimeSpan timeout) : ISourceReader
{
    private static readonly TimeSpan ValidMin = TimeSpan.FromSeconds(1), ValidMax = TimeSpan.FromMinutes(1);

    // Without given servers, the library would use those of the machine.
    private readonly LookupClient _client = new(new LookupClientOptions([.. source.NameServers.Select(server => new NameServer(server))])
    {
        UseCache = false,
        Timeout = timeout,
        Retries = 1,
    });

    public async Task<SourceAnswer?> ReadAsync(CancellationToken stop)
    {
        try
        {
            (IEnumerable<NodeDefinition> nodes, int seconds) = source.Location.StartsWith('_')
                ? await ReadServicesAsync(stop)
                : await ReadAddressesAsync(stop);
            TimeSpan valid = TimeSpan.FromSeconds(seconds);
            return new SourceAnswer([.. nodes], valid < ValidMin ? ValidMin : valid > ValidMax ? ValidMax : valid);
        }
        catch (DnsResponseException error)
        {
            throw new SourceException($"{source.Location}: {error.DnsError}", error);
        }
        catch (Exception error) when (error is not SourceException && !stop.IsCancellationRequested)
        {
            // The library has several other exceptions for answers that it cannot read. Their messages contain the answer.
            throw new SourceException($"{source.Location}: the name server's answer cannot be read", error);
        }
    }

    private async Task<(IEnumerable<NodeDefinition> Nodes, int Seconds)> ReadAddressesAsync(CancellationToken stop)
    {
        AddressRecord[] records = await FindAddressesAsync(source.Location, stop);
        return (records.Select(record => source.Define(record.Address, source.Port, source.Weight)), SecondsOf(records));
    }

    /// <summary>Reads SRV records. Those with the lowest priority count, and their weights are relative to the highest one.</summary>
    private async Task<(IEnumerable<NodeDefinition> Nodes, int Seconds)> ReadServicesAsync(CancellationToken stop)
    {
        IDnsQueryResponse answer = await AskAsync(source.Location, QueryType.SRV, stop);
        SrvRecord[] all = [.. answer.Answers.SrvRecords()];
        SrvRecord[] records = [.. all.Where(record => record.Priority == all.Min(r => r.Priority) && record.Target.Value != ".")];
        SourceException.ThrowIfTooMany(source, records.Length);
        int heaviest = records.Select(record => (int)record.Weight).DefaultIfEmpty().Max();
        List<NodeDefinition> nodes = [];
        List<DnsResourceRecord> used = [.. records];
        foreach (SrvRecord record in records)
        {
            AddressRecord[] addresses = [.. answer.Additionals.OfType<AddressRecord>()
                .Where(a => a.DomainName.Value.Equals(record.Target.Value, StringComparison.OrdinalIgnoreCase))];
            if (addresses.Length == 0)
                addresses = await FindAddressesAsync(record.Target.Value, stop);
            int weight = heaviest == 0
                ? source.Weight
                : Math.Max(Math.Min(1, (int)source.Weight), source.Weight * record.Weight / heaviest);
            nodes.AddRange(addresses.Select(address => source.Define(address.Address, record.Port, (ushort)weight)));
            used.AddRange(addresses);
        }
        return (nodes, SecondsOf(used));
    }

    private async Task<AddressRecord[]> FindAddressesAsync(string name, CancellationToken stop)
    {
        IDnsQueryResponse[] answers = await Task.WhenAll(AskAsync(name, QueryType.A, stop), AskAsync(name, QueryType.AAAA, stop));
        return [.. answers.SelectMany(answer => answer.Answers.OfType<AddressRecord>())];
    }

    private async Task<IDnsQueryResponse> AskAsync(string name, QueryType type, CancellationToken stop)
    {
        IDnsQueryResponse answer = await _client.QueryAsync(name, type, cancellationToken: stop);
        // Some servers deny a name that has only records of the other type.
        return !answer.HasError || answer.Header.ResponseCode == DnsHeaderResponseCode.NotExistentDomain
            ? answer : throw new SourceException($"{name}: {answer.ErrorMessage}");
    }

    private static int SecondsOf(IEnumerable<DnsResourceRecord> records) =>
        records.Select(record => record.InitialTimeToLive).DefaultIfEmpty().Min();
}
