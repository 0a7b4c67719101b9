using GaleLb.Configuration.Options;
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
}
