using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;
using GaleLb.Cli.Api;
using GaleLb.Platform;

namespace GaleLb.Cli.Report;

/// <summary>Reads the documents of a report. It needs no leader, and a document that fails leaves its error in its place.</summary>
internal sealed class ReportCollector(ApiClient api, CancellationToken cancellation)
{
    private const string Local = "?consistency=local";

    /// <summary>Each of these costs the replicas a pass over their flow tables.</summary>
    private const int ServicesMax = 20;

    private static readonly (string Name, string Path)[] OfEachReplica =
        [("cluster", "cluster"), ("config", "config" + Local), ("addresses", "addresses" + Local), ("services", "services" + Local)];

    private static readonly (string Name, string Path)[] OfTheCluster =
    [
        ("nodes", "nodes" + Local), ("blacklist", "blacklist" + Local), ("blocks", "blocks" + Local + "&limit=1000"),
        ("traffic", "traffic?top=100"), ("connections", "connections/top"), ("events", "events" + Local),
        ("groups", "groups" + Local), ("pools", "pools" + Local),
    ];

    private readonly List<string> _failures = [];

    /// <summary>What could not be read, and why.</summary>
    public IReadOnlyList<string> Failures => _failures;

    /// <summary>The number of replicas that have answered.</summary>
    public int Answered { get; private set; }

    /// <summary>Asks the replicas of --api, and then the other members of their cluster.</summary>
    /// <exception cref="ApiException">No replica has answered.</exception>
    public async Task<JsonObject> CollectAsync(DateTimeOffset now)
    {
        List<(Uri Address, JsonObject Documents)> replicas = [];
        foreach (Uri address in api.Addresses)
        {
            replicas.Add((address, await ReadReplicaAsync(address)));
        }

        (Uri first, JsonObject own) = replicas.FirstOrDefault(replica => IdOf(replica.Documents) is not null);
        if (first is null)
        {
            throw new ApiException("no replica could answer" + string.Concat(_failures.Select(failure => $"\n  {failure}")));
        }

        string?[] known = [.. replicas.Select(replica => IdOf(replica.Documents))];
        foreach (Uri address in OtherMembers(own, first, known).Except(api.Addresses))
        {
            replicas.Add((address, await ReadReplicaAsync(address)));
        }

        IEnumerable<string> ids = replicas.Select(replica => IdOf(replica.Documents)).OfType<string>();
        Answered = ids.Distinct(StringComparer.Ordinal).Count();
        JsonObject report = new()
        {
            ["time"] = now,
            ["galectl"] = ProgramInfo.Of(typeof(ReportCollector)).Version,
            ["replicas"] = new JsonArray([.. replicas.Select(replica => replica.Documents)]),
        };
        await AddAsync(report, first, OfTheCluster);
        JsonObject services = [];
        await AddAsync(
            services, first, ServicesOf(own).Select(name => (name, $"services/{Uri.EscapeDataString(name)}/nodes{Local}&limit=100")));
        report["service_nodes"] = services;
        JsonObject pools = [];
        await AddAsync(
            pools, first,
            Parse(report["pools"]!, CliJson.Default.PoolsDocument).Pools
                .Select(pool => (pool.Name, $"pools/{Uri.EscapeDataString(pool.Name)}{Local}&limit=1000")));
        report["pool_assignments"] = pools;
        return report;
    }

    private static T Parse<T>(JsonNode document, JsonTypeInfo<T> type)
        where T : class => ApiClient.Parse(Encoding.UTF8.GetBytes(document.ToJsonString()), type);

    private static string? IdOf(JsonObject replica) => (string?)replica["status"]?["replica"]?["id"];

    private static IEnumerable<Uri> OtherMembers(JsonObject replica, Uri address, IEnumerable<string?> known)
    {
        // On loopback, the API has no TLS even if it has elsewhere. The token must not go out in plain text then.
        bool hasTls = address.Scheme == Uri.UriSchemeHttps || replica["metrics"] is not JsonArray metrics
            || metrics.Any(line => ((string)line!).StartsWith("galelb_certificate_", StringComparison.Ordinal));
        var unasked = Parse(replica["cluster"]!, CliJson.Default.ClusterDocument).Members
            .Where(member => !member.Vacant && !known.Contains(member.Id));
        return unasked.Select(member => IPEndPoint.TryParse(member.ApiAddress ?? "", out IPEndPoint? at) ? at : null).OfType<IPEndPoint>()
            .Select(at => new Uri($"{(hasTls ? "https" : "http")}://{at}"));
    }

    /// <summary>Those without nodes come first, then those on backup nodes.</summary>
    private static IEnumerable<string> ServicesOf(JsonObject replica) =>
        Parse(replica["services"]!, CliJson.Default.ServicesDocument).Services
            .OrderBy(service => (service.Nodes > 0, !service.OnBackup)).Take(ServicesMax).Select(service => service.Name);

    private async Task<JsonObject> ReadReplicaAsync(Uri address)
    {
        JsonObject replica = new() { ["api"] = ApiClient.Name(address) };
        await AddAsync(replica, address, [("status", "status")]);
        if (IdOf(replica) is null)
        {
            return replica;
        }

        await AddAsync(replica, address, OfEachReplica);
        replica["metrics"] = await ReadAsync(
            address, "../../metrics",
            text => new JsonArray([.. Encoding.UTF8.GetString(text).Split('\n').Where(line => line is [not '#', ..]).Select(Text)]));
        try
        {
            replica["ready"] = Encoding.UTF8.GetString(await GetAsync(address, "../../readyz")).TrimEnd();
        }
        catch (ApiException e)
        {
            replica["ready"] = e.Message;
        }

        return replica;

        static JsonNode Text(string line) => JsonValue.Create(line);
    }

    private async Task AddAsync(JsonObject target, Uri address, IEnumerable<(string Name, string Path)> documents)
    {
        foreach ((string name, string path) in documents)
        {
            target[name] = await ReadAsync(address, path, body => ApiClient.Parse(body, CliJson.Default.JsonObject));
        }
    }

    private async Task<JsonNode> ReadAsync(Uri address, string path, Func<byte[], JsonNode> parse)
    {
        try
        {
            return parse(await GetAsync(address, path));
        }
        catch (ApiException e)
        {
            _failures.Add($"{path.Split('?')[0].TrimStart('.', '/')} of {ApiClient.Name(address)}: {e.Message}");
            return new JsonObject { ["error"] = e.Message };
        }
    }

    private Task<byte[]> GetAsync(Uri address, string path) =>
        api.SendAsync(new ApiRequest(HttpMethod.Get, path) { Address = address }, cancellation);
}
