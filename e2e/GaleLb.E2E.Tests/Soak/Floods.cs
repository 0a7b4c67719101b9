using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Soak;

/// <summary>Floods a service with SYNs, and opens connections meanwhile that later events must keep.</summary>
internal sealed class Floods(Plan plan, Site site, Faults faults, Promises promises, Clients clients)
{
    /// <summary>SYNs a second. Cookies begin if they replace all handshakes of a small flow table within 2 s.</summary>
    private const int Rate = 8_000;

    /// <summary>The generator ends by itself after this time.</summary>
    private const int SecondsMax = 180;

    /// <summary>No machine has these addresses. With IPv6, they share their client_limits with a real client.</summary>
    private const int FirstSource = 220, Sources = 16;

    /// <summary>A node repeats its SYN/ACK for a minute, and tcp_half_open begins after that.</summary>
    private static readonly TimeSpan HandshakesExpire = TimeSpan.FromMinutes(3);

    /// <summary>The manual promises nothing to the clients of other services.</summary>
    private ImmutableArray<DefinedService> Defended => site.Present.Services.RemoveAll(service => !service.DefendsItself);

    /// <summary>Returns the command that floods an address from a network of the topology.</summary>
    public static string[] CommandFor(IPEndPoint target, int network, int count) =>
    [
        Repository.Script("probes/syn_flood.py"), $"{count}", $"{Rate}", $"{target.Address}", $"{target.Port}",
        .. SourcesIn(network, target.AddressFamily).Select(source => $"{source}"),
    ];

    public bool Allows() => site.SetUp.HasSmallTable && !plan.IsReleased && !site.IsPinned && !Defended.IsEmpty;

    public async Task SufferAsync(Step step)
    {
        var service = Defended[step.Service % Defended.Length];
        var flood = site.Start(
            SetUp.ClientIn(service.ClientNetwork).Space, "flood", CommandFor(service.Endpoint, service.ClientNetwork, Rate * SecondsMax));
        try
        {
            await Eventually.HoldsAsync($"a replica defends {service.Name}", () => IsDefendedAsync(service));
            await clients.HoldAsync(service);
            await (step.Variant ? RestartReplicaAsync(step, service) : Task.CompletedTask);
            await Task.Delay(TimeSpan.FromSeconds(step.Seconds));
            await clients.HoldAsync(service);
            await Eventually.HoldsAsync($"{service.Name} has the finding syn_flood", () => HasFindingAsync(service));
            flood.IsRunning.Should().BeTrue("the flood lasts until it is ended; it says: {0}", flood.Log);
        }
        finally
        {
            flood.Kill();
        }

        await Eventually.HoldsAsync($"the defence of {service.Name} ends", async () => !await IsDefendedAsync(service));
        await Eventually.HoldsAsync("no replica has a flow of a forged address", HandshakesExpire, () => AreForgedFlowsGoneAsync(service));
    }

    private async Task<bool> AreForgedFlowsGoneAsync(DefinedService service)
    {
        var forged = SourcesIn(service.ClientNetwork, service.Endpoint.AddressFamily).ToHashSet();
        var lists = await Task.WhenAll(
            site.Balancers.Select(replica => site.Cluster.Api(replica).GetAsync("/api/v1/connections?protocol=tcp&limit=100000")));
        return !lists.SelectMany(list => list.GetProperty("connections").EnumerateArray())
            .Any(flow => forged.Contains(IPEndPoint.Parse(flow.GetProperty("client").GetString()!).Address));
    }

    private static IEnumerable<IPAddress> SourcesIn(int network, AddressFamily family) =>
        Enumerable.Range(FirstSource, Sources).Select(host => Topology.Address(network, host, family));

    private async Task RestartReplicaAsync(Step step, DefinedService service)
    {
        // The manual promises copies after 200 ms.
        await Task.Delay(TimeSpan.FromSeconds(0.3));
        var began = DateTime.UtcNow;
        await faults.SufferAsync(new(step.Value % 2 == 0 ? ClusterFault.Restart : ClusterFault.Crash, Replica: step.Replica, Seconds: 4));
        await site.SettleAsync();
        promises.AddressesMovedInFlood(service, began);
    }

    /// <summary>Whether replicas send cookies within a second, in which the service also gets real clients.</summary>
    private async Task<bool> IsDefendedAsync(DefinedService service)
    {
        var before = await Task.WhenAll(site.Balancers.Select(CountAsync));
        await Task.Delay(TimeSpan.FromSeconds(1));
        return (await Task.WhenAll(site.Balancers.Select(CountAsync))).Sum() > before.Sum();

        async Task<long> CountAsync(int replica)
        {
            using var response = await site.Cluster.Api(replica).SendWithLeaderAsync(HttpMethod.Get, "/metrics");
            var text = await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync();
            var samples = text.Split('\n').Select(line => line.Split(' '));
            var name = $"galelb_service_syn_cookies_sent_total{{service=\"{service.Name}\"}}";
            return samples.Where(sample => sample[0] == name).Sum(sample => long.Parse(sample[1], CultureInfo.InvariantCulture));
        }
    }

    private async Task<bool> HasFindingAsync(DefinedService service) =>
        (await site.Cluster.Api(1).GetAsync("/api/v1/status")).GetProperty("health").GetProperty("findings").EnumerateArray()
        .Any(found => found.GetProperty("code").ValueEquals("syn_flood") && found.GetProperty("service").ValueEquals(service.Name));
}
