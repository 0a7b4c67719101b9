using System.Net;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Blocks;
using GaleLb.State.Commands;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Tests.Rest.Requests;

/// <summary>A range such as 2001:db8::/0 is a slip that covers all IPv6 clients. The state of a release can have one.</summary>
public sealed class ClientRangeTests : IAsyncLifetime
{
    private static readonly ClientPrefix Mistyped = new(IPAddress.Parse("2001:db8::"), 0);
    private ApiHarness _api = null!;

    public async Task InitializeAsync()
    {
        _api = await ApiHarness.StartAsync();
        _api.Replica.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        await _api.SendAsync("POST", "services", """{"name":"db","port":5432}""");
    }

    public Task DisposeAsync() => _api.DisposeAsync().AsTask();

    [Theory]
    [InlineData("POST", "blocks", """{"cidr":"RANGE"}""")]
    [InlineData("PUT", "services/db", """{"port":5432,"allow":["RANGE"]}""")]
    [InlineData("PUT", "services/db", """{"port":5432,"client_limits":{"connections":1,"except":["RANGE"]}}""")]
    [InlineData("PUT", "groups/a", """{"services":[{"name":"cache","port":6379,"allow":["RANGE"]}]}""")]
    public async Task Request_NewRangeOfLengthZero_NeedsTheAddressZero(string method, string path, string body)
    {
        (await Send("2001:db8::/0")).Json.ToString().Should().Contain("2001:db8:: has bits set after its prefix length of 0");
        (await Send("::/0")).Being(200).Json.ToString().Should().NotContain("bits set");
        (await Send("0.0.0.0/0")).Being(200).Json.ToString().Should().NotContain("bits set");

        Task<ApiAnswer> Send(string range) => _api.SendAsync(method, path, body.Replace("RANGE", range, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Delete_StoredBlock_RemovesIt()
    {
        _api.Replica.Apply(new BlockClients(Mistyped, null, ""));

        (await _api.SendAsync("DELETE", "blocks/2001:db8::/0")).Being(200);

        _api.State.Blocks.Should().BeEmpty();
    }

    [Fact]
    public async Task Service_WithAStoredRange_CanBeChangedExportedAndApplied()
    {
        const string Changed = """{"port":5433,"allow":["2001:db8::/0"],"client_limits":{"connections":1,"except":["2001:db8::/0"]}}""";
        _api.Replica.Apply(
            new ReplaceService(Db().Definition with { Allow = [Mistyped], ClientLimits = new(1, 0) { Except = [Mistyped] } }));

        (await _api.SendAsync("PUT", "services/db", Changed, ifMatch: $"\"{Db().LastChange.Value}\"")).Being(200);
        using HttpResponseMessage export = await _api.SendRawAsync("GET", "/api/v1/config/export");
        (await _api.SendAsync("PUT", "config", await export.Content.ReadAsStringAsync())).Being(200);

        Db().Definition.Port.Should().Be(5433);
        Db().Definition.Allow.Should().Equal(new ClientPrefix(IPAddress.IPv6Any, 0));

        ServiceRecord Db() => _api.State.FindService("db")!;
    }
}
