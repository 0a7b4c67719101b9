using System.Net;
using System.Net.Sockets;
using GaleLb.LoadBalancer.Nodes;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Tests.Nodes;

/// <summary>
/// Checks a server of this process on loopback. Servers of a service with proxy_protocol refuse connections without its header.
/// </summary>
public sealed class NodeCheckerTests : IDisposable
{
    private const string Header = "0d0a0d0a000d0a515549540a20000000", Get = "474554", TlsHandshake = "1603";

    private readonly TcpListener _server = new(IPAddress.Loopback, 0);

    public NodeCheckerTests() => _server.Start();

    private ushort Port => (ushort)((IPEndPoint)_server.LocalEndpoint).Port;

    public void Dispose() => _server.Dispose();

    [Theory]
    [InlineData(CheckType.Http, Header + Get)]
    [InlineData(CheckType.Https, Header + TlsHandshake)]
    public Task Round_ServiceWithProxyProtocol_BeginsWithTheHeader(CheckType type, string begin) =>
        CheckAsync(begin, Service("web", Port) with { ProxyProtocol = true, HealthCheck = new ServiceCheck { Type = type } });

    [Fact]
    public Task Round_OtherPortOfARangeWithProxyProtocol_BeginsWithTheHeader() =>
        CheckAsync(
            Header + Get,
            Service("web", (ushort)(Port - 1)) with
            {
                LastPort = Port,
                ProxyProtocol = true,
                HealthCheck = new ServiceCheck { Port = Port, Send = "GET" },
            });

    [Fact]
    public Task Round_CheckOfAPortWithoutProxyProtocol_HasNoHeader() =>
        CheckAsync(
            Get, Service("web", 443) with { ProxyProtocol = true, HealthCheck = new ServiceCheck { Type = CheckType.Http, Port = Port } });

    [Fact]
    public void TurnOf_NumberedNodes_AreSpreadOverTheInterval()
    {
        IEnumerable<long> turns = Enumerable.Range(1, 100).Select(n => NodeChecker.TurnOf($"web-{n}", turn: 0, 1000));

        int[] inEachTenth = [.. turns.CountBy(turn => turn / 100).Select(t => t.Value)];

        inEachTenth.Should().HaveCount(10).And.OnlyContain(checks => checks <= 20);
    }

    private static ServiceDefinition Service(string name, ushort port) =>
        new(name, [], port, Protocol.Tcp, ForwardingMode.L4, HashPolicy.FiveTuple, port);

    /// <summary>Verifies how the check of a service begins.</summary>
    private async Task CheckAsync(string expected, ServiceDefinition service)
    {
        await using NodeSide side = new();
        side.Replica.Apply(new RaiseStateVersion(NodeDefinition.VersionMin)).IsOk.Should().BeTrue();
        side.Replica.Apply(new AddService(service)).IsOk.Should().BeTrue();
        side.Replica.Apply(new DefineNode(new NodeDefinition("db", IPAddress.Loopback, 0, 100, [service.Name]))).IsOk.Should().BeTrue();

        await side.Checker.RunOnceAsync(CancellationToken.None);

        using NetworkStream accepted = new(await _server.AcceptSocketAsync(), ownsSocket: true);
        byte[] begin = new byte[expected.Length / 2];
        await accepted.ReadExactlyAsync(begin);
        Convert.ToHexStringLower(begin).Should().Be(expected);
    }
}
