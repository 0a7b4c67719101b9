using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;

namespace GaleLb.LoadBalancer.Tests.Rest.Requests;

public sealed class RequestOriginTests
{
    [Fact]
    public async Task Events_OfCallersAtOneAddress_NameTheirTokensAndKeepTheOrigin()
    {
        await using KeyedReplica replica = new();
        await replica.StartAsync(new() { ClusterKeyFile = replica.Key("cluster.key") });
        ApiHarness api = replica.Api.WithRoutable(4);
        string longest = new('n', NameRules.ShortNameMax);
        string?[] tokens =
        [
            await replica.CreateAsync("deploy", "operator"), await replica.CreateAsync(longest, "operator"), replica.Security.Api.Local!,
        ];

        foreach ((int number, string? token) in tokens.Index())
        {
            api.Authorize(token);
            (await api.SendAsync("POST", $"nodes/node-{number + 1}/drain")).Being(200);
        }

        ApiAnswer drains = (await api.GetAsync("events?kind=node_drained")).Being(200);
        drains.Json.GetProperty("events").EnumerateArray().Select(one => one.TryGetProperty("token", out var name) ? $"{name}" : null)
            .Should().Equal("deploy", longest, null);
        drains.Column("events", "origin").Should().AllBe("rest 127.0.0.1");
        string machine = api.Replica.Membership.Find(api.Replica.Self)!.Address;
        drains.Column("events", "machine").Should().AllBe(machine);
        drains.Column("events", "text")[0].Should().EndWith($" (from {machine}, by token deploy)");
        drains.Column("events", "text")[2].Should().EndWith($" (from {machine})");
    }
}
