using GaleLb.State.Commands;
using GaleLb.State.Settings;

namespace GaleLb.State.Tests.Rules;

public sealed class ClosedPortRulesTests
{
    [Theory]
    [InlineData("10.0.0.2", 0, true)]
    [InlineData("10.0.0.9", 0, false)]
    [InlineData("10.0.0.2", 81, false)]
    public void Closed_SuspectChanges_HoldsOnlyAtTheSameAddressAndPort(string address, ushort port, bool holds)
    {
        Cluster cluster = Cluster.Bootstrapped(new NodeHealthSettings { MinRoutable = 2 }).WithRoutable(2);
        cluster.Down("node-1");
        cluster.Apply(new NodeClosedPorts("node-1", cluster.Seen("node-1"), ["web"])).IsOk.Should().BeTrue();

        cluster.Apply(new NodeRegister("node-1", cluster.Seen("node-1"), Cluster.At(address, weight: 7, port: port), Serving: false))
            .IsOk.Should().BeTrue();

        cluster.Node("node-1").Closed.Should().HaveCount(holds ? 1 : 0);
    }
}
