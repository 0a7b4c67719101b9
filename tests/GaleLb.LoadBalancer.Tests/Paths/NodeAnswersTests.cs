using GaleLb.Configuration.Options;
using GaleLb.DataPlane.Probes;
using static GaleLb.DataPlane.Probes.ProbeAnswer;

namespace GaleLb.LoadBalancer.Tests.Paths;

/// <summary>Whether a replica hears any of nine nodes, of which eight are sampled.</summary>
public sealed class NodeAnswersTests
{
    [Theory]
    [InlineData("nothing", true)]
    [InlineData("the last node", false)]
    [InlineData("refusals", false)]
    [InlineData("clients", false)]
    public async Task Probes_Fail_HearsNoNodeUnlessSomethingIsLeft(string left, bool hearsNoNode)
    {
        await using WatchedPaths paths = new(nodes: 9, failover: AddressFailover.Bgp);
        await paths.RunAsync(12);

        paths.Clients = _ => left == "clients" ? WatchedPaths.Succeeding : WatchedPaths.Repeating;
        paths.Answers = probe => left switch
        {
            "the last node" when probe.Node.Value == 9 => Accepted,
            "refusals" => Refused,
            _ => Silent,
        };
        await paths.RunAsync(4);
        paths.Monitor.HearsNoNode.Should().BeFalse();

        await paths.RunAsync(16);
        for (int round = 0; round < 50; round++)
        {
            await paths.RunAsync(2);
            paths.Monitor.HearsNoNode.Should().Be(hearsNoNode);
        }
    }

    [Theory]
    [InlineData(Refused, true)]
    [InlineData(Refused, false)]
    [InlineData(Accepted, true)]
    [InlineData(Accepted, false)]
    public async Task Network_IsLostBesideOldFaults_ShowsThatInTime(ProbeAnswer toChecks, bool hasClients)
    {
        await using WatchedPaths paths = await RunBesideOldFaultsAsync(toChecks, hasClients);

        paths.Clients = _ => hasClients ? WatchedPaths.Repeating : default;
        paths.Answers = _ => Silent;
        await paths.RunAsync(28);

        (paths.Monitor.HearsNoNode, paths.Fitness.ReachesNothing).Should().Be((true, true));
    }

    [Fact]
    public async Task Network_IsLostWithTwentyServicesOnEachNode_ShowsThatInTime()
    {
        await using WatchedPaths paths = new(failover: AddressFailover.Bgp, services: 20);
        await paths.RunAsync(20);
        paths.Monitor.Unprobed.Should().HaveCount(18, "each node has had two turns");

        paths.Answers = _ => Silent;
        await paths.RunAsync(28);

        (paths.Monitor.HearsNoNode, paths.Fitness.ReachesNothing).Should().Be((true, true));
        paths.Monitor.Unprobed.Should().BeEmpty();
    }

    /// <summary>A firewall's limit may be what closes these ports, and it opens them only after a pause.</summary>
    [Theory]
    [InlineData(Refused)]
    [InlineData(Silent)]
    public async Task OldFaults_AfterAllElseHasFallenSilent_SoonGetFewProbesAgain(ProbeAnswer answer)
    {
        await using WatchedPaths paths = await RunBesideOldFaultsAsync(Refused, hasClients: false);
        paths.Answers = probe => IsForWeb(probe) ? Silent : answer;
        await paths.RunAsync(30);

        paths.Sent.Clear();
        await paths.RunAsync(30);

        paths.Sent.Where(probe => !IsForWeb(probe)).DistinctBy(probe => (probe.Node, probe.Port)).Select(probe => probe.Node)
            .Should().NotBeEmpty().And.OnlyHaveUniqueItems();
        paths.Monitor.HearsNoNode.Should().Be(answer == Silent);
    }

    private static bool IsForWeb(NodeProbe probe) => probe.Port == 8080;

    /// <summary>Only "web" works. The nodes have long refused the clients' path of three other services, so those get few probes.</summary>
    private static async Task<WatchedPaths> RunBesideOldFaultsAsync(ProbeAnswer toChecks, bool hasClients)
    {
        WatchedPaths paths = new(failover: AddressFailover.Bgp, services: 4)
        {
            Clients = _ => hasClients ? WatchedPaths.Succeeding : default,
            Answers = probe => probe switch
            {
                _ when IsForWeb(probe) => Accepted,
                { Source: null } => toChecks,
                _ => Refused,
            },
        };
        await paths.RunAsync(300);
        return paths;
    }
}
