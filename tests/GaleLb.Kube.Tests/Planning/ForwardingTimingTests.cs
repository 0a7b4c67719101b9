using GaleLb.Api;
using GaleLb.Kube.Model;
using GaleLb.Kube.Planning;
using GaleLb.Kube.Tests.Reconciling;

namespace GaleLb.Kube.Tests.Planning;

/// <summary>
/// Two clusters get the same seeded changes. One settles after each. The other gets as little as one round for each, its statuses are
/// written late, and gale-kube restarts.
/// </summary>
public sealed class ForwardingTimingTests : IDisposable
{
    private static readonly Dictionary<string, Action<TestCluster>> Changes = new(StringComparer.Ordinal)
    {
        ["Local"] = cluster => Edit(cluster, spec => spec with { ExternalTrafficPolicy = "Local", HealthCheckNodePort = 32000 }),
        ["Cluster"] = cluster => Edit(cluster, spec => spec with { ExternalTrafficPolicy = "Cluster", HealthCheckNodePort = 0 }),
        ["ClientIP"] = cluster => Edit(cluster, spec => spec with { SessionAffinity = "ClientIP" }),
        ["no affinity"] = cluster => Edit(cluster, spec => spec with { SessionAffinity = "None" }),
        ["node ports"] = cluster => Edit(cluster, spec => spec with { Ports = [TestCluster.Port(80)] }),
        ["no node ports"] = cluster => Edit(cluster, spec => spec with { Ports = [TestCluster.Port(80) with { NodePort = 0 }] }),
        ["dual stack"] = cluster => Edit(cluster, spec => spec with { IpFamilies = ["IPv4", "IPv6"] }),
        ["single stack"] = cluster => Edit(cluster, spec => spec with { IpFamilies = ["IPv4"] }),
        ["no annotation"] = cluster => cluster.Annotate("web"),
        ["l2"] = cluster => cluster.Annotate("web", "forwarding=l2"),
        ["l4"] = cluster => cluster.Annotate("web", "forwarding=l4"),
        ["wrong annotation"] = cluster => cluster.Annotate("web", "forwarding=dsr"),
        ["near pod"] = cluster => cluster.SetPods("web", "w1"),
        ["distant pod"] = cluster => cluster.SetPods("web", "w1", "far"),
        ["no pod"] = cluster => cluster.SetPods("web"),
        ["distant node"] = cluster => cluster.AddNode("far", "10.9.0.1"),
        ["no distant node"] = cluster => cluster.Snapshot = cluster.Snapshot with { Nodes = cluster.Snapshot.Nodes.Remove(new("", "far")) },
    };

    private readonly ReconcilerFixture _slow = new();
    private readonly ReconcilerFixture _quick = new();

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, 8)];

    public void Dispose()
    {
        _slow.Dispose();
        _quick.Dispose();
    }

    [Fact]
    public async Task Round_AffinityFollowsThePolicyClusterBeforeTheStatus_ChangesToL2()
    {
        await _quick.ServeAsync();
        Changes["Local"](_quick.Cluster);
        (await SettleAsync(_quick)).Should().StartWith("l2 ");
        _quick.Kubernetes.Fails = "patch";

        Changes["Cluster"](_quick.Cluster);
        await _quick.RunAsync(0.01);
        _quick.Balancer.Group.Services!.Single().Forwarding.Should().Be("l4");
        Changes["ClientIP"](_quick.Cluster);

        (await SettleAsync(_quick)).Should().StartWith("l2 ");
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task Round_QuickChanges_EndAsSlowOnesDo(int seed)
    {
        Random random = new(seed);
        List<string> history = [];
        await _slow.ServeAsync();
        await _quick.ServeAsync();
        for (int burst = 0; burst < 8; burst++)
        {
            string expected = "";
            foreach (string change in random.GetItems([.. Changes.Keys], random.Next(2, 6)))
            {
                history.Add(change);
                Changes[change](_slow.Cluster);
                expected = await SettleAsync(_slow);
                Changes[change](_quick.Cluster);
                await HurryAsync(random);
            }

            history.Add("(settled)");
            (await SettleAsync(_quick)).Should().Be(expected, "the changes were {0}", string.Join(", ", history));
        }
    }

    private static void Edit(TestCluster cluster, Func<ServiceSpec, ServiceSpec> change) =>
        cluster.Put(cluster["web"] with { Spec = change(cluster["web"].Spec) });

    /// <returns>The forwarding, and what the condition says.</returns>
    private static async Task<string> SettleAsync(ReconcilerFixture test)
    {
        test.Kubernetes.Fails = null;
        await test.RunAsync(10);
        ServiceRequest? defined = test.Balancer.Group.Services!.SingleOrDefault();
        return $"{defined?.Forwarding} {defined?.Addresses!.Count} {ServiceStatusPatch.FindCondition(test.Cluster["web"])!.Message}";
    }

    private Task<string[]> HurryAsync(Random random)
    {
        if (random.Next(4) == 0)
            _quick.Restart();
        _quick.Kubernetes.Fails = random.Next(2) == 0 ? "patch" : null;
        return _quick.RunAsync(random.GetItems([0.01, 0.01, 0.3, 1.5], 1)[0]);
    }
}
