using System.Net;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Failover;

/// <summary>Replicas whose flow tables a light flood fills.</summary>
public sealed class FloodFailoverFixture : ConnectionFailoverFixture
{
    protected override string[] Settings => [.. base.Settings, "GALE_FLOWS=1024"];
}

/// <summary>Connections that began with a SYN cookie outlive the replica that sent it.</summary>
public sealed class FloodFailoverTests(FloodFailoverFixture fixture) : ClusterTests(fixture), IClassFixture<FloodFailoverFixture>
{
    private const int Held = 20, SynsPerSecond = 5_000, SecondsMax = 180, SilentHost = 220;
    private const int Flooded = 1;

    [RootFact]
    public Task Machine_DisappearsAfterAFlood_ConnectionsThatBeganWithCookiesContinue() => ObserveAsync(async () =>
    {
        await Cluster.WaitForSourcesAsync(Cluster.AllReplicas);
        await Cluster.SpreadAddressesAsync();
        await MovingAddresses.WaitForAnswersAsync();
        IPEndPoint[] services = [MovingAddresses.Services[0], MovingAddresses.Services[3]];
        await using var connections = new HeldConnections(TimeSpan.FromMilliseconds(200));
        IReadOnlyList<string> copied;
        using (Flood(services[0]))
        using (Flood(services[1]))
        {
            await Eventually.HoldsAsync("a connection of each IP version gets a cookie", async () =>
                (await Task.WhenAll(services.Select(GetsCookieAsync))).All(gets => gets));
            copied = await connections.OpenCopiedAsync(Held, services, Cluster, Cluster.AllReplicas);
        }

        await Topology.PlugMachineAsync(Flooded, plugged: false);
        try
        {
            await Cluster.WaitForTakeoverAsync(Flooded);
            await connections.EachAnswersAsync();
        }
        finally
        {
            await Topology.PlugMachineAsync(Flooded, plugged: true);
        }

        await Cluster.WaitForSourcesAsync(Cluster.AllReplicas);
        await connections.EachAnswersAsync();
        await connections.ShouldContinueAsync(copied);
    });

    /// <summary>Only the answer with a cookie offers no time stamps.</summary>
    private static async Task<bool> GetsCookieAsync(IPEndPoint service)
    {
        const int Tcp = 6, TcpInfo = 11, Options = 5, TimeStamps = 1;
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        using var socket = await Topology.Client.ConnectAsync(service, deadline.Token);
        var info = new byte[Options + 1];
        socket.GetRawSocketOption(Tcp, TcpInfo, info);
        return (info[Options] & TimeStamps) == 0;
    }

    private Daemon Flood(IPEndPoint service) => Daemon.Start(
        Topology.Client, Path.Combine(Cluster.Directory, $"flood-{service.AddressFamily}.log"), Repository.Script("probes/syn_flood.py"),
        $"{SynsPerSecond * SecondsMax}", $"{SynsPerSecond}", $"{service.Address}", $"{service.Port}",
        $"{Topology.Address(1, SilentHost, service.AddressFamily)}");
}
