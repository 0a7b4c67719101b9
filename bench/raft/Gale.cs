using System.Net;
using System.Net.Security;
using System.Text.Json;
using GaleLb.Rpc.Client;
using GaleLb.Rpc.Security;
using GaleLb.Rpc.V1;
using Grpc.Core;

namespace GaleLb.Bench.Raft;

/// <summary>
/// gale-lb without a data plane, used through its REST API. A write blocks a range of clients, with the value as the reason.
/// </summary>
internal sealed class Gale(Site site, TimeSpan election, string name, string programs, int portOffset) : Contender(site, election)
{
    private static readonly string Value = new('x', ValueBytes);
    private ClusterKey? _key;

    public override string Name => name;

    protected override byte[] StatusRequest { get; } = HttpConnection.Request(
        "GET", "/api/v1/status", $"Authorization: Bearer {Site.Token}\r\n", "");

    public override IPEndPoint Endpoint(int replica) => new(Site.Address(replica), 5555 + portOffset);

    public override byte[] Write(int key) => HttpConnection.Request(
        "POST", "/api/v1/blocks", $"Authorization: Bearer {Site.Token}\r\n",
        $$"""{"cidr":"198.51.100.{{key % Keys}}/32","reason":"{{Value}}"}""");

    /// <summary>Registers nodes with one heartbeat each.</summary>
    public override async Task FillAsync(int leader, int records)
    {
        TlsIdentity? tls = _key is null ? null : TlsIdentity.OfKey(_key.Id, _key.Authority, own: null, TimeProvider.System);
        Metadata headers = [];
        if (_key is not null)
            headers.Add("authorization", $"Bearer {await Site.CreateNodeTokenAsync(_key, leader, Endpoint(leader).Port)}");
        using RpcChannel channel = new(
            new() { Host = $"{Site.Address(leader)}", Port = 7070 + portOffset, Time = TimeProvider.System, Tls = tls });
        NodeService.NodeServiceClient nodes = new(channel);
        foreach (int[] some in Enumerable.Range(0, records).Chunk(64))
            await Task.WhenAll(some.Select(RegisterAsync));
        while ((await StatusAsync(leader))?.GetProperty("nodes").GetProperty("total").GetInt32() < records)
            await Task.Delay(20);

        async Task RegisterAsync(int node)
        {
            using AsyncDuplexStreamingCall<HeartbeatRequest, HeartbeatResponse> call = nodes.Heartbeat(headers);
            await call.RequestStream.SendAsync(new HeartbeatRequest
            {
                Node = $"node-{node}",
                Instance = 1,
                Sequence = 1,
                Address = $"10.50.{node / 250}.{1 + (node % 250)}",
                Status = ServingStatus.Serving,
            });
            await call.ResponseStream.MoveNext();
            // The server takes many resets on one connection for an attack, so the call must end in order.
            await call.RequestStream.CompleteAsync();
            await call.ResponseStream.MoveNext();
        }
    }

    protected override async Task<SslClientAuthenticationOptions> SecureAsync(string directory)
    {
        _key = await ClusterKey.CreateAsync(directory, Path.Combine(programs, "galectl"));
        return _key.Trust;
    }

    protected override void Prepare(int replica)
    {
        string config = Site.Configure(replica, Path.Combine(Site.Data, Name), _key, "GALE_XDP_MODE=off", "GALE_CHECKS_TIMEOUT=10m");
        foreach (int port in (int[])[5555, 7070, 9090])
            config = config.Replace($"port = {port}", $"port = {port + portOffset}", StringComparison.Ordinal);
        File.WriteAllText(ConfigOf(replica), config
            .Replace($"/lb-{replica}/data", $"/{replica}/data", StringComparison.Ordinal)
            .WithKeys(
                ConfigurationText.Quorum,
                $"election_timeout = \"{Election.TotalMilliseconds}ms\"", $"heartbeat_interval = \"{Heartbeat.TotalMilliseconds}ms\""));
    }

    protected override Daemon Launch(int replica) => Site.Start(
        replica, Path.Combine(DirectoryOf(replica), "log"), [Path.Combine(programs, "gale-lb"), "--config", ConfigOf(replica)]);

    protected override string? Leader(JsonElement status) => status.GetProperty("raft").GetProperty("leader").GetString();

    protected override long Applied(JsonElement status) => status.GetProperty("raft").GetProperty("applied_index").GetInt64();

    protected override bool IsNamed(JsonElement status, string leader) =>
        status.GetProperty("replica").GetProperty("id").GetString() == leader;

    private string ConfigOf(int replica) => Path.Combine(DirectoryOf(replica), "lb.toml");
}
