using System.Net;
using GaleLb.State.Backups;
using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Nodes;

namespace GaleLb.State.Tests.Rules;

public sealed class ForgottenDrainTests
{
    [Theory]
    [InlineData(11, true, 0, true)]
    [InlineData(12, true, null, false)]
    [InlineData(12, false, 0, false)]
    [InlineData(12, true, 0, false)]
    [InlineData(12, false, 7, true)]
    public void Register_AfterForgetAfter_KeepsADrainAndTheWeightZero(uint version, bool isDrained, int? weight, bool getsClients)
    {
        Cluster cluster = Cluster.BootstrappedAt(version);
        Forget(cluster, "n1", isDrained, (ushort?)weight);

        NodeRecord node = cluster.Route("n1", "10.0.0.1");

        node.InRing.Should().Be(getsClients);
        (node.Draining, node.WeightOverride).Should().Be(getsClients ? (false, null) : (isDrained, (ushort?)weight));
        cluster.State.ForgottenDrains.Should().BeEmpty();
    }

    [Fact]
    public void Define_NameOfAForgottenDrain_IsDrained()
    {
        Cluster cluster = WithForgotten();

        cluster.Apply(new DefineNode(new("n1", IPAddress.Parse("10.0.0.1"), 0, 100, []))).IsOk.Should().BeTrue();

        cluster.Node("n1").Draining.Should().BeTrue();
    }

    [Fact]
    public void Requests_AboutAForgottenNode_EndItsOrdersOneByOne()
    {
        Cluster cluster = WithForgotten();
        cluster.Apply(new SetNodeWeight("n1", 50, Force: false)).Message.Should().Contain("only undrain, the weight default and remove");

        cluster.Apply(new UndrainNode("n1")).IsOk.Should().BeTrue();
        cluster.State.ForgottenDrains.Should().Equal(new ForgottenDrain("n1", IsDrained: false, HasWeightZero: true));
        cluster.Apply(new SetNodeWeight("n1", null, Force: false)).IsOk.Should().BeTrue();

        cluster.State.ForgottenDrains.Should().BeEmpty();
        cluster.Route("n1", "10.0.0.1").InRing.Should().BeTrue();
    }

    [Fact]
    public void Remove_AForgottenNode_EndsAllItsOrders()
    {
        Cluster cluster = WithForgotten();

        cluster.Apply(new RemoveNode("n1", Force: false)).IsOk.Should().BeTrue();

        cluster.Apply(new RemoveNode("n1", Force: false)).Outcome.Should().Be(CommandOutcome.NotFound);
        cluster.Route("n1", "10.0.0.1").InRing.Should().BeTrue();
    }

    [Fact]
    public void Undrain_SeveralNames_IncludesForgottenOnes()
    {
        Cluster cluster = Cluster.Bootstrapped();
        Forget(cluster, "n1", isDrained: true, weight: null);
        cluster.Route("n2", "10.0.0.2");

        cluster.Apply(new SetNodeDrains(["n1", "n2"], IsDrained: false, Force: false)).IsOk.Should().BeTrue();

        cluster.State.ForgottenDrains.Should().BeEmpty();
    }

    [Fact]
    public void Restore_OfABackup_BringsItsForgottenDrainsAndNoOthers()
    {
        byte[] file = new Backup(WithForgotten().State, CreatedAtMs: 0).Encode();
        Cluster cluster = Cluster.Bootstrapped();
        Forget(cluster, "n2", isDrained: true, weight: null);

        cluster.Apply(RestoreState.Of(Backup.Decode(file).State, force: true)).IsOk.Should().BeTrue();

        cluster.State.ForgottenDrains.Should().Equal(new ForgottenDrain("n1", IsDrained: true, HasWeightZero: true));
    }

    [Fact]
    public void Forget_MoreDrainsThanAreKept_DropsTheOldestWithAnEvent()
    {
        Cluster cluster = Cluster.Bootstrapped();

        for (int n = 0; n <= ForgottenDrain.CountMax; n++)
            Forget(cluster, $"n{n}", isDrained: true, weight: null);

        cluster.State.ForgottenDrains.Select(drain => drain.Node).Should().Equal(Enumerable.Range(1, 1000).Select(n => $"n{n}"));
        StateEvent dropped = cluster.State.Events.Single(e => e.Kind == EventKind.NodeUndrained);
        (dropped.Subject, dropped.Cause).Should().Be(("n0", "only the drains of the last 1000 forgotten nodes are kept"));
    }

    [Fact]
    public void Undrain_ForgottenNodeAlsoHasTheWeightZero_EndsOneOrderAtATime()
    {
        Cluster cluster = WithForgotten();
        SetNodeDrains undrain = new(["n1"], IsDrained: false, Force: false);

        cluster.Apply(undrain).Message.Should().BeEmpty();
        cluster.State.ForgottenDrains.Should().ContainSingle().Which.HasWeightZero.Should().BeTrue();
        cluster.Apply(undrain).Message.Should().NotBeEmpty("it says that nothing has changed");
        cluster.State.Events.Count(e => e.Kind == EventKind.NodeUndrained).Should().Be(1);
        cluster.Apply(undrain with { IsDrained = true }).Outcome.Should().Be(CommandOutcome.NotFound);

        cluster.Apply(new SetNodeWeight("n1", Weight: null, Force: false)).IsOk.Should().BeTrue();
        cluster.State.ForgottenDrains.Should().BeEmpty();
    }

    [Fact]
    public void Weight_OfAForgottenNodeEnds_KeepsItsDrain()
    {
        Cluster cluster = WithForgotten();

        cluster.Apply(new SetNodeWeight("n1", Weight: null, Force: false)).IsOk.Should().BeTrue();

        cluster.Route("n1", "10.0.0.1").Draining.Should().BeTrue();
    }

    private static Cluster WithForgotten()
    {
        Cluster cluster = Cluster.Bootstrapped();
        Forget(cluster, "n1", isDrained: true, weight: 0);
        return cluster;
    }

    private static void Forget(Cluster cluster, string node, bool isDrained, ushort? weight)
    {
        cluster.Register(node, "10.0.0.1").IsOk.Should().BeTrue();
        cluster.Apply(isDrained ? new DrainNode(node, Force: true) : new UndrainNode(node)).IsOk.Should().BeTrue();
        cluster.Apply(new SetNodeWeight(node, weight, Force: true)).IsOk.Should().BeTrue();
        cluster.Down(node, DownReason.Leaving).IsOk.Should().BeTrue();
        cluster.Wait(cluster.State.NodeHealth.ForgetAfterMs).Apply(new NodeForget(node, cluster.Seen(node))).IsOk.Should().BeTrue();
    }
}
