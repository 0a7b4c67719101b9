using System.Collections.Immutable;
using System.Net;
using System.Net.Http.Json;
using GaleLb.Api;
using GaleLb.Decisions.Pools;
using GaleLb.Kube.Model;
using GaleLb.Kube.Planning;
using GaleLb.Kube.Reconciling;
using GaleLb.Kube.Tests.Planning;
using GaleLb.Platform;
using GaleLb.State;
using GaleLb.State.Nodes;
using GaleLb.State.Pools;

namespace GaleLb.Kube.Tests.Reconciling;

/// <summary>The writers of the group and of statuses, with GaleLB's real choice of addresses. Each round has new writers.</summary>
internal sealed class AddressFixture : DelegatingHandler
{
    public const string Net = "203.0.113.";

    private readonly ManualTime _time = new();
    private PoolState _pools = PoolState.Empty;

    public AddressFixture()
    {
        Cluster.Options = Cluster.Options with { Pools = ["public", "other"] };
        InnerHandler = Balancer = new FakeBalancer(Cluster, Writes);
        SetPublicPool(1, 9);
    }

    public TestCluster Cluster { get; } = new();
    public FakeBalancer Balancer { get; }
    public List<string> Writes { get; } = [];
    public IEnumerable<string> Keys => _pools.Assigned.Values.Select(assigned => assigned.Key);

    public void SetPublicPool(int first, int last, string name = "public") => _pools = _pools with
    {
        Defined =
        [
            new("other", [AddressRange.Parse($"{Net}21-{Net}22")]),
            new(name, [AddressRange.Parse($"{Net}{first}-{Net}{last}"), AddressRange.Parse("2001:db8::/120")]),
        ],
    };

    public void ReserveOtherPool(string space) =>
        _pools = _pools with { Defined = [_pools.Defined[0] with { Namespaces = [space] }, _pools.Defined[1]] };

    /// <summary>Returns the action that restores the group and its addresses.</summary>
    public Action Backup()
    {
        (PoolState pools, GroupRequest group) = (_pools, Balancer.Group);
        return () =>
        {
            _pools = pools with { Defined = _pools.Defined };
            Balancer.Replace(group);
        };
    }

    public void Add(string name, int port, params string[] annotations) =>
        Cluster.Add(name, spec => spec.Ports = [TestCluster.Port(port)], annotations);

    /// <summary>Gives a Service the status that another load balancer leaves.</summary>
    public void SetStatus(string name, params string[] addresses) => Cluster.Put(
        Cluster[name] with { Status = new() { LoadBalancer = new() { Ingress = [.. addresses.Select(one => new Ingress(one, "VIP"))] } } });

    /// <summary>Leaves the status of a release that notes no requests.</summary>
    public void ForgetRequests(string name) => Cluster.Put(Cluster[name] with
    {
        Status = Cluster[name].Status with { Conditions = [.. Cluster[name].Status.Conditions.Where(c => c.Type == Condition.Ready)] },
    });

    public string Published(string name) => string.Join(',', Cluster[name].Status.LoadBalancer.Ingress.Select(ingress => ingress.Ip));

    public ServiceRequest? Definition(string name) =>
        Balancer.Group.Services!.SingleOrDefault(service => new GroupNames("prod").ServiceOf(service.Name!) == TestCluster.KeyOf(name));

    public string Message(string name) => ServiceStatusPatch.FindCondition(Cluster[name])!.Message;

    /// <summary>Runs until nothing is written. Returns "a 1 Served, b (7) PortInUse": an address that is not served has brackets.</summary>
    public async Task<string> SettleAsync()
    {
        for (int round = 0, before = -1; before != Writes.Count; round++)
        {
            round.Should().BeLessThan(8, "the writes must end");
            before = Writes.Count;
            await RoundAsync();
        }

        return string.Join(", ", Cluster.Snapshot.Services.Values.OrderBy(service => service.Metadata.CreationTimestamp).Select(Describe));
    }

    public async Task RoundAsync(bool writesStatuses = true)
    {
        GroupPlan plan = await CallAsync(
            (writer, view) => writer.WriteAsync(Cluster.Snapshot, view, Cluster.Segment, Cluster.Unsettled, CancellationToken.None));
        if (writesStatuses)
        {
            await new StatusWriter(new FakeKubernetes(Cluster, Writes), new LineLog(TextWriter.Null, _time), _time).WriteAsync(
                [.. plan.Services.Select(one => new Publication(one.Service, one.Ingress, one.Verdict))], [], CancellationToken.None);
        }
    }

    public Task<GroupPlan> PlanAsync() =>
        CallAsync((writer, view) => writer.PlanAsync(Cluster.Snapshot, view, Cluster.Segment, CancellationToken.None));

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        if (request.RequestUri!.AbsolutePath != "/groups/prod/addresses")
            return await base.SendAsync(request, cancellationToken);
        if (request.Content is null)
            return Ok(new AssignmentsDocument { Addresses = [.. _pools.Assigned.Values.Select(Describe)] });
        ClaimsRequest wanted = (await request.Content.ReadFromJsonAsync(BalancerJson.Default.ClaimsRequest, cancellationToken))!;
        AddressClaim[] claims = [.. wanted.Claims!.Select(claim => new AddressClaim(claim.Key!, claim.Family == "ipv6")
        {
            Pool = claim.Pool,
            Address = Parse(claim.Address),
            Preferred = Parse(claim.Preferred),
        })];
        ClusterState state = ClusterState.Empty with { Pools = _pools };
        AddressUsers users = new(state, ImmutableDictionary<IpKey, string>.Empty);
        ImmutableArray<ClaimResult> results = ClaimPlanner.Plan(state, users, "prod", wanted.Pools!, claims).Results;
        if (!request.RequestUri.Query.Contains("dry_run=true"))
            Assign(results.Select(one => one.Assignment).OfType<PoolAssignment>().ToImmutableSortedDictionary(a => a.Address, a => a));
        return Ok(new WriteDocument { Addresses = [.. results.Select(Describe)] });
    }

    private static IpKey? Parse(string? text) => text is null ? null : IpKey.Of(IPAddress.Parse(text));

    private static HttpResponseMessage Ok<T>(T document) =>
        new(HttpStatusCode.OK) { Content = JsonContent.Create(document, options: BalancerJson.Default.Options) };

    private async Task<GroupPlan> CallAsync(Func<GroupWriter, BalancerView, Task<GroupPlan>> call)
    {
        using HttpClient http = new(this, disposeHandler: false) { BaseAddress = new Uri("http://replica.invalid/") };
        BalancerClient client = new(http, "prod", _time);
        GroupWriter writer = new(Cluster.Options, client, new LineLog(TextWriter.Null, _time), _time);
        return await call(writer, await client.ReadAsync(0, CancellationToken.None));
    }

    private void Assign(ImmutableSortedDictionary<IpKey, PoolAssignment> next)
    {
        if (!next.Values.SequenceEqual(_pools.Assigned.Values))
            Writes.Add("claims");
        _pools = _pools with { Assigned = next, Freed = [.. _pools.Freed.Concat(_pools.Of("prod")).ExceptBy(next.Keys, a => a.Address)] };
    }

    private string Describe(Service service)
    {
        string name = service.Metadata.Key.ToString(), published = Published(name);
        bool isServed = Definition(name) is { } definition && string.Join(',', definition.Addresses!) == published;
        return $"{name} {(isServed ? published : $"({published})")} {ServiceStatusPatch.FindCondition(service)?.Reason}"
            .Replace("default/", "").Replace(Net, "").Trim();
    }

    private ClaimDocument Describe(ClaimResult result) => new()
    {
        Key = result.Claim.Key,
        Family = result.Claim.V6 ? "ipv6" : "ipv4",
        Address = result.Assignment?.Address.ToAddress().ToString(),
        Pool = result.Assignment is { } assigned ? _pools.PoolOf(assigned) : null,
        Refusal = result.Refusal,
    };

    private AssignmentDocument Describe(PoolAssignment assigned) => new()
    {
        Key = assigned.Key,
        Family = assigned.Address.V6 ? "ipv6" : "ipv4",
        Address = assigned.Address.ToAddress().ToString(),
        Pool = _pools.PoolOf(assigned),
        Services = [.. Balancer.Group.Services!.Where(s => s.Addresses!.Any(one => Parse(one) == assigned.Address)).Select(s => s.Name!)],
    };
}
