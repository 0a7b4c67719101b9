using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.LoadBalancer.Hosting;
using GaleLb.LoadBalancer.Local;
using GaleLb.Platform.Credentials;
using GaleLb.Rpc.Client;
using GaleLb.Rpc.Security;
using GaleLb.Rpc.Server;
using Grpc.Core;
using Grpc.Health.V1;
using Grpc.HealthCheck;
using Microsoft.Extensions.Logging.Abstractions;

namespace GaleLb.LoadBalancer.Tests.Support;

/// <summary>The REST API and the node port of a replica with a cluster key, on loopback.</summary>
internal sealed class KeyedReplica : IAsyncDisposable
{
    private readonly List<IDisposable> _channels = [];
    private RpcServer? _nodes;

    public string Folder { get; } = Directory.CreateTempSubdirectory("galelb-key-").FullName;

    public ManualTime Time { get; } = new();

    public ApiHarness Api { get; private set; } = null!;

    public SecurityModule Security { get; private set; } = null!;

    public TaskCompletionSource<string> Refused { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public ReplicaIdentity Identity => new(IPEndPoint.Parse(SoleReplica.Address), [$"{_nodes?.EndPoints[0]}"], "127.0.0.1:5555", "1.0");

    /// <summary>Returns the path of a key, which is created at its first use.</summary>
    public string Key(string name)
    {
        string path = Path.Combine(Folder, name);
        if (!File.Exists(path))
            File.WriteAllText(path, ClusterKey.Create());
        return path;
    }

    public SecurityModule Module(LoadBalancerSecurityOptions options, ReplicaFacts? facts = null) => new(
        options, Folder, Identity, new LocalInterface("lo", [new LocalAddress(IPAddress.Loopback, 8)]), facts ?? Given.NewFacts(), Time,
        NullLoggerFactory.Instance);

    public async Task StartAsync(LoadBalancerSecurityOptions options)
    {
        Api = await ApiHarness.StartAsync(new ReplicaSetup { Security = facts => Security = Module(options, facts) });
        Api.Facts.CatchUp.Publish(Api.Store.AppliedIndex);
        _nodes = new(
            new()
            {
                EndPoints = [new IPEndPoint(IPAddress.Loopback, 0)],
                Time = Time,
                Tls = Security.Tls,
                RequiresCertificate = false,
                Authorize = Security.Nodes.Check,
                TlsRefused = (_, refusal) => Refused.TrySetResult(refusal.Reason),
            },
            binder => Health.BindService(binder, new HealthServiceImpl()));
        await _nodes.StartAsync();
    }

    public async Task<string> CreateAsync(string name, string role) =>
        (await Api.SendAsync("POST", "tokens", $$"""{"name":"{{name}}","role":"{{role}}"}""")).Being(200)["token"]!;

    public async Task ReviewAsync(int seconds = 0)
    {
        Time.Advance(TimeSpan.FromSeconds(seconds));
        await Security.Monitor!.RunOnceAsync(CancellationToken.None);
    }

    /// <summary>Opens a stream to the node port. Returns a function that waits for its end.</summary>
    public async Task<Func<Task>> ConnectAsync(TlsIdentity? tls, string? token = null)
    {
        RpcChannel channel = new(new() { Host = "127.0.0.1", Port = _nodes!.EndPoints[0].Port, Tls = tls, Time = new ManualTime() });
        _channels.Add(channel);
        IAsyncStreamReader<HealthCheckResponse> answers = new Health.HealthClient(channel)
            .Watch(new(), token is null ? [] : new Metadata { { "authorization", $"Bearer {token}" } }).ResponseStream;
        (await answers.MoveNext()).Should().BeTrue();
        return () => answers.Awaiting(stream => stream.MoveNext()).Should().ThrowAsync<RpcException>();
    }

    /// <summary>Connects as gale-node does.</summary>
    public Task<Func<Task>> JoinAsync(string token)
    {
        var authority = ClusterToken.AuthorityOf(token, "token")!;
        return ConnectAsync(TlsIdentity.OfKey(KeyNames.IdOf(authority.PublicKey), authority, own: null, Time), token);
    }

    public async ValueTask DisposeAsync()
    {
        _channels.ForEach(channel => channel.Dispose());
        if (_nodes is not null)
        {
            await _nodes.DisposeAsync();
            await Api.DisposeAsync();
        }

        Directory.Delete(Folder, recursive: true);
    }
}
