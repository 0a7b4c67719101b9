using System.Net;
using System.Net.Sockets;
using GaleLb.Checks;
using GaleLb.LoadBalancer.Nodes.Checks;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Tests.Nodes.Checks;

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
    public async Task Round_WhileTheLogIsReplayed_HasNoResult()
    {
        await using NodeSide side = new();
        side.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        side.Apply(new AddService(Service("web", Port)));
        side.Apply(new DefineNode(new NodeDefinition("db", IPAddress.Loopback, 0, 100, ["web"])));
        side.Checks.Run = (_, _) => Task.FromResult(CheckResult.Passed);

        side.Facts.CatchUp.Publish(null);
        await side.Checker.RunOnceAsync(CancellationToken.None);
        side.Checker.FindLastResult("db", "web").Should().BeNull();

        side.Facts.CatchUp.Publish(side.Store.AppliedIndex);
        await side.Checker.RunOnceAsync(CancellationToken.None);
        side.Checker.FindLastResult("db", "web").Should().Be(CheckResult.Passed);
    }

    [Fact]
    public async Task Round_EqualChecksOfManyServices_RunOnceForAllOfThem()
    {
        await using NodeSide side = new();
        side.Replica.Apply(new RaiseStateVersion(ClusterState.StateVersionMax)).IsOk.Should().BeTrue();
        string[] names = [.. Enumerable.Range(1, 20).Select(n => $"web-{n}").Order(StringComparer.Ordinal)];
        foreach ((int index, string name) in names.Index())
        {
            ServiceCheck check = new() { Port = Port, Send = index == 0 ? "B" : "A", Expect = "+", Fall = (byte)(1 + (index % 3)) };
            side.Replica.Apply(new AddService(Service(name, (ushort)(1000 + index)) with { HealthCheck = check })).IsOk.Should().BeTrue();
        }

        side.Replica.Apply(new DefineNode(new NodeDefinition("db", IPAddress.Loopback, 0, 100, [.. names]))).IsOk.Should().BeTrue();

        await side.Checker.RunOnceAsync(CancellationToken.None);
        for (int connections = 0; connections < 2; connections++)
        {
            using Socket accepted = await _server.AcceptSocketAsync();
            byte[] request = new byte[1];
            await accepted.ReceiveAsync(request);
            await accepted.SendAsync(request[0] == 'A' ? "+"u8.ToArray() : "-"u8.ToArray());
        }

        await side.Time.UntilAsync(() => names.All(name => side.Checker.FindLastResult("db", name) is not null));
        names.Where(name => side.Checker.FindLastResult("db", name) != CheckResult.Passed).Should().Equal(names[0]);
        _server.Pending().Should().BeFalse();
    }

    [Fact]
    public async Task Warnings_ServicesThatCannotBeChecked_AreNamedIfTheyHaveDefinedNodes()
    {
        await using NodeSide side = new();
        side.Replica.Apply(new RaiseStateVersion(ClusterState.StateVersionMax)).IsOk.Should().BeTrue();
        ServiceDefinition udp = Service("log", Port) with { Protocol = Protocol.Udp };
        ServiceCheck login = new() { Type = CheckType.MySql, User = "check", PasswordFile = "db" };
        foreach (ServiceDefinition service in new[]
        {
            udp, Service("db", Port) with { HealthCheck = login }, Service("others", 1) with { HealthCheck = login },
        })
        {
            side.Replica.Apply(new AddService(service)).IsOk.Should().BeTrue();
        }

        side.Replica.Apply(new DefineNode(new NodeDefinition("a", IPAddress.Loopback, 0, 100, ["db", "log"]))).IsOk.Should().BeTrue();
        await side.Checker.RunOnceAsync(CancellationToken.None);

        side.Checker.Findings.Texts().Should().ContainSingle()
            .Which.Should().StartWith("This replica cannot check service db: password_file /nonexistent/… is missing");
    }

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
        side.Replica.Apply(new RaiseStateVersion(ClusterState.StateVersionMax)).IsOk.Should().BeTrue();
        side.Replica.Apply(new AddService(service)).IsOk.Should().BeTrue();
        side.Replica.Apply(new DefineNode(new NodeDefinition("db", IPAddress.Loopback, 0, 100, [service.Name]))).IsOk.Should().BeTrue();

        await side.Checker.RunOnceAsync(CancellationToken.None);

        using NetworkStream accepted = new(await _server.AcceptSocketAsync(), ownsSocket: true);
        byte[] begin = new byte[expected.Length / 2];
        await accepted.ReadExactlyAsync(begin);
        Convert.ToHexStringLower(begin).Should().Be(expected);
    }
}
