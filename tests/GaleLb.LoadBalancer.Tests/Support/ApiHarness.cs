using System.Net;
using System.Text;
using System.Text.Json;
using GaleLb.Configuration.Options;
using GaleLb.DataPlane;
using GaleLb.DataPlane.Flows;
using GaleLb.Decisions.Serving;
using GaleLb.LoadBalancer.Access;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Findings;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.LoadBalancer.Hosting;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Nodes;
using GaleLb.LoadBalancer.Nodes.Discovery;
using GaleLb.LoadBalancer.Nodes.Heartbeats;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Records;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.LoadBalancer.Rest.Watching;
using GaleLb.LoadBalancer.Traffic;
using GaleLb.Rpc.Security;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;

namespace GaleLb.LoadBalancer.Tests.Support;

/// <summary>
/// The REST API of one replica on loopback. It uses real HTTP and the real state machine. Everything behind them answers immediately.
/// </summary>
internal sealed class ApiHarness : IAsyncDisposable
{
    public const ushort ControlPort = 5555;

    /// <summary>The data directory of a replica that needs none. Nobody can create it, since it is below a file.</summary>
    private static readonly string UnusableDirectory = Path.Combine(typeof(ApiHarness).Assembly.Location, "data");

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private bool _isDisposed;

    private ApiHarness(WatchOptions watching, ApiTokens? tokens, TlsIdentity? tls, ReplicaSetup setup)
    {
        Refusals = new Refusals(new ManualTime(), Told);
        Store = new StateStore(new LogClock(Time));
        Store.Clock.Run(true);
        Replica = new SoleReplica(Store);
        DataPlaneOptions options = new()
        {
            MemberId = "m",
            PublicInterface = "pub",
            PrivateInterface = "priv",
            XdpMode = XdpMode.Off,
            MovesAddresses = true,
            RoutesAddresses = setup.RoutesAddresses,
            ControlPorts = [ControlPort],
            ProtectedPorts = [22],
        };
        DataPlane = new ScriptedDataPlane(new MemoryDataPlane(options, Time));
        ReplicaIdentity identity = new(IPEndPoint.Parse(SoleReplica.Address), [SoleReplica.Address], "10.98.2.1:5555", "1.0")
        {
            IsWitness = setup.IsWitness,
        };
        PeerNetwork network = new(identity, new PeerDirectory(), tls: null, Time, NullLogger<PeerNetwork>.Instance);
        LoadBalancerOptions file = SampleOptions.Of();
        file = file with
        {
            PublicInterface = file.PublicInterface with { Failover = setup.Failover },
            Quorum = file.Quorum with { DataDirectory = setup.DataDirectory ?? UnusableDirectory },
            ConnectionLog = file.ConnectionLog with { Output = RecordOutput.None },
            Security = file.Security with { SecretsDirectory = setup.SecretsDirectory ?? file.Security.SecretsDirectory },
        };
        Environment = new ScriptedEnvironment(Replica, network, Time) { WhileAsking = () => Time.Advance(TimeSpan.FromSeconds(1)) };
        Context = new ReplicaContext
        {
            Identity = identity,
            File = new FileSettings(file),
            OnDisk = new FileOnDisk("/nonexistent", file),
            // The findings have a clock of their own, so that they do not become stale.
            Facts = new ReplicaFacts(Store, new ManualTime()),
            Replica = Replica,
            Network = network,
            DataPlane = DataPlane,
            PlaneOptions = options,
            Environment = Environment,
            Time = Time,
            Logging = NullLoggerFactory.Instance,
        };
        SecurityModule? keyed = setup.Security?.Invoke(Facts);
        RestOptions rest = new()
        {
            Listeners = [new ApiListener(new IPEndPoint(IPAddress.Loopback, 0), tls)],
            Access = keyed?.Api ?? WithoutKey.Api(tokens, tls is not null, Refusals, Facts),
            Refusals = Refusals,
            Certificate = () => Certificate,
            IsOpenedByKey = setup.IsOpenedByKey,
            ChecksTimeout = TimeSpan.Zero,
            Watching = watching,
            Threads = Threads,
            Connections = new(setup.KeptConnections),
        };
        Authorize(rest.Access.Local);
        Modules = new ReplicaModules(Context, keyed ?? WithoutKey.Module(identity, Facts), rest);
        Modules.Cluster.Connect(Modules.Report);
        Facts.Paths.Publish([], [(new("default", null, "node-1"), new(Begun: 3, Answered: 2, Completed: 1))]);
        if (setup.IsBootstrapped)
            Replica.Found(Context.File.Cluster);
    }

    public ManualTime Time { get; } = new();

    public ReplicaContext Context { get; }

    public ReplicaFacts Facts => Context.Facts;

    public ScriptedEnvironment Environment { get; }

    public ReplicaModules Modules { get; }

    /// <summary>The log messages about rejected callers.</summary>
    public ToldLogger<Refusals> Told { get; } = new();

    public Refusals Refusals { get; }

    /// <summary>The result of the certificate check, or null if the replica has no certificate.</summary>
    public CertificateHealth? Certificate { get; set; }

    public Recovery Recovery => Modules.Cluster.Recovery;

    public RequestThreads Threads { get; } = new();

    public FitnessView Fitness
    {
        get => Facts.Fitness.View;
        set => Facts.Fitness.Publish(value);
    }

    public FindingsView Findings
    {
        get => Facts.Findings.View;
        set => Facts.Findings.Publish(value);
    }

    public CommandProposer Proposer => Modules.Cluster.Proposer;

    public PeerDirectory Directory => Network.Directory;

    /// <summary>A network that opens no connections. Tests use it to simulate handshakes of other replicas.</summary>
    public PeerNetwork Network => Context.Network;

    public ReplicaParts Parts => Modules.Findings.Parts;

    /// <summary>A data plane that returns the answers that a test sets, instead of those of a kernel.</summary>
    public ScriptedDataPlane DataPlane { get; }

    /// <summary>This component is not started. Tests run its rounds explicitly.</summary>
    public SourceFollower Sources => Modules.Nodes.Sources;

    public ControllerReports Controllers => Modules.Cluster.Controllers;

    public NodeAccess Access => Modules.Nodes.Access;

    public LocalNodes LocalNodes => Modules.Nodes.LocalNodes;

    public StateStore Store { get; }

    public SoleReplica Replica { get; }

    /// <summary>This component is not started. Tests reconcile explicitly.</summary>
    public TableReconciler Tables => Modules.Plane.Tables;

    /// <summary>This component is not started. Tests run its check explicitly.</summary>
    public DivergenceMonitor Digests => Modules.Cluster.Digests;

    /// <summary>Tests measure explicitly.</summary>
    public CapacityMonitor Capacity => Modules.Plane.Capacity;

    /// <summary>This component is not started, and has no output.</summary>
    public ConnectionLog Records => Modules.Plane.Records;

    public ClusterState State => Store.State;

    public WatchHub Watchers => Modules.Rest.Watchers;

    public IEnumerable<RouteEndpoint> Routes =>
        Modules.Rest.Server!.Services.GetRequiredService<EndpointDataSource>().Endpoints.OfType<RouteEndpoint>();

    public Uri Address => new(Modules.Rest.Server!.Urls.Single());

    public static Task<ApiHarness> StartAsync() => StartAsync(new WatchOptions());

    public static Task<ApiHarness> StartAsync(ReplicaSetup setup) => StartAsync(new WatchOptions(), setup: setup);

    public static async Task<ApiHarness> StartAsync(
        WatchOptions watching, ApiTokens? tokens = null, TlsIdentity? tls = null, ReplicaSetup? setup = null)
    {
        ApiHarness harness = new(watching, tokens, tls, setup ?? new ReplicaSetup());
        await harness.Modules.Rest.StartAsync();
        return harness;
    }

    /// <summary>Applies the first of two bootstrap entries, as for a file that needs a later state version.</summary>
    public void BeginBootstrap()
    {
        Bootstrap first = new(new ClusterId(0xC1), 42, Context.File.Cluster);
        Replica.Apply(new CommandEnvelope(first) { Origin = Bootstrap.PartialOrigin }).IsOk.Should().BeTrue();
        Replica.Apply(new RaiseStateVersion(ClusterState.StateVersionMax)).IsOk.Should().BeTrue();
    }

    /// <summary>Registers the nodes node-1 to node-n and makes them routable.</summary>
    public ApiHarness WithRoutable(int nodes)
    {
        for (int i = 1; i <= nodes; i++)
        {
            string name = $"node-{i}";
            NodeDescription description = new(1, IPAddress.Parse($"10.98.2.{100 + i}"), 0, 100, []);
            Replica.Apply(new NodeRegister(name, LogIndex.Zero, description, Serving: true)).IsOk.Should().BeTrue();
            Replica.Apply(new NodeRoutable(name, State.FindNode(name)!.LastChange)).IsOk.Should().BeTrue();
        }

        return this;
    }

    /// <summary>Lets all nodes pass the first check of a new service.</summary>
    public void PassChecks(string service) => Replica.Apply(
        new ServiceChecked(service, State.Services[service].CheckChange, [.. State.Nodes.Values.Select(node => node.Place!.Index)]))
        .IsOk.Should().BeTrue();

    /// <summary>Stores a handshake of another replica that has just happened. No connection is opened.</summary>
    public void Meet(Rpc.V1.Introduction theirs, string? refusal = null)
    {
        Time.Advance(TimeSpan.FromMilliseconds(1));
        Directory.Update(theirs.Address, p => p with { Introduction = theirs, IntroducedAt = Time.GetTimestamp(), Refusal = refusal });
    }

    /// <summary>Lets the data plane count open TCP connections of services to nodes, at the target port of each service.</summary>
    public void Open(params (string Service, string Node, long Connections)[] counts)
    {
        Tables.Release();
        Tables.Reconcile();
        ForwardingTable table = Tables.View.Table;
        DataPlane.Census = FlowCensus.Empty with
        {
            Targets = counts.ToDictionary(
                count =>
                {
                    ServiceRow service = table.Services.First(row => row.Name == count.Service);
                    NodeRow node = table.Nodes.Single(row => row.Name == count.Node);
                    return new FlowTarget(service.Id, node.Index, node.Generation, Protocol.Tcp, service.Definition.TargetPort);
                },
                count => new FlowCount(count.Connections, count.Connections)),
        };
    }

    /// <summary>Uses a token for all further requests, in place of the local one; null for none.</summary>
    public void Authorize(string? token) => _http.DefaultRequestHeaders.Authorization = token is null ? null : new("Bearer", token);

    public Task<ApiAnswer> GetAsync(string path) => SendAsync("GET", path);

    public async Task<ApiAnswer> SendAsync(string method, string path, string? body = null, string? ifMatch = null, string? key = null)
    {
        using HttpRequestMessage request = new(new HttpMethod(method), new Uri(Address, "/api/v1/" + path));
        if (body is not null)
            request.Content = new StringContent(body, Encoding.UTF8, "application/json");
        if (ifMatch is not null)
            request.Headers.TryAddWithoutValidation("If-Match", ifMatch);
        if (key is not null)
            request.Headers.Add("Idempotency-Key", key);
        using HttpResponseMessage response = await _http.SendAsync(request);
        byte[] bytes = await response.Content.ReadAsByteArrayAsync();
        JsonElement json = JsonDocument.Parse(bytes).RootElement;
        DescribedAnswers.Check(method, "/api/v1/" + path, (int)response.StatusCode, json)
            .Should().BeNull("answers are as the OpenAPI document says");
        return new ApiAnswer((int)response.StatusCode, response.Headers.ETag?.Tag, response.Headers.RetryAfter?.Delta, json);
    }

    /// <summary>Sends a request without any changes, for tests that check headers.</summary>
    /// <param name="path">The path from the root.</param>
    /// <param name="content">The body, or null for none.</param>
    /// <param name="headers">The headers exactly as a client sends them, valid or not.</param>
    public async Task<HttpResponseMessage> SendRawAsync(
        string method, string path, HttpContent? content = null, params (string Name, string Value)[] headers)
    {
        using HttpRequestMessage request = new(new HttpMethod(method), new Uri(Address, path)) { Content = content };
        foreach ((string name, string value) in headers)
            request.Headers.TryAddWithoutValidation(name, value);
        return await _http.SendAsync(request);
    }

    /// <summary>Opens an event stream. Fails if the answer is not a stream.</summary>
    public async Task<EventReader> WatchAsync(string path, string? lastEventId = null)
    {
        using HttpRequestMessage request = new(HttpMethod.Get, new Uri(Address, "/api/v1/" + path));
        if (lastEventId is not null)
            request.Headers.Add("Last-Event-ID", lastEventId);
        HttpResponseMessage response = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        response.Content.Headers.ContentType!.MediaType.Should().Be("text/event-stream");
        return new EventReader(response);
    }

    public Task<string> GetMetricsAsync() => _http.GetStringAsync(new Uri(Address, "/metrics"));

    public async ValueTask DisposeAsync()
    {
        if (_isDisposed)
            return;
        _isDisposed = true;
        _http.Dispose();
        await Modules.DisposeAsync();
        DataPlane.Dispose();
    }
}

/// <summary>The kind of replica behind an <see cref="ApiHarness"/>.</summary>
internal sealed record ReplicaSetup(
    bool IsBootstrapped = true, bool IsWitness = false, bool RoutesAddresses = false, string? DataDirectory = null,
    AddressFailover Failover = AddressFailover.None, int KeptConnections = 4096,
    Func<ReplicaFacts, SecurityModule>? Security = null, bool IsOpenedByKey = false, string? SecretsDirectory = null);

/// <summary>An answer of the API. <paramref name="Json"/> is always an object.</summary>
internal sealed record ApiAnswer(int Status, string? ETag, TimeSpan? RetryAfter, JsonElement Json)
{
    /// <summary>
    /// Returns a field as text: strings without quotes, all other values as JSON. Returns null if the field does not exist.
    /// </summary>
    public string? this[string name] => Json.TryGetProperty(name, out JsonElement value)
        ? value.ValueKind == JsonValueKind.String ? value.GetString() : value.GetRawText()
        : null;

    /// <summary>Returns a field of each item of a list as text. The text of null is empty.</summary>
    public string[] Column(string list, string field) =>
        [.. Json.GetProperty(list).EnumerateArray().Select(item => item.GetProperty(field).ToString())];

    /// <summary>Fails the test and shows the whole answer if it has another status.</summary>
    public ApiAnswer Being(int status)
    {
        Status.Should().Be(status, "{0}", Json.GetRawText());
        return this;
    }
}
