using System.Net;
using GaleLb.LoadBalancer.Nodes.Heartbeats;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Tests.Nodes.Heartbeats;

/// <summary>Tests what nodes learn about services and their checks.</summary>
public sealed class NodeConfigTests
{
    [Fact]
    public async Task Current_AListOfPorts_IsCheckedAtItsFirstPortWhateverPortANodeHas()
    {
        await using NodeSide side = new();
        side.Apply(new RaiseStateVersion(StateVersions.PortLists));

        side.Apply(new AddService(new("site", [], 443, Protocol.Tcp, ForwardingMode.L4, default, 443) { FurtherPorts = [80] }));

        ServiceConfig site = new NodeConfig(side.Store, () => null).Current.Services.Single(service => service.Name == "site");
        (site.Port, site.LastPort, site.TargetPort, site.TargetPortSet).Should().Be((443u, 0u, 443u, true));
        site.FurtherPorts.Should().Equal(80);
    }

    [Fact]
    public async Task Current_AfterOtherEntries_HasTheIndexOfItsLastChange()
    {
        await using NodeSide side = new();
        NodeConfig config = new(side.Store, () => null);
        ulong first = config.Current.StateIndex;

        side.Apply(new RaiseStateVersion(2));
        config.Current.StateIndex.Should().Be(first).And.BePositive();
        side.Apply(new AddService(Databases.Spread with { HealthCheck = null }));

        config.Current.StateIndex.Should().Be(side.State.AppliedIndex.Value);
    }

    [Theory]
    [InlineData(CheckType.Tcp, 81, "tcp", false, "tcp:81")]
    [InlineData(CheckType.Http, 0, "tcp", true, "http:0")]
    [InlineData(CheckType.Tls, 81, "udp", true, "tcp:81")]
    [InlineData(CheckType.Tls, 0, "tcp", true, null)]
    [InlineData(CheckType.Grpc, 0, "tcp", true, null)]
    [InlineData(CheckType.Grpc, 81, "tcp", true, "tcp:81")]
    [InlineData(CheckType.Udp, 81, "udp", true, null)]
    [InlineData(CheckType.Dns, 53, "udp", true, null)]
    [InlineData(CheckType.Dns, 53, "tcp", true, "tcp:53")]
    public void Check_ForNodesOfEarlierReleases_IsOneThatAHealthyServerPasses(
        CheckType type, ushort port, string protocol, bool isExtended, string? expected)
    {
        ServiceConfig service = new() { Protocol = protocol };

        CheckMessages.AddTo(service, new ServiceCheck { Type = type, Port = port, Expect = "ok" });

        (service.ExtendedCheck is not null).Should().Be(isExtended);
        (service.Check is { } check ? $"{check.Type}:{check.Port}" : null).Should().Be(expected);
    }

    [Theory]
    [InlineData("postgresql", false, false, 1)]
    [InlineData("postgresql", true, false, 0)]
    [InlineData("grpc", true, false, 1)]
    [InlineData("grpc", true, true, 0)]
    [InlineData("mysql", false, false, 0)]
    public void Warnings_NodeThatKnowsExtendedChecks_ConcernOnlyLaterTypes(
        string type, bool checksPostgreSql, bool checksGrpc, int warnings)
    {
        EarlierNodeWarnings earlier = new();
        using EarlierNodeWarnings.Reporter stream = earlier.Open();
        GetConfigResponse config = new() { Services = { new ServiceConfig { Name = "db", ExtendedCheck = new() { Type = type } } } };

        stream.Take(new() { Node = "n1", ChecksIndex = 1, ChecksPostgresql = checksPostgreSql, ChecksGrpc = checksGrpc }, config);

        earlier.Findings.Texts().Should().HaveCount(warnings);
    }

    [Fact]
    public async Task Current_HealthOrServicesChange_FollowsEach()
    {
        await using NodeSide side = new();
        NodeConfig config = new(side.Store, () => null);
        ServiceDefinition web = new("web", [], 80, Protocol.Tcp, ForwardingMode.L4, HashPolicy.FiveTuple, 8000);
        side.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        side.Apply(new AddService(web));
        config.Current.Services.Select(service => service.TargetPortSet).Should().Equal(false, true);

        side.Apply(new StageSettings(SampleOptions.Of(checksTimeout: "7s").ToClusterSettings()));
        side.Apply(new SwitchSettings(side.State.Staged!.Index));
        config.Current.ChecksTimeoutMs.Should().Be(7000);

        side.Apply(new ReplaceService(web with { TargetPort = 80, LastPort = 89 }));
        (config.Current.Services[1].LastPort, config.Current.Services[1].TargetPortSet).Should().Be((89u, true));
    }

    [Theory]
    [InlineData(null, 30_000ul)]
    [InlineData(0L, 0ul)]
    [InlineData(ServiceDefinition.Forever, ulong.MaxValue)]
    public async Task Current_DirectService_HasItsFlowGraceOrThatOfTheCluster(long? own, ulong expected)
    {
        await using NodeSide side = new();
        ServiceDefinition web = new("web", [IPAddress.Parse("192.0.2.10")], 80, Protocol.Tcp, ForwardingMode.L2, HashPolicy.FiveTuple, 80);
        side.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        side.Apply(new AddService(web with { FlowGraceMs = own }));

        ServiceConfig sent = new NodeConfig(side.Store, () => null).Current.Services[1];

        (sent.HasFlowGraceMs, sent.FlowGraceMs).Should().Be((true, expected));
    }

    [Theory]
    [InlineData("db", 1)]
    [InlineData("web", 0)]
    public void Warnings_EarlierNodeThatListsItsServices_ConcernOnlyThose(string service, int warnings)
    {
        EarlierNodeWarnings earlier = new();
        using EarlierNodeWarnings.Reporter stream = earlier.Open();
        GetConfigResponse config = new() { Services = { new ServiceConfig { Name = "db", ExtendedCheck = new() } } };

        stream.Take(new() { Node = "n1", Services = { service } }, config);
        stream.Take(new() { Node = "n1", Services = { service } }, config);

        earlier.Findings.Should().HaveCount(warnings);
    }
}
