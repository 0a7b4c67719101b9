using GaleLb.Decisions.Health;
using GaleLb.State.Commands;
using GaleLb.State.Nodes;

namespace GaleLb.State.Tests.Health;

public sealed class ReplacedNodeTests
{
    [Theory]
    [InlineData(10, ServingStatus.Leaving, DownReason.Leaving, 1)]
    [InlineData(10, ServingStatus.NotServing, DownReason.AddressLost, 0)]
    [InlineData(9, ServingStatus.Leaving, DownReason.AddressLost, 0)]
    public void Decide_NewMachineAtTheAddress_KeepsTheReasonOfAnOrderlyStop(
        uint version, ServingStatus last, DownReason reason, int stopped)
    {
        HealthSimulation simulation = new HealthSimulation(version).AddRoutable(2);
        simulation["n1"].Status = last;
        simulation.Run(1)["n1"].Silent = true;

        simulation.Add("new", "10.0.0.1");
        simulation.Run(10).RestartAll(TimeSpan.Zero);

        simulation.Ring("web").Should().Equal("n2", "new");
        simulation.Record("n1").Should().Match<NodeRecord>(n => n.Place == null && n.DownReason == reason);
        simulation.State.Tally.Stopped.Should().Be(stopped);
    }

    [Theory]
    [InlineData(true, "n2")]
    [InlineData(false, "n1 n2")]
    public void Remove_JustAfterAHeartbeat_OnlyAFurtherOneRegistersTheNode(bool isDead, string nodes)
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(2).Run(0.2);
        simulation["n1"].Silent = isDead;

        simulation.Apply(new RemoveNode("n1", Force: false)).IsOk.Should().BeTrue();

        string.Join(' ', simulation.Run(10).State.Nodes.Keys).Should().Be(nodes);
    }
}
