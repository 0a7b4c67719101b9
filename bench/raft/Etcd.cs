using System.Globalization;
using System.Net;
using System.Net.Security;
using System.Text;
using System.Text.Json;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;

namespace GaleLb.Bench.Raft;

/// <summary>Debian's etcd, with the writes of the load by gRPC, and all other requests through its slower JSON gateway.</summary>
internal sealed class Etcd(Site site, TimeSpan election) : Contender(site, election)
{
    private static readonly string Value = Convert.ToBase64String(Encoding.ASCII.GetBytes(new string('x', ValueBytes)));

    private static readonly Marshaller<byte[]> Raw = new(bytes => bytes, bytes => bytes);
    private static readonly Method<byte[], byte[]> PutMethod = new(MethodType.Unary, "etcdserverpb.KV", "Put", Raw, Raw);

    private string _certificates = "";

    /// <summary>All writers share a connection, as those of one process do with etcd's own client.</summary>
    private SocketsHttpHandler Connections =>
        field ??= new() { UseProxy = false, EnableMultipleHttp2Connections = true, SslOptions = Trust };

    public override string Name => "etcd";

    protected override byte[] StatusRequest { get; } = HttpConnection.Request("POST", "/v3/maintenance/status", "", "{}");

    public override IPEndPoint Endpoint(int replica) => new(Site.Address(replica), 2379);

    public override byte[] Write(int key) => Put($"key-{key % Keys}");

    public override Task<Writer> ConnectAsync(int replica, int key)
    {
        using MemoryStream message = new();
        using (CodedOutputStream fields = new(message))
        {
            fields.WriteTag(1, WireFormat.WireType.LengthDelimited);
            fields.WriteString($"key-{key % Keys}");
            fields.WriteTag(2, WireFormat.WireType.LengthDelimited);
            fields.WriteBytes(ByteString.FromBase64(Value));
        }

        byte[] request = message.ToArray();
        GrpcChannel channel = GrpcChannel.ForAddress($"{Site.Scheme}://{Endpoint(replica)}", new() { HttpHandler = Connections });
        CallInvoker calls = channel.CreateCallInvoker();
        return Task.FromResult(new Writer(channel, async () => (await calls.AsyncUnaryCall(PutMethod, null, default, request)).Length > 0));
    }

    public override async Task CompactAsync(int leader, bool shrinks)
    {
        JsonElement status = await StatusAsync(leader) ?? throw new IOException($"{Name}: the leader does not answer.");
        string? revision = status.GetProperty("header").GetProperty("revision").GetString();
        await PostAsync(leader, "/v3/kv/compaction", $$"""{"revision":"{{revision}}","physical":true}""");
        for (int replica = 1; shrinks && replica <= Site.Replicas; replica++)
            await PostAsync(replica, "/v3/maintenance/defragment", "{}");
    }

    private async Task PostAsync(int replica, string path, string body)
    {
        using HttpConnection connection = new(Endpoint(replica), Trust);
        await connection.ConnectAsync(CancellationToken.None);
        (int status, ReadOnlyMemory<byte> answer) =
            await connection.CallAsync(HttpConnection.Request("POST", path, "", body), CancellationToken.None);
        if (status != 200)
            throw new InvalidOperationException($"{Name}: {path}: {status} {Encoding.UTF8.GetString(answer.Span)}");
    }

    private static byte[] Put(string key) => HttpConnection.Request(
        "POST", "/v3/kv/put", "", $$"""{"key":"{{Convert.ToBase64String(Encoding.ASCII.GetBytes(key))}}","value":"{{Value}}"}""");

    public override async Task FillAsync(int leader, int records)
    {
        using HttpConnection connection = new(Endpoint(leader), Trust);
        await connection.ConnectAsync(CancellationToken.None);
        for (int record = 0; record < records; record++)
        {
            if ((await connection.CallAsync(Put($"node-{record}"), CancellationToken.None)).Status != 200)
                throw new InvalidOperationException($"{Name}: key {record} was not taken.");
        }
    }

    protected override async Task<SslClientAuthenticationOptions> SecureAsync(string directory)
    {
        string galectl = Repository.Binary("galectl");
        _certificates = Path.Combine(directory, "certificates");
        await Command.SucceedAsync(galectl, "certs", "init", _certificates);
        for (int replica = 1; replica <= Site.Replicas; replica++)
            await Command.SucceedAsync(galectl, "certs", "issue", _certificates, $"n{replica}", "--ip", $"{Site.Address(replica)}");
        return ClusterKey.Trusting(await File.ReadAllTextAsync($"{_certificates}/ca.pem"));
    }

    protected override void Prepare(int replica)
    {
        // etcd creates its directory itself.
    }

    protected override Daemon Launch(int replica)
    {
        string own = $"{Site.Scheme}://{Site.Address(replica)}";
        return Site.Start(
            replica, Path.Combine(DirectoryOf(replica), "log"),
            [
                "etcd", "--name", $"n{replica}", "--data-dir", Path.Combine(DirectoryOf(replica), "data"),
                "--listen-client-urls", $"{own}:2379", "--advertise-client-urls", $"{own}:2379",
                "--listen-peer-urls", $"{own}:2380", "--initial-advertise-peer-urls", $"{own}:2380",
                "--initial-cluster",
                string.Join(',', Enumerable.Range(1, Site.Replicas).Select(n => $"n{n}={Site.Scheme}://{Site.Address(n)}:2380")),
                "--election-timeout", Milliseconds(Election), "--heartbeat-interval", Milliseconds(Heartbeat),
                "--snapshot-count", "10000", // as kubeadm sets it
                "--quota-backend-bytes", $"{8L << 30}", "--logger", "zap", "--log-level", "error",
                .. Site.HasKey ? TlsOptions($"{_certificates}/n{replica}") : [],
            ]);
    }

    /// <summary>As with a cluster key, members verify each other, and clients verify the members.</summary>
    private string[] TlsOptions(string own) =>
    [
        "--cert-file", $"{own}.pem", "--key-file", $"{own}-key.pem", "--peer-cert-file", $"{own}.pem", "--peer-key-file", $"{own}-key.pem",
        "--peer-trusted-ca-file", $"{_certificates}/ca.pem", "--peer-client-cert-auth",
    ];

    protected override string? Leader(JsonElement status) =>
        status.TryGetProperty("leader", out JsonElement leader) && leader.GetString() is { } id and not "0" ? id : null;

    protected override long Applied(JsonElement status) =>
        long.Parse(status.GetProperty("raftAppliedIndex").GetString()!, CultureInfo.InvariantCulture);

    protected override bool IsNamed(JsonElement status, string leader) =>
        status.GetProperty("header").GetProperty("member_id").GetString() == leader;

    private static string Milliseconds(TimeSpan time) => time.TotalMilliseconds.ToString("0", CultureInfo.InvariantCulture);
}
