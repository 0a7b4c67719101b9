using System.Collections.Immutable;
using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;
using GaleLb.Api;
using GaleLb.Configuration.Options;
using GaleLb.Kube.Mirroring;
using GaleLb.Kube.Model;
using GaleLb.Kube.Planning;

namespace GaleLb.Kube.Tests.Planning;

/// <summary>The objects of a cluster with four workers, and what GaleLB would answer to its claims.</summary>
internal sealed class TestCluster
{
    private int _version;

    public TestCluster()
    {
        for (int i = 1; i <= 4; i++)
            AddNode($"w{i}", $"10.0.0.{i}", $"fd00::{i}");
    }

    public KubeOptions Options { get; set; } = new() { Group = "prod", Pools = ["public"] };
    public ClusterSnapshot Snapshot { get; set; } = new([], [], []);
    public IPNetwork[] Segment { get; } = [IPNetwork.Parse("10.0.0.0/24"), IPNetwork.Parse("fd00::/64")];
    public HashSet<string> Present { get; } = [];
    public HashSet<ObjectKey> Unsettled { get; } = [];
    public int Room { get; set; } = 512;
    public Rejections Rejections { get; set; } = Rejections.None;

    /// <summary>Claims without an entry get one with the address that they ask for, or with a new one.</summary>
    public Dictionary<(string Key, string Family), ClaimDocument> Answers { get; } = [];

    public ImmutableArray<DesiredService> Admitted => Admit().Services;
    public IReadOnlyList<ClaimRequest> Claims => [.. Admit().Claims.Select(claim => claim.Request)];

    public Service this[string name] => Snapshot.Services[KeyOf(name)];

    /// <param name="name">As "web" or "shop/web".</param>
    public static ObjectKey KeyOf(string name) => name.Split('/') is [var space, var own] ? new(space, own) : new("default", name);

    /// <param name="annotations">As "pool=public". A name without a prefix gets that of GaleLB.</param>
    public static Dictionary<string, string> AnnotationsOf(IEnumerable<string> annotations) => annotations
        .Select(text => text.Split('=', 2)).ToDictionary(pair => (pair[0].Contains('/') ? "" : KnownKeys.Prefix) + pair[0], p => p[1]);

    public static ServicePort Port(int port, string protocol = "TCP") =>
        new() { Port = port, Protocol = protocol, Name = $"{protocol}-{port}", NodePort = 30000 + port };

    public KubeNode AddNode(string name, params string[] addresses)
    {
        KubeNode node = new()
        {
            Metadata = NewMeta(name) with { Namespace = "" },
            Status = new() { Addresses = [new("Hostname", name), .. addresses.Select(address => new NodeAddress("InternalIP", address))] },
        };
        Snapshot = Snapshot with { Nodes = Snapshot.Nodes.SetItem(node.Metadata.Key, node) };
        return node;
    }

    public KubeNode Node(string name) => Snapshot.Nodes[new ObjectKey("", name)];

    /// <summary>Adds a Service with port 80 and a pod on w1.</summary>
    /// <param name="annotations">As "pool=public", without the prefix.</param>
    public Service Add(string name, Action<ServiceSpec>? change = null, params string[] annotations)
    {
        Service service = new()
        {
            Metadata = NewMeta(name) with { Annotations = AnnotationsOf(annotations) },
            Spec = new() { Type = "LoadBalancer", LoadBalancerClass = "galelb.io/lb", IpFamilies = ["IPv4"], Ports = [Port(80)] },
        };
        change?.Invoke(service.Spec);
        Put(service);
        SetPods(name, "w1");
        return this[name];
    }

    /// <summary>Stores a Service under a new version.</summary>
    public Service Put(Service service)
    {
        service = service with { Metadata = service.Metadata with { ResourceVersion = $"{++_version}" } };
        Snapshot = Snapshot with { Services = Snapshot.Services.SetItem(service.Metadata.Key, service) };
        return service;
    }

    /// <summary>Stores an object as a mirror does that has seen no former version of it.</summary>
    public void Receive(JsonNode json, Type type)
    {
        Snapshot = type.Name switch
        {
            nameof(Service) => Snapshot with { Services = Take(ResourceKinds.Services, Snapshot.Services) },
            nameof(EndpointSlice) => Snapshot with { Slices = Take(ResourceKinds.Slices, Snapshot.Slices) },
            _ => Snapshot with { Nodes = Take(ResourceKinds.Nodes, Snapshot.Nodes) },
        };

        ImmutableDictionary<ObjectKey, T> Take<T>(ResourceKind<T> kind, ImmutableDictionary<ObjectKey, T> objects)
            where T : class, IKubeObject
        {
            T item = json.Deserialize(kind.Type)!.Object;
            return kind.IsKey(item.Metadata.Key) ? objects.SetItem(item.Metadata.Key, item) : objects;
        }
    }

    /// <summary>Replaces all annotations of a Service.</summary>
    public void Annotate(string name, params string[] annotations) =>
        Put(this[name] with { Metadata = this[name].Metadata with { Annotations = AnnotationsOf(annotations) } });

    public void Remove(string name) => Snapshot = Snapshot with { Services = Snapshot.Services.Remove(KeyOf(name)) };

    /// <summary>Gives a Service the status that it has while it is served.</summary>
    public void Publish(string name, string address, string mode = "Proxy") => Put(this[name] with
    {
        Status = new()
        {
            LoadBalancer = new() { Ingress = [new(address, mode)] },
            Conditions = [new() { Type = ServiceStatusPatch.ConditionType, Status = "True", Reason = "Served" }],
        },
    });

    /// <param name="pods">The node of each pod; "w1 terminating" and "w1 starting" are not ready.</param>
    public void SetPods(string name, params string[] pods)
    {
        foreach (string family in this[name].Spec.IpFamilies)
        {
            PutSlice(name, $"{name}-{family}", new EndpointSlice
            {
                AddressType = family,
                Ports = [.. this[name].Spec.Ports.Select(port => new EndpointPort(port.Name))],
                Endpoints = [.. pods.Select(pod => pod.Split(' ')).Select((words, i) => new Endpoint
                {
                    Addresses = [$"{family}-{i}"],
                    NodeName = words[0],
                    Conditions = new(words.Length == 1, words is not [_, "starting"], words is [_, "terminating"]),
                })],
            });
        }
    }

    /// <summary>Replaces the IPv4 slice of a Service, or adds one with another name.</summary>
    public void SetSlice(string service, string json, string suffix = "IPv4") =>
        PutSlice(service, $"{service}-{suffix}", JsonSerializer.Deserialize(json, KubeJson.Default.EndpointSlice)!);

    public ClaimDocument Answer(ClaimRequest claim)
    {
        (string key, string family) = (claim.Key!, claim.Family!);
        if (!Answers.ContainsKey((key, family)))
        {
            string next = family == "ipv4" ? $"203.0.113.{Answers.Count + 1}" : $"2001:db8::{Answers.Count + 1}";
            Answers[(key, family)] = new()
            {
                Key = key,
                Family = family,
                Address = claim.Address ?? claim.Preferred ?? next,
                Pool = claim.Pool ?? "public",
            };
        }

        return Answers[(key, family)];
    }

    public void Refuse(string name, string refusal, string family = "ipv4", string? kept = null) => Answers[($"default/{name}", family)] =
        new() { Key = $"default/{name}", Family = family, Refusal = refusal, Address = kept, Pool = kept is null ? null : "public" };

    /// <summary>Returns the plan after GaleLB has taken the nodes.</summary>
    public GroupPlan Plan()
    {
        AddressClaims claims = new([.. Claims.Select(Answer)]);
        PlanFacts facts = new(Segment, new HashSet<string>(), Unsettled, Rejections, KeptState.None);
        HashSet<string> nodes = [.. GroupPlan.Of(Options, Snapshot, Admitted, claims, facts).Group.Nodes!.Select(node => node.Name!)];
        return GroupPlan.Of(Options, Snapshot, Admitted, claims, facts with { Nodes = nodes });
    }

    public ServicePlan Plan(string name) => Plan().Services.Single(plan => plan.Service.Metadata.Name == name);

    private Admitted Admit() => new Admission(Options).Of(
        Snapshot, new(Present.ToDictionary(name => name, name => new ServiceDocument { Name = name }), [], KeptState.None), Room);

    private void PutSlice(string service, string name, EndpointSlice slice)
    {
        slice.Metadata = NewMeta(name) with { Labels = new Dictionary<string, string> { [KnownKeys.ServiceName] = KeyOf(service).Name } };
        Snapshot = Snapshot with { Slices = Snapshot.Slices.SetItem(slice.Metadata.Key, slice) };
    }

    private ObjectMeta NewMeta(string name) => new()
    {
        Name = KeyOf(name).Name,
        Namespace = KeyOf(name).Namespace,
        Uid = $"uid-{++_version}",
        CreationTimestamp = DateTimeOffset.UnixEpoch.AddSeconds(_version),
    };
}
