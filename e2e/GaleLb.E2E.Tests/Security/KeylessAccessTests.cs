using System.Net;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Security;

public sealed class KeylessFixture : ClusterFixture
{
    protected override ClusterShape Shape => ClusterShape.Plain with { HasKey = false, XdpMode = "off", Nodes = [2] };
}

/// <summary>What other machines and accounts can do in a cluster whose files have no [security].</summary>
public sealed class KeylessAccessTests(KeylessFixture fixture) : ClusterTests(fixture), IClassFixture<KeylessFixture>
{
    [RootFact]
    public Task ChangingCall_FromAnotherMachine_IsForbiddenAndSaysWhatWouldAllowIt() => ObserveAsync(async () =>
    {
        using var http = Topology.Node(1).CreateHttpClient(Eventually.Patience);
        using var response = await http.DeleteAsync(new Uri(ReplicaApi.PrivateBase(1), "/api/v1/nodes/node-2"));

        response.StatusCode.Should().Be(HttpStatusCode.Forbidden);
        (response.Content.Headers.ContentType?.MediaType).Should().Be("application/problem+json");
        (await response.Content.ReadAsStringAsync()).Should().Contain("api_token_file");
        (await Cluster.Api(1).NodeAsync("node-2"))!.State.Should().Be("routable");
    });

    [RootFact]
    public Task ChangeAndBackup_OnAReplica_NeedTheLocalToken() => ObserveAsync(async () =>
    {
        using var http = Topology.Replica(1).CreateHttpClient(Eventually.Patience);
        var api = $"http://127.0.0.1:{Topology.ApiPort}/api/v1";
        using var change = await http.PostAsync(new Uri($"{api}/nodes/node-2/undrain"), content: null);
        using var backup = await http.GetAsync(new Uri($"{api}/backup"));

        (change.StatusCode, backup.StatusCode).Should().Be((HttpStatusCode.Forbidden, HttpStatusCode.Forbidden));
        (await Command.InAsync(Topology.Replica(1), Repository.Binary("galectl"), "block", "192.0.2.1", "--dry-run"))
            .Output.Should().Contain("would succeed");
    });

    [RootFact]
    public Task Galectl_OnAnotherMachine_ReadsWithoutAToken() => ObserveAsync(async () =>
        (await Command.InAsync(Topology.Node(1), Repository.Binary("galectl"), "--api", $"{ReplicaApi.PrivateBase(1)}", "nodes"))
            .Output.Should().Contain("node-2"));

    [RootFact]
    public Task Heartbeat_OfAForeignClientWithoutAToken_IsAnswered() => ObserveAsync(async () =>
    {
        var result = await Command.InAsync(
            Topology.Node(4), Repository.Script("probes/heartbeat_probe.py"), $"{Topology.PrivateAddress(1)}:{Topology.NodePort}", "valid");

        result.Output.Should().StartWith("answered 1", "{0}", result);
    });
}
