using System.Net.Sockets;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Kernel;
using GaleLb.DataPlane.Tests.Support;

namespace GaleLb.DataPlane.Tests.Kernel;

public sealed class NodeActivityTests
{
    [RootFact]
    public void ReadActivity_OneConnection_ShowsItsNodeUntilItIsClosed()
    {
        using Lab lab = new();
        lab.StartServers();
        using KernelDataPlane plane = lab.StartAndApply(lab.Options());
        HashSet<string> both = ["node-0", "node-1"];
        using TcpClient client = lab.Open();
        Lab.Exchange(client);
        string node = $"node-{plane.ListFlows(FlowFilter.Everything, 1)[0].NodeIndex.Value}", other = both.Single(name => name != node);

        plane.ReadActivity(both)[node].Should().Match<NodeActivity>(a => a.HasConnections && !a.HasDatagramFlows && a.Packets > 0);
        plane.ReadActivity(both)[other].Should().Be(default(NodeActivity));
        plane.ReadActivity(new HashSet<string> { other }).Should().Equal(new Dictionary<string, NodeActivity> { [other] = default });
        client.Close();

        Wait.Until(() => !plane.ReadActivity(both)[node].HasConnections, "the connection is over");
    }
}
