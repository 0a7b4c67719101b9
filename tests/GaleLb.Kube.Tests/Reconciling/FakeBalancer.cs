using System.Net;
using System.Net.Http.Json;
using System.Text.Json;
using GaleLb.Api;
using GaleLb.Kube.Reconciling;
using GaleLb.Kube.Tests.Planning;

namespace GaleLb.Kube.Tests.Reconciling;

/// <summary>The part of GaleLB's REST API that gale-kube uses, for the group prod.</summary>
/// <param name="writes">Gets a line for each change of the group.</param>
internal sealed class FakeBalancer(TestCluster cluster, List<string> writes) : HttpMessageHandler
{
    private ulong _index = 1;
    private ulong? _groupIndex;
    private ulong _claimsIndex;
    private bool _passes = true;

    public GroupRequest Group { get; private set; } = new([], []);
    public bool IsLeader { get; set; } = true;
    public uint? StateVersion { get; set; } = State.ClusterState.StateVersionMax;
    public string[] Networks { get; set; } = ["10.0.0.0/24", "fd00::/64"];

    /// <summary>The status of all writes; null if they work.</summary>
    public HttpStatusCode? Failure { get; set; }

    /// <summary>The name of a service or a new node whose changes are rejected.</summary>
    public string? Rejects { get; set; }

    public IReadOnlyList<ClaimDocument> Claims { get; private set; } = [];

    /// <summary>Whether a binding is listed among the writes.</summary>
    public bool ListsBindings { get; set; }

    /// <summary>False shows the services as gale-kube 0.4.0 has stored them.</summary>
    public bool ShowsNotes { get; set; } = true;

    /// <summary>Whether services need assigned addresses, as with a token that names pools.</summary>
    public bool NeedsAssignments { get; set; }

    public string? Controller { get; private set; }
    public bool IsControllerAtWork { get; set; }
    public bool KnowsToken { get; set; } = true;
    public bool HasLeader { get; set; } = true;
    public FindingDocument[] Findings { get; set; } = [];
    public PoolDocument[] Pools { get; set; } = [new() { Name = "public", Addresses = ["203.0.113.0/24"] }];

    /// <summary>The pools of the last claims.</summary>
    public IReadOnlyList<string>? AskedPools { get; private set; }

    /// <summary>The identity and the body of the last report.</summary>
    public string? Report { get; private set; }

    public int Requests { get; private set; }

    public int Puts { get; private set; }

    /// <summary>The number of requests that wait for the kernels of all replicas.</summary>
    public int Waits { get; private set; }

    /// <summary>Whether nodes pass their checks.</summary>
    public bool Passes
    {
        get => _passes;
        set => (_passes, _index) = (value, _index + 1);
    }

    /// <summary>Changes the group as somebody else would.</summary>
    public void Replace(GroupRequest group) => (Group, _groupIndex) = (group, ++_index);

    /// <summary>Changes the addresses as somebody else would.</summary>
    public void Claim(IReadOnlyList<ClaimDocument> claims) => (Claims, _claimsIndex) = (claims, _claimsIndex + 1);

    public void Bind(string? controller) => (Controller, _groupIndex, _claimsIndex) = (controller, ++_index, _claimsIndex + 1);

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        string body = request.Content is null ? "" : await request.Content.ReadAsStringAsync(cancellationToken);
        Requests++;
        Waits += request.RequestUri!.Query.Contains("wait=applied") ? 1 : 0;
        Puts += request.Method == HttpMethod.Put ? 1 : 0;
        string? caller = request.Headers.TryGetValues(BindingRequest.Header, out IEnumerable<string>? values) ? values.Single() : null;
        return $"{request.Method} {request.RequestUri.AbsolutePath}" switch
        {
            _ when !KnowsToken => Problem(HttpStatusCode.Unauthorized),
            ['P', ..] when Failure is { } failure => Problem(failure),
            "GET /status" => Ok(new StatusDocument
            {
                Raft = new() { Role = IsLeader ? "leader" : "follower", AppliedIndex = _index, LeaderContact = HasLeader },
                Replica = new() { StateVersion = StateVersion },
                Health = new() { Findings = Findings },
                DataPlane = new()
                {
                    Interfaces = [new() { Side = "public", Networks = ["10.9.0.0/24"] }, new() { Side = "private", Networks = Networks }],
                },
            }),
            "GET /groups/prod" => _groupIndex is { } index
                ? Ok(new GroupDocument
                {
                    Index = index,
                    Controller = Controller,
                    Services = [.. Group.Services!.Select(service => service.Name!)],
                    Nodes = [.. Group.Nodes!.Select(node => node.Name!)],
                })
                : Problem(HttpStatusCode.NotFound),
            "GET /pools" => Ok(new PoolsDocument { Pools = Pools }),
            "GET /addresses" => Ok(new AddressesDocument { Addresses = [new() { Address = "203.0.113.1", HolderAddress = "holder" }] }),
            "GET /services" => Ok(new ServicesDocument { Total = Group.Services!.Count, Services = [.. Group.Services.Select(Describe)] }),
            "GET /groups/prod/addresses" => Ok(new AssignmentsDocument { Addresses = [.. Claims.Select(Describe)], Index = _claimsIndex }),
            "PUT /groups/prod/addresses" => Put(request, JsonSerializer.Deserialize(body, BalancerJson.Default.ClaimsRequest)!),
            "PUT /groups/prod/binding" => Bind(request, caller),
            "PUT /groups/prod/controller" => Ok(new ControllerDocument { Problem = Report = $"{caller} {body}" }),
            "PUT /groups/prod" => Put(request, JsonSerializer.Deserialize(body, BalancerJson.Default.GroupRequest)!),
            var other => Group.Nodes!.SingleOrDefault(node => other == $"GET /nodes/{node.Name}") is { } node
                ? Ok(new NodeDocument { Id = node.Name!, Address = node.Address!, Weight = node.Weight ?? 1 })
                : throw new InvalidOperationException(other),
        };
    }

    private static HttpResponseMessage Ok<T>(T document) =>
        new(HttpStatusCode.OK) { Content = JsonContent.Create(document, options: BalancerJson.Default.Options) };

    private static HttpResponseMessage Problem(HttpStatusCode status, string? field = null) => new(status)
    {
        Content = JsonContent.Create(new ProblemDocument { Detail = "no", Field = field }, options: BalancerJson.Default.Options),
    };

    private static string Text<T>(T value) => JsonSerializer.Serialize(value, BalancerJson.Default.Options);

    private ServiceDocument Describe(ServiceRequest service) => new()
    {
        Name = service.Name!,
        Addresses = service.Addresses!,
        Port = service.Port!.Value.Number,
        Protocol = service.Protocol!,
        Forwarding = service.Forwarding!,
        Hash = service.Hash!,
        TargetPort = service.TargetPort ?? service.Port.Value.Number,
        TargetPortSet = service.TargetPort is not null,
        ProxyProtocol = service.ProxyProtocol == true,
        SynCookies = service.SynCookies,
        Note = ShowsNotes ? service.Note : null,
        Allow = service.Allow!,
        Check = service.Check,
        BackupNodes = service.BackupNodes ?? [],
        Policy = new() { Nodes = service.Nodes!, FlowGrace = service.FlowGrace },
        Nodes = Passes && service.Nodes![0].Name != "(none)" ? 1 : 0,
    };

    private AssignmentDocument Describe(ClaimDocument claim) => new()
    {
        Key = claim.Key,
        Address = claim.Address ?? "",
        Family = claim.Family,
        Services = [.. Group.Services!.Where(service => service.Addresses!.Contains(claim.Address)).Select(service => service.Name!)],
    };

    private HttpResponseMessage Bind(HttpRequestMessage request, string? caller)
    {
        if (IsControllerAtWork)
            return Problem(HttpStatusCode.Conflict, BindingRequest.Header);
        if (!request.RequestUri!.Query.Contains("dry_run=true"))
        {
            Bind(caller);
            if (ListsBindings)
                writes.Add($"bind {caller}");
        }

        return Ok(new WriteDocument());
    }

    private HttpResponseMessage Put(HttpRequestMessage request, ClaimsRequest wanted)
    {
        AskedPools = wanted.Pools;
        if (request.Headers.IfMatch.Any(expected => expected.Tag != $"\"{_claimsIndex}\""))
            return Problem(HttpStatusCode.PreconditionFailed);
        ClaimDocument[] answers = [.. wanted.Claims!.Select(cluster.Answer)];
        if (!request.RequestUri!.Query.Contains("dry_run=true") && !answers.SequenceEqual(Claims))
            Claim(answers);
        return Ok(new WriteDocument { Addresses = answers, Index = _claimsIndex });
    }

    private HttpResponseMessage Put(HttpRequestMessage request, GroupRequest wanted)
    {
        if (request.Headers.IfMatch.SingleOrDefault()?.Tag != (_groupIndex is null ? null : $"\"{_groupIndex}\""))
            return Problem(HttpStatusCode.PreconditionFailed);
        ChangesDocument report = new() { Changes = [] };
        if (wanted.Services!.Any(service => service.Name == Rejects))
        {
            report.Rejected = [new() { Field = $"services.{Rejects}.port", Detail = "it is taken" }];
            wanted = wanted with
            {
                Services = [.. wanted.Services!.Where(s => s.Name != Rejects), .. Group.Services!.Where(s => s.Name == Rejects)],
            };
        }

        if (NeedsAssignments && wanted.Services!.FirstOrDefault(s => s.Addresses!.Except(Claims.Select(c => c.Address)).Any()) is { } early)
            report.Rejected = [new() { Field = $"services.{early.Name}.addresses", Code = RejectionDocument.UnassignedAddress }];
        if (wanted.Nodes!.Any(node => node.Name == Rejects))
        {
            report.Rejected = [new() { Field = $"nodes.{Rejects}.address", Detail = "it is not allowed" }];
            wanted = wanted with { Nodes = [.. wanted.Nodes!.Where(node => node.Name != Rejects)] };
        }

        if (Text(wanted) != Text(Group))
            report.Changes = [new() { Summary = "changed" }];
        if (report.Changes.Count > 0 && !request.RequestUri!.Query.Contains("dry_run=true"))
        {
            Replace(wanted);
            writes.Add($"group {string.Join(", ", wanted.Services!.Select(s => $"{s.Name} {s.Forwarding} {s.Nodes![0].Name}"))}".Trim());
        }

        return Ok(new WriteDocument { Index = _groupIndex ?? 0, Report = report });
    }
}
