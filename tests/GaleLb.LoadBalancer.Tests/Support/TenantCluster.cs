using System.Net;
using System.Text;
using System.Text.Json;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.LoadBalancer.Rest.Watching;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Commands;
using Google.Protobuf;

namespace GaleLb.LoadBalancer.Tests.Support;

/// <summary>
/// A replica with tokens, another balancer, a witness and a name server. The operator's service "default" has port 8080 and no addresses.
/// No checks run, so nothing is sent to nodes.
/// </summary>
internal sealed class TenantCluster : IAsyncDisposable
{
    /// <summary>The public address of the other balancer, its second private one, and the address of the witness.</summary>
    public const string Public = "10.98.1.2", Second = "10.98.2.102", Witness = "10.98.2.7";

    /// <summary>An address of this replica's machine that no other replica is told of.</summary>
    public const string Bridge = "172.17.0.1";

    /// <summary>All tokens but "operator" and "blog" are of the group shop.</summary>
    private const string Tokens = """
        operator
        group:blog allow:local blog
        group:shop plain
        group:shop allow:local local
        group:shop nodes:10.98.5.0/24,fd00:5::/64 allow:local narrow
        group:shop nodes:10.98.5.0/24 strict
        """;

    private readonly string _file = Path.GetTempFileName();

    public ApiHarness Api { get; private set; } = null!;

    public DnsDouble Dns { get; } = new();

    public ClusterState State => Api.State;

    public static async Task<TenantCluster> StartAsync(uint version = ClusterState.StateVersionMax)
    {
        TenantCluster cluster = new();
        await File.WriteAllTextAsync(cluster._file, Tokens);
        ApiHarness api = cluster.Api = await ApiHarness.StartAsync(new WatchOptions(), ApiTokens.Load(cluster._file));
        await File.WriteAllTextAsync(cluster._file, "nameserver 127.0.0.53\n");
        api.Sources.ResolverFile = cluster._file;
        api.Environment.DnsTimeout = TimeSpan.FromMinutes(2);
        api.Access.Allowed = null;
        api.DataPlane.OtherAddresses.Add(IPAddress.Parse(Bridge));
        if (version > api.State.StateVersion)
            api.Replica.Apply(new RaiseStateVersion(version)).IsOk.Should().BeTrue();
        cluster.Introduce("10.98.2.2:9090", Public, Second, "fd00::2");
        cluster.Introduce($"{Witness}:9090", Witness);
        api.Directory.Find($"{Witness}:9090")!.Introduction!.FurtherAddresses.Add(ByteString.CopyFrom(192, 0, 2, 7));
        return cluster;
    }

    public static string Service(string name, int port, string keys = "") => $"[[services]]\nname = '{name}'\nport = {port}\n{keys}\n";

    public static string Node(string name, string address, string keys = "") => $"[[nodes]]\nname = '{name}'\nip = '{address}'\n{keys}\n";

    /// <summary>A source for the name NAME.example. Without a server, it asks <see cref="Dns"/>.</summary>
    public string Source(string name, string? server = null) =>
        $"[[nodes]]\nname = '{name}'\ndns = '{name}.example'\nname_servers = ['{server ?? Dns.Address}']\n";

    /// <summary>Stores the handshake of another replica.</summary>
    public void Introduce(string replica, params string[] addresses)
    {
        Introduction said = new() { Address = replica, ApiAddress = replica.Replace("9090", "5556") };
        said.OwnAddresses.AddRange(addresses.Select(address => ByteString.CopyFrom(IPAddress.Parse(address).GetAddressBytes())));
        Api.Directory.Update(replica, record => record with { Introduction = said });
    }

    /// <summary>Replaces a group, and returns what was rejected as "field: detail".</summary>
    public async Task<string[]> PutAsync(string token, string toml, string group = "shop")
    {
        ApiAnswer answer = (await SendAsync(token, "PUT", $"groups/{group}?force=true", toml)).Being(200);
        return [.. answer.Json.GetProperty("report").GetProperty("rejected").EnumerateArray()
            .Select(item => $"{item.GetProperty("field")}: {item.GetProperty("detail")}")];
    }

    /// <param name="body">JSON or TOML.</param>
    public async Task<ApiAnswer> SendAsync(string token, string method, string path, string? body = null)
    {
        string type = body?.StartsWith('{') == true ? "application/json" : "application/toml";
        if (body?.StartsWith("[[nodes]]", StringComparison.Ordinal) == true || body?.Length == 0)
            body = "services = []\n" + body;
        using HttpResponseMessage response = await Api.SendRawAsync(
            method, $"/api/v1/{path}", body is null ? null : new StringContent(body, Encoding.UTF8, type),
            ("Authorization", $"Bearer {token}"));
        JsonElement json = JsonDocument.Parse(await response.Content.ReadAsStringAsync()).RootElement;
        return new ApiAnswer((int)response.StatusCode, null, null, json);
    }

    /// <summary>Lets the records of <see cref="Dns"/> expire, and runs a round of all sources.</summary>
    public async Task FollowAsync()
    {
        Api.Time.Advance(TimeSpan.FromSeconds(61));
        await Api.Sources.RunOnceAsync(CancellationToken.None);
        await Task.WhenAll(State.Sources.Select(source => Api.Sources.RoundOf(source.Name)));
    }

    /// <summary>Runs an action, and returns its proposals in place of committing them.</summary>
    public async Task<List<CommandEnvelope>> DelayAsync(Func<Task> action)
    {
        List<CommandEnvelope> delayed = [];
        Api.Replica.Delays = envelope =>
        {
            lock (delayed)
                delayed.Add(envelope);
            return true;
        };
        await action();
        Api.Replica.Delays = _ => false;
        return delayed;
    }

    public async ValueTask DisposeAsync()
    {
        await Api.DisposeAsync();
        Dns.Dispose();
        File.Delete(_file);
    }
}
