using System.Net;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Services;
using GaleLb.State.Settings;

namespace GaleLb.State.Tests.Rules;

/// <summary>Releases with state version 6 refuse names of services with more than 63 characters.</summary>
public sealed class LongNameTests
{
    private static readonly ServiceDefinition Long = Cluster.Service(new string('x', NameRules.ServiceNameMax), 81);

    [Theory]
    [InlineData(6u, false)]
    [InlineData(7u, true)]
    public void Apply_CommandsWithALongName_NeedVersion7(uint version, bool isTaken)
    {
        Cluster cluster = Cluster.BootstrappedAt(version).WithRoutable(1);
        string node = cluster.State.Nodes.Keys.Single();

        CommandAnswer[] answers =
        [
            cluster.Apply(new StageSettings(new ClusterSettings(new NodeHealthSettings(), [Long]))),
            cluster.Apply(new AddService(Long)),
            cluster.Apply(new NodeRegister("a", LogIndex.Zero, Cluster.At("10.1.0.1", services: Long.Name), Serving: true)),
            cluster.Apply(new DefineNode(new("b", IPAddress.Parse("10.1.0.2"), 0, 100, [Long.Name]))),
            cluster.Apply(new Batch([new NodeServiceHealth(node, cluster.Seen(node), [Long.Name])])).Items[0],
        ];

        answers.Should().OnlyContain(answer => answer.Outcome == (isTaken ? CommandOutcome.Ok : CommandOutcome.Invalid));
    }

    [Fact]
    public void For_EarlierVersion_LeavesTheServiceOut()
    {
        ClusterSettings settings = new(new NodeHealthSettings(), [Cluster.Web, Long]);

        settings.StateVersionMin.Should().Be(7);
        settings.For(6).Services.Should().Equal(Cluster.Web);
    }
}
