using System.Net;
using System.Net.Sockets;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Failover;

/// <summary>Service addresses of a network in which ARP moves nothing.</summary>
public sealed class AddressProviderFixture : FailoverFixture
{
    protected override string[] Settings => [.. base.Settings, "GALE_SERVICE_NETWORK=9"];
}

/// <summary>
/// A provider routes service addresses to whoever asks its API, and `galectl addresses --exec` asks on the replica that holds them. The API
/// refuses each first request (see provider.py).
/// </summary>
public sealed class AddressProviderTests(AddressProviderFixture fixture) : ClusterTests(fixture), IClassFixture<AddressProviderFixture>
{
    private static readonly IPAddress Address = Topology.Address(9, 50, AddressFamily.InterNetwork);

    private string SlowCallers => Path.Combine(Cluster.Directory, "slow");

    [RootFact]
    public Task Holder_CutOffForAMoment_RouteLeadsToThePresentHolder() => WithProviderAsync(async provider =>
    {
        var holder = (await Cluster.Api(1).HoldersAsync())[Address];
        await Topology.PlugMachineAsync(holder, plugged: false);
        var other = Cluster.AllReplicas.Remove(holder)[0];
        await Eventually.HoldsAsync(
            "another replica has the address",
            async () => (await Cluster.Api(other).HoldersAsync())[Address] is var now && now != 0 && now != holder);
        await Eventually.HoldsAsync("the provider routes the address to it", ConnectsAsync);
        await Topology.PlugMachineAsync(holder, plugged: true);

        var before = Routes(provider).Count;
        await Cluster.MendAsync();
        await Eventually.HoldsAsync("the present holder has repeated its call, and that is the last one", async () =>
            Routes(provider) is var routes && routes.Count > before && routes[^1] == (await Cluster.Api(1).HoldersAsync())[Address]);
        await Eventually.HoldsAsync("clients reach it", ConnectsAsync);
    });

    [RootFact]
    public Task Call_OfTheFormerHolder_ArrivesLateAndIsCorrected() => WithProviderAsync(async provider =>
    {
        var first = (await Cluster.Api(1).HoldersAsync())[Address];
        var late = first % Cluster.AllReplicas.Length + 1;
        await File.WriteAllTextAsync(SlowCallers, $"{Topology.PublicAddress(late)}");

        await Eventually.HoldsAsync("the provider has the call of the next holder", async () =>
        {
            await Cluster.MoveAsync(Address, late);
            return provider.Log.Contains($"{Address} {Topology.PublicAddress(late)} waits", StringComparison.Ordinal);
        });
        var before = Routes(provider).Count;
        await Cluster.MoveAsync(Address, first);
        await Eventually.HoldsAsync("the present holder has called", () => Task.FromResult(Routes(provider).Count > before));
        File.Delete(SlowCallers);

        await Eventually.HoldsAsync(
            "the late call has changed the route", () => Task.FromResult(Routes(provider).Skip(before).Contains(late)));
        await Eventually.HoldsAsync(
            "the present holder has corrected it", async () => Routes(provider)[^1] == (await Cluster.Api(1).HoldersAsync())[Address]);
        await Eventually.HoldsAsync("clients reach it", ConnectsAsync);
    });

    /// <summary>Runs a test while the provider and the command on each replica work.</summary>
    private Task WithProviderAsync(
        Func<Daemon, Task> test, [System.Runtime.CompilerServices.CallerMemberName] string name = "") => ObserveAsync(async () =>
    {
        File.Delete(SlowCallers);
        var script = Repository.Script("servers/provider.py");
        using var provider = Daemon.Start(
            Topology.Client, Path.Combine(Cluster.Directory, $"{name}.routes"), "env", $"PROVIDER_SLOW={SlowCallers}", script, "serve",
            "10.98.1.100", "8000");
        var commands = Cluster.AllReplicas.Select(replica => Daemon.Start(
            Topology.Replica(replica), Path.Combine(Cluster.Directory, $"{name}.calls-{replica}"), Repository.Binary("galectl"),
            "addresses", "--exec", script)).ToList();
        try
        {
            await Eventually.HoldsAsync("the provider routes the address to its holder", ConnectsAsync);
            await test(provider);
            await Task.WhenAll(commands.Select(command => command.TerminateAsync()));
        }
        finally
        {
            commands.ForEach(command => command.Dispose());
        }
    }, name);

    /// <summary>The replicas to which the address was routed, in order.</summary>
    private static List<int> Routes(Daemon provider) =>
        [.. provider.Log.Split('\n')[..^1].Select(line => line.Split(' ')).Where(words => words[0] == $"{Address}"
            && words[^1] != "waits").Select(words => (int)IPAddress.Parse(words[1]).GetAddressBytes()[3])];

    private static Task<bool> ConnectsAsync() => ClientRequests.IsAnsweredAsync(Address);
}
