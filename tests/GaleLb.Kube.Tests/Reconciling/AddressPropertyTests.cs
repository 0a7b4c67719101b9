using System.Net;
using GaleLb.Kube.Model;
using GaleLb.Kube.Planning;
using GaleLb.Kube.Tests.Planning;
using static GaleLb.Kube.Tests.Reconciling.AddressFixture;

namespace GaleLb.Kube.Tests.Reconciling;

/// <summary>No published address changes unless its owner has asked for the new one, in seeded histories of a cluster.</summary>
public sealed class AddressPropertyTests : IDisposable
{
    private const string Addresses = "galelb.io/addresses", Pool = "galelb.io/pool", Key = "galelb.io/share-address";
    private const string MetalAddresses = "metallb.io/loadBalancerIPs", MetalPool = "metallb.io/address-pool";

    private static readonly string[] Names = ["x/a", "x/b", "x/c", "x/d", "y/a", "y/b"];
    private static readonly string[] Some = [$"{Net}1", $"{Net}2", $"{Net}3", $"{Net}5", $"{Net}21", $"{Net}99"];
    private static readonly (string Name, string[] Values)[] Annotations =
    [
        (Addresses, Some), (MetalAddresses, Some), (Pool, ["public", "other"]), (MetalPool, ["public", "other"]), (Key, ["k"]),
        (Key, ["k", "j"]), ("metallb.io/allow-shared-ip", ["k", "k", "j"]), ("galelb.io/share-namespaces", ["x,y"]),
    ];

    private readonly AddressFixture _test = new();
    private readonly List<string> _history = [];

    /// <summary>The annotations that owners have set since their Service was last ready.</summary>
    private readonly HashSet<(string Service, string Annotation)> _asked = [];

    public static TheoryData<int> Seeds => [1, 2, 3, 10, 35, 109, 137, 150, 189];

    private TestCluster Cluster => _test.Cluster;
    private IEnumerable<string> Existing => Names.Where(name => Cluster.Snapshot.Services.ContainsKey(TestCluster.KeyOf(name)));

    public void Dispose() => _test.Dispose();

    [Theory]
    [MemberData(nameof(Seeds))]
    [Trait("Category", "Extended")]
    public async Task Write_AnyHistory_ChangesAnAddressOnlyOnRequestAndEndsNoService(int seed)
    {
        Random random = new(seed);
        await _test.SettleAsync();
        for (int step = 0; step < 100; step++)
        {
            foreach (string name in random.GetItems(Names, random.Next(1, 4)).Distinct())
                Change(name, random);
            (string Name, string Address, bool IsServed)[] before =
                [.. Existing.Select(name => (name, _test.Published(name), _test.Definition(name) is not null))];

            await InterruptAsync(random);
            _history.Add(await _test.SettleAsync());

            foreach ((string name, string address, bool wasServed) in before)
                Check(name, address, wasServed);
            Require(_test.Balancer.Group.Services!.CountBy(s => (s.Addresses![0], s.Port)).All(port => port.Value == 1), "ports differ");
            _asked.RemoveWhere(one => !Existing.Contains(one.Service) || IsReady(one.Service));
        }
    }

    private bool IsReady(string name) => ServiceStatusPatch.FindCondition(Cluster[name])!.Status == "True"
        && !_test.Message(name).Contains("expected");

    private void Require(bool holds, string what)
    {
        if (!holds)
            Assert.Fail($"Not true: {what}, after\n{string.Join('\n', _history.TakeLast(12))}");
    }

    private void Check(string name, string former, bool wasServed)
    {
        string now = _test.Published(name);
        Require(_test.Definition(name) is { } served ? served.Addresses![0] == now : !wasServed, $"{name} is served at its address");
        if (former.Length == 0 || former == now)
            return;
        Require(now.Length > 0, $"{name} has an address");
        string pool = now is $"{Net}21" or $"{Net}22" ? "other" : "public";
        bool hasPartner = Existing.Except([name]).Any(other => other[0] == name[0] && _test.Published(other) == now);
        bool[] requests =
        [
            Cluster[name].Metadata.Annotations.GetValueOrDefault(Addresses) == now, Asked(MetalAddresses) == now,
            Asked(Pool) == pool, Asked(MetalPool) == pool, Asked(Key) is not null && hasPartner,
        ];
        Require(requests.Contains(true), $"{name} has asked for {now}");

        string? Asked(string key) => _asked.Contains((name, key)) ? Cluster[name].Metadata.Annotations.GetValueOrDefault(key) : null;
    }

    /// <summary>Ends a process after it has written the claims or the group.</summary>
    private async Task InterruptAsync(Random random)
    {
        switch (random.Next(4))
        {
            case 0:
                _history.Add("only claims");
                _test.Balancer.Failure = HttpStatusCode.ServiceUnavailable;
                await Assert.ThrowsAsync<HttpRequestException>(() => _test.RoundAsync());
                _test.Balancer.Failure = null;
                break;
            case 1:
                _history.Add("no statuses");
                await _test.RoundAsync(writesStatuses: false);
                break;
        }
    }

    private void Change(string name, Random random)
    {
        switch (Existing.Contains(name) ? random.Next(12) : -1)
        {
            case -1:
                _test.Add(name, 80 + random.Next(5));
                Annotate(name, random);
                Annotate(name, random);
                if (random.Next(3) == 0)
                {
                    _test.SetStatus(name, Some[random.Next(Some.Length)]);
                    Upgrade(name);
                }

                break;
            case 0 or 1:
                Cluster.Remove(name);
                return;
            case 2:
                int first = random.Next(1, 4);
                _test.SetPublicPool(first, first + 3);
                _history.Add($"the pool begins at {first}");
                return;
            case 3:
                Annotate(name, random);
                Upgrade(name);
                break;
            default:
                Annotate(name, random);
                break;
        }

        Service service = Cluster[name];
        _history.Add($"{name} at {_test.Published(name)}:{service.Spec.Ports[0].Port} {string.Concat(service.Metadata.Annotations)}");
    }

    private void Upgrade(string name)
    {
        if (_test.Published(name).Length == 0)
            return;
        _history.Add($"upgrade of {name}");
        _test.ForgetRequests(name);
        _asked.RemoveWhere(one => one.Service == name);
        _asked.Add((name, Pool));
    }

    private void Annotate(string name, Random random)
    {
        (string key, string[] values) = Annotations[random.Next(Annotations.Length)];
        Dictionary<string, string> all = Cluster[name].Metadata.Annotations.Where(pair => pair.Value != "/").ToDictionary();
        if (!all.Remove(key) || random.Next(2) == 0)
            all[key] = random.Next(8) == 0 ? "/" : values[random.Next(values.Length)];
        Cluster.Annotate(name, [.. all.Select(pair => $"{pair.Key}={pair.Value}")]);
        _asked.Add((name, key));
    }
}
