using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using GaleLb.LoadBalancer.Nodes;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Tests.Nodes;

/// <summary>Connects to sockets of this process, on addresses of the loopback interface.</summary>
public sealed class ConnectionProbeTests : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);

    public ConnectionProbeTests() => _listener.Start();

    private ushort Port => (ushort)((IPEndPoint)_listener.LocalEndpoint).Port;

    public void Dispose() => _listener.Dispose();

    [Theory]
    [InlineData(ForwardingMode.L4, "listening")]
    [InlineData(ForwardingMode.L3, "listening, refusing")]
    [InlineData(ForwardingMode.L2, "listening, refusing")]
    public async Task FindAnswering_ByMode_TakesARefusalForAnAnswerWhereTheServiceMayListenElsewhere(ForwardingMode mode, string expected)
    {
        ConnectionProbe probe = new(() => Table(mode, ("listening", "127.0.0.1"), ("refusing", "127.0.0.2")), new ManualTime());

        IReadOnlySet<string> answering = await probe.FindAnsweringAsync(["listening", "refusing"], CancellationToken.None);

        string.Join(", ", answering.Order(StringComparer.Ordinal)).Should().Be(expected);
    }

    [Fact]
    public async Task FindAnswering_NodeUnknownOrWithoutTcp_IsGivenTheBenefitOfTheDoubt()
    {
        ForwardingTable table = Table(ForwardingMode.L4, ("node", "127.0.0.2"));
        ConnectionProbe probe = new(
            () => table with { Services = [.. table.Services.Select(s => s with { Protocol = Protocol.Udp })] }, new ManualTime());

        (await probe.FindAnsweringAsync(["node", "unknown"], CancellationToken.None)).Should().BeEquivalentTo("node", "unknown");
    }

    /// <summary>A firewall on the replica, or on all nodes, may admit clients' packets only.</summary>
    [Fact]
    public async Task FindAnswering_NoOtherNodeAnswersEither_IsUndecided()
    {
        ConnectionProbe probe = new(() => Table(ForwardingMode.L4, ("one", "127.0.0.2"), ("two", "127.0.0.3")), new ManualTime());

        (await probe.FindAnsweringAsync(["one", "two"], CancellationToken.None)).Should().BeEquivalentTo("one", "two");
    }

    [Fact]
    public async Task FindAnswering_NodeAlsoServesUdp_TakesARefusalForAnAnswer()
    {
        ForwardingTable table = Table(ForwardingMode.L4, ("listening", "127.0.0.1"), ("refusing", "127.0.0.2"));
        ServiceRow dns = table.Services[0] with { Id = new ServiceId(2), Name = "dns", Protocol = Protocol.Udp };
        ConnectionProbe probe = new(() => table with { Services = table.Services.Add(dns) }, new ManualTime());

        (await probe.FindAnsweringAsync(["refusing"], CancellationToken.None)).Should().BeEquivalentTo("refusing");
    }

    /// <summary>MariaDB blocks an address after many connections without a login.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task FindAnswering_ListeningServer_DoesNotSeeTheConnection(bool proxyProtocol)
    {
        ForwardingTable table = Table(ForwardingMode.L4, ("listening", "127.0.0.1"));
        ConnectionProbe probe = new(
            () => table with { Services = [table.Services[0] with { ProxyProtocol = proxyProtocol }] }, new ManualTime());
        int unseen = 0;

        for (int n = 0; n < 20; n++)
        {
            (await probe.FindAnsweringAsync(["listening"], CancellationToken.None)).Should().BeEquivalentTo("listening");
            if (_listener.Pending())
                (await _listener.AcceptSocketAsync()).Dispose();
            else
                unseen++;
        }

        unseen.Should().BePositive("the kernel completes the handshake only if the probe takes 200 ms, as on a busy machine");
    }

    [Theory]
    [InlineData(8, 0, true, false)]
    [InlineData(9, 0, true, true)]
    [InlineData(9, 0, false, false)]
    [InlineData(2, 1, true, true)]
    public async Task FindAnswering_NotAllPortsOfTheNodeAreTried_TakesARefusalForAnAnswer(
        int services, int furtherPorts, bool areOfTheNode, bool answers)
    {
        ForwardingTable table = Table(ForwardingMode.L4, ("listening", "127.0.0.1"), ("refusing", "127.0.0.2"));
        ServiceRow other = table.Services[0] with { LastPort = (ushort)(Port + furtherPorts), Ring = new RingId(areOfTheNode ? 1u : 2u) };
        ConnectionProbe probe = new(
            () => table with { Services = [table.Services[0], .. Enumerable.Repeat(other, services - 1)] }, new ManualTime());

        (await probe.FindAnsweringAsync(["refusing"], CancellationToken.None)).Contains("refusing").Should().Be(answers);
    }

    private ForwardingTable Table(ForwardingMode mode, params (string Name, string Address)[] nodes) => TableOf(Port, mode, nodes);

    /// <summary>A table with one TCP service and these nodes.</summary>
    internal static ForwardingTable TableOf(ushort port, ForwardingMode mode, params (string Name, string Address)[] nodes) => new(
        new LogIndex(1),
        [new ServiceRow(new ServiceId(1), "web", null, port, Protocol.Tcp, mode, HashPolicy.FiveTuple, port, new RingId(1))],
        [new RingRow(new RingId(1), [.. nodes.Select((_, index) => new NodeIndex((ushort)index))])],
        [.. nodes.Select(
            (node, index) => new NodeRow(
                new NodeIndex((ushort)index), new Generation(1), node.Name, IPAddress.Parse(node.Address), 0, NodeFlows.Keep))])
    {
        Digest = "",
    };
}
