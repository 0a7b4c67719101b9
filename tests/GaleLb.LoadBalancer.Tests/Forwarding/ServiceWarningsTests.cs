using System.Net;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Tests.Forwarding;

public sealed class ServiceWarningsTests : IAsyncDisposable
{
    private static readonly ServiceDefinition Web = new("web", [], 80, Protocol.Tcp, ForwardingMode.L4, HashPolicy.FiveTuple, 8000);

    private readonly NodeSide _side = new();

    private PortConflicts Conflicts => PortConflicts.None.In(_side.State);

    private string? WarningOfWeb => ServiceWarnings.Of(_side.State, _side.State.Services["web"], Conflicts);

    public ValueTask DisposeAsync() => _side.DisposeAsync();

    [Fact]
    public void Of_NodesWithTheirOwnPorts_NamesOnlyThoseOfTheServiceThatDiffer()
    {
        _side.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        _side.Apply(new AddService(Web with { Nodes = new NodeList([new("w*")]) }));
        Register("w1", 9000, "web");
        Register("w2", 9000);
        Register("w3", 8000, "web");
        Register("w4", 9000, "default");
        Register("w5", 0);
        Register("unlisted", 9000);

        WarningOfWeb.Should().Be("target_port 8000 wins over the service_port of w1 (9000), w2 (9000)");
        _side.State.Nodes.Values.Where(node => Conflicts.Warning(node) is not null).Select(node => node.Name).Should().Equal("w1", "w2");
    }

    [Fact]
    public void Conflicts_NodesChange_Follow()
    {
        _side.Apply(new AddService(Web));
        PortConflicts conflicts = Conflicts;

        Register("w1", 9000);
        conflicts.In(_side.State).Warning(_side.Node("w1")).Should().Be("service_port 9000 does not count for web (target_port 8000)");
    }

    [Fact]
    public void Conflicts_OfManyServices_AreShortened()
    {
        Register("w1", 9000);
        PortConflicts before = Conflicts;

        for (ushort port = 101; port <= 112; port++)
            _side.Apply(new AddService(Web with { Name = $"s{port}", Port = port }));

        before.In(_side.State).Warnings.Skip(10).Should().ContainSingle().Which.Should().StartWith("2 more services");
        Conflicts.Warning(_side.Node("w1")).Should().Contain("s103 (target_port 8000) and 9 more");
    }

    [Fact]
    public void Of_ListedNodes_NamesThoseThatAreMissingOrForOtherServices()
    {
        _side.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        _side.Apply(new AddService(Web with { Nodes = new NodeList([new("w1"), new("w2"), new("w3")]) }));
        Register("w1", 0);
        Register("w2", 0, "default");

        WarningOfWeb.Should().Be("these listed nodes do not exist or are for other services: w2, w3");
    }

    [Theory]
    [InlineData(Scheduler.LeastLoad, "web", true)]
    [InlineData(Scheduler.LeastLoad, "default", false)]
    [InlineData(Scheduler.Maglev, "web", false)]
    public void Of_DefinedNode_WarnsIfItsServiceNeedsItsLoad(Scheduler scheduler, string service, bool warns)
    {
        _side.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        _side.Apply(new AddService(Web with { Scheduler = scheduler }));
        Register("w1", 0);
        _side.Apply(new DefineNode(new NodeDefinition("db", IPAddress.Parse("10.98.2.21"), 0, 100, [service])));

        (WarningOfWeb is not null).Should().Be(warns);
    }

    private void Register(string name, ushort port, params string[] services) => _side.Apply(new NodeRegister(
        name, LogIndex.Zero, new(1, IPAddress.Parse($"10.98.2.{101 + _side.State.Nodes.Count}"), port, 100, [.. services]), Serving: true));
}
