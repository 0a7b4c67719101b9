using System.Net;
using System.Net.Sockets;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Soak;

/// <summary>Tests the generator of <see cref="Floods"/> against the TCP of Linux, without a replica.</summary>
public sealed class FloodGeneratorTests
{
    /// <summary>They all fit into the queue of a neighbour that is not resolved yet.</summary>
    private const int Syns = 100;

    [RootFact]
    public async Task Flood_OfEachIpVersion_ReachesAListenerAndCompletesNoHandshake()
    {
        await using var topology = await Topology.UpAsync();
        var server = Topology.Replica(1);
        await server.SetAsync("net.ipv4.tcp_syncookies", "2");
        var sent = 0;
        foreach (var family in (AddressFamily[])[AddressFamily.InterNetwork, AddressFamily.InterNetworkV6])
        {
            var target = new IPEndPoint(Topology.Address(SetUp.PublicNetwork, 1, family), Topology.ClientsPort);
            using var listener = server.Listen(target);
            var command = Floods.CommandFor(target, SetUp.PublicNetwork, Syns);

            var result = await Command.InAsync(Topology.Client, command[0], command[1..]);

            (result.ExitCode, result.Output).Should().Be((0, "0\n"), "{0}", result);
            sent += Syns;
            await Eventually.HoldsAsync($"the listener has answered {sent} SYNs", async () =>
                (await Command.InAsync(server, "nstat", "-asz", "TcpExtSyncookiesSent")).Output.Contains($" {sent} "));
            listener.Poll(TimeSpan.Zero, SelectMode.SelectRead).Should().BeFalse("nobody completes a handshake");
        }
    }
}
