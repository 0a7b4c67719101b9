using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using DnsClient;
using DnsClient.Protocol;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Nodes.Discovery;

/// <summary>Finds the nodes of a name in DNS. If one question fails, its last addresses stay, and the other answers count.</summary>
/// <param name="timeout">The time for one attempt at one name server.</param>
internal sealed class DnsReader(NodeSource source, MachineNameServers machine, TimeSpan timeout) : ISourceReader
{
    private const int TargetsAtOnce = 32;

    private static readonly TimeSpan ValidMin = TimeSpan.FromSeconds(1), ValidMax = TimeSpan.FromMinutes(1);

    private readonly AddressFamily[] _families = source.Family switch
    {
        SourceFamily.IPv4 => [AddressFamily.InterNetwork],
        SourceFamily.IPv6 => [AddressFamily.InterNetworkV6],
        _ => [AddressFamily.InterNetwork, AddressFamily.InterNetworkV6],
    };

    private NameServer[] _servers = [];

    /// <summary>The addresses of the last reading; null before the first one.</summary>
    private ILookup<(string Host, AddressFamily Family), IPAddress>? _last;

    public async Task<SourceAnswer?> ReadAsync(ImmutableArray<NodeDefinition> present, CancellationToken stop)
    {
        ImmutableArray<IPEndPoint> addresses = source.UsesMachineServers ? await machine.ReadAsync(stop) : source.NameServers;
        _servers = [.. addresses.Distinct().Select(a => _servers.FirstOrDefault(s => s.Address.Equals(a)) ?? new NameServer(a, timeout))];
        DnsLookup lookup = new(_servers);
        DnsString name = Parse(source.Location);
        (Target[] targets, IReadOnlyList<DnsResourceRecord> given, int seconds) = source.Location.StartsWith('_')
            ? await ReadTargetsAsync(lookup, name, stop)
            : ([new Target(name, source.Port, source.Weight)], [], int.MaxValue);

        IGrouping<string, Target>[] hosts = [.. targets.GroupBy(target => target.Host)];
        Found[][] found = new Found[hosts.Length][];
        await Parallel.ForAsync(
            0, hosts.Length, new ParallelOptions { MaxDegreeOfParallelism = TargetsAtOnce, CancellationToken = stop },
            async (i, ended) => found[i] = await FindAsync(lookup, [.. hosts[i]], given, ended));
        Found[] all = [.. found.SelectMany(families => families)];
        if (all.All(f => f.Addresses.Length == 0))
            throw new SourceException(all.Select(f => f.Failure).OfType<string>().FirstOrDefault() ?? $"{source.Location} has no address");

        all = KeepFailed(all, present);
        _last = all.SelectMany(f => f.Addresses, (f, address) => (Key: (f.Host, f.Family), address)).ToLookup(f => f.Key, f => f.address);
        string? problem = FindProblem(all);
        TimeSpan valid = TimeSpan.FromSeconds(
            Math.Clamp(all.Select(f => f.Seconds).Append(seconds).Min(), ValidMin.TotalSeconds, ValidMax.TotalSeconds));
        return new SourceAnswer([.. all.SelectMany(Nodes)], valid) { Problem = problem };
    }

    private static DnsString Parse(string name)
    {
        try
        {
            return DnsString.Parse(name);
        }
        catch (ArgumentException error)
        {
            throw new SourceException($"{name} is not a name in DNS", error);
        }
    }

    /// <summary>Reads SRV records. Those with the lowest priority count, and their weights are relative to the highest one.</summary>
    private async Task<(Target[] Targets, IReadOnlyList<DnsResourceRecord> Given, int Seconds)> ReadTargetsAsync(
        DnsLookup lookup, DnsString name, CancellationToken stop)
    {
        IDnsQueryResponse answer;
        try
        {
            answer = await lookup.AskAsync(name, QueryType.SRV, stop);
        }
        catch (NameServerException error)
        {
            throw new SourceException($"{source.Location}: {error.Message}", error);
        }

        (SrvRecord[] all, int seconds) = DnsLookup.RecordsOf<SrvRecord>(answer.Answers, name);
        ushort priority = all.Select(record => record.Priority).DefaultIfEmpty().Min();
        // In a fixed order, since servers shuffle records, and the first of two with the same address and port counts.
        SrvRecord[] records = [.. all.Where(record => record.Priority == priority && record.Target.Value != ".")
            .OrderByDescending(record => record.Weight).ThenBy(record => record.Target.Value, StringComparer.OrdinalIgnoreCase)];
        SourceException.ThrowIfTooMany(source, records.Length);
        return ([.. records.Select(record => new Target(record.Target, record.Port, Weight(record)))], answer.Additionals, seconds);

        ushort Weight(SrvRecord record) => records[0].Weight == 0
            ? source.Weight
            : (ushort)Math.Max(Math.Min(1, (int)source.Weight), source.Weight * record.Weight / records[0].Weight);
    }

    /// <summary>Finds the addresses of a host, for each family.</summary>
    /// <param name="given">The records that came with the SRV records.</param>
    private async Task<Found[]> FindAsync(
        DnsLookup lookup, Target[] targets, IReadOnlyList<DnsResourceRecord> given, CancellationToken stop)
    {
        Found[] known = [.. _families.Select(family => Take(given, family))];
        return known.Any(f => f.Addresses.Length > 0) ? known : await Task.WhenAll(_families.Select(AskAsync));

        async Task<Found> AskAsync(AddressFamily family)
        {
            QueryType type = family == AddressFamily.InterNetwork ? QueryType.A : QueryType.AAAA;
            try
            {
                return Take((await lookup.AskAsync(targets[0].Name, type, stop)).Answers, family);
            }
            catch (NameServerException error)
            {
                return new Found(targets, family, [], int.MaxValue) { Failure = $"{targets[0].Host} ({type}): {error.Message}" };
            }
        }

        Found Take(IReadOnlyList<DnsResourceRecord> section, AddressFamily family)
        {
            (AddressRecord[] records, int seconds) = DnsLookup.RecordsOf<AddressRecord>(section, targets[0].Name);
            return new Found(targets, family, [.. records.Select(r => r.Address).Where(a => a.AddressFamily == family)], seconds);
        }
    }

    /// <summary>
    /// Gives failed questions their last addresses. A new leader does not know these, and takes the nodes that no answer explains.
    /// </summary>
    private Found[] KeepFailed(Found[] all, ImmutableArray<NodeDefinition> present)
    {
        NodeDefinition[] unexplained = [.. present.ExceptBy(all.SelectMany(Nodes).Select(node => node.Name), node => node.Name)];
        return [.. all.Select(f => f.Failure is null ? f : f with { Addresses = [.. _last?[(f.Host, f.Family)] ?? Inherited(f)] })];

        IEnumerable<IPAddress> Inherited(Found failed) => unexplained
            .Where(node => node.Address.AddressFamily == failed.Family && failed.Targets.Any(target => target.Port == node.Port))
            .Select(node => node.Address).Distinct();
    }

    /// <summary>Many servers refuse a family that a name does not have, which is no problem.</summary>
    private string? FindProblem(Found[] all)
    {
        IEnumerable<IGrouping<string, Found>> unresolved = all.GroupBy(f => f.Host).Where(host => host.All(f => f.Addresses.Length == 0));
        static string? FirstFailure(IEnumerable<Found> host) => host.Select(f => f.Failure).OfType<string>().FirstOrDefault();
        IEnumerable<string?> problems = unresolved.Select(host => FirstFailure(host)
            ?? (source.Family == SourceFamily.Both ? $"{host.Key} has no address" : null));
        return all.FirstOrDefault(f => f is { Failure: not null, Addresses.Length: > 0 })?.Failure
            ?? problems.OfType<string>().FirstOrDefault();
    }

    private IEnumerable<NodeDefinition> Nodes(Found found) =>
        found.Targets.SelectMany(_ => found.Addresses, (target, address) => source.Define(address, target.Port, target.Weight));

    /// <summary>A host with a port and a weight.</summary>
    private sealed record Target(DnsString Name, ushort Port, ushort Weight)
    {
        public string Host { get; } = Name.Value.TrimEnd('.').ToLowerInvariant();
    }

    /// <summary>The addresses of one family of a host, and how many seconds they are valid.</summary>
    private sealed record Found(Target[] Targets, AddressFamily Family, IPAddress[] Addresses, int Seconds)
    {
        public string Host => Targets[0].Host;

        public string? Failure { get; init; }
    }
}
