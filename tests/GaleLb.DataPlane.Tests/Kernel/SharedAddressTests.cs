using System.Net;
using System.Net.Sockets;
using GaleLb.DataPlane.Copies;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Kernel;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.Kernel;

/// <summary>Tests two nodes at one address, each with its own port.</summary>
public sealed class SharedAddressTests
{
    private const ushort OtherPort = Lab.TargetPort + 1;

    [RootFact]
    public void Connections_OfANodeThatIsRemoved_EndWithoutThoseOfItsNeighbour()
    {
        using Lab lab = new();
        lab.StartServers();
        lab.StartServers(OtherPort);
        using KernelDataPlane plane = Start(lab, Protocol.Tcp);
        List<TcpClient> clients = [.. Enumerable.Range(0, 20).Select(_ => lab.Open())];
        Dictionary<int, int> ports = plane.ListFlows(FlowFilter.Everything, 100).ToDictionary(f => f.Client.Port, f => f.Node.Port);
        ports.Values.Distinct().Should().BeEquivalentTo([(int)Lab.TargetPort, OtherPort]);

        lab.Balancer.Do(() => plane.Apply(Table(2, Protocol.Tcp, 0)));

        foreach (TcpClient client in clients)
        {
            Action exchange = () => Lab.Exchange(client);
            if (ports[((IPEndPoint)client.Client.LocalEndPoint!).Port] == Lab.TargetPort)
                exchange.Should().NotThrow();
            else
                exchange.Should().Throw<IOException>("the connection is reset");
            client.Dispose();
        }
    }

    /// <summary>The replica loses its flows, as if it was another one, and gets the copies.</summary>
    [RootFact]
    public void Connections_CopiedToAnotherReplica_StayWithTheirNodes()
    {
        using Lab lab = new();
        lab.StartServers();
        lab.StartServers(OtherPort);
        using KernelDataPlane plane = Start(lab, Protocol.Tcp, lab.Options(XdpMode.Tc) with { CopyFlows = true });
        IFlowCopier copier = plane.Copier!;
        List<TcpClient> clients = [.. Enumerable.Range(0, 20).Select(_ => lab.Open())];
        lab.Silence(true);
        List<FlowRecord> flows = [];
        copier.ReadSets(0, copier.Sets, [GaleAddress.From(Lab.PrivateOne)], flows);
        flows.Select(f => f.Flow.DestinationPort.Host).Distinct().Should().BeEquivalentTo([Lab.TargetPort, OtherPort]);
        using BpfMap config = BpfMap.OpenPinned($"{lab.PinDirectory}/config");
        config.TryLookUp(0u, out GaleConfig settings).Should().BeTrue();
        using FlowTable table = FlowTable.OpenPinned(lab.PinDirectory, settings.FlowSeed);
        flows.ForEach(flow => table.Remove(flow.Key).Should().BeTrue());

        (ReadOnlyMemory<byte> routes, ReadOnlyMemory<byte> bytes) = new FlowEncoder().Encode([.. flows], copier.NowMs);
        copier.Insert([.. new FlowDecoder().Decode(routes.Span, bytes.Span, copier.NowMs)], copier.NextNumber()).Should().Be(0);

        lab.Silence(false);
        foreach (TcpClient client in clients)
        {
            Lab.Exchange(client);
            client.Dispose();
        }
    }

    /// <summary>Nothing listens on the port of the second node, so its machine answers with an ICMP error.</summary>
    [RootFact]
    public void Datagrams_OneNodeRefusesThem_OnlyItsClientsAreNotified()
    {
        using Lab lab = new();
        lab.StartDatagramServers();
        lab.Nodes[0].Run("sysctl", "-qw", "net.ipv4.icmp_ratelimit=0");
        using KernelDataPlane plane = Start(lab, Protocol.Udp);
        List<SocketError> results = [];
        for (int i = 0; i < 20; i++)
        {
            using Socket client = lab.Client.Do(
                () => new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp) { ReceiveTimeout = 60_000 });
            // The kernel may choose the port of a closed socket again, and two clients would then share a flow.
            client.Bind(new IPEndPoint(IPAddress.Any, 20_000 + i));
            client.Connect(Lab.VipOne, Lab.ServicePort);
            client.Send([1, 2, 3]);
            client.Receive(new byte[10], SocketFlags.None, out SocketError error);
            results.Add(error);
        }

        results.Distinct().Should().BeEquivalentTo([SocketError.Success, SocketError.ConnectionRefused]);
        plane.ListFlows(FlowFilter.Everything, 100)
            .Should().HaveCount(results.Count(r => r == SocketError.Success)).And.OnlyContain(f => f.Node.Port == Lab.TargetPort);
    }

    private static KernelDataPlane Start(Lab lab, Protocol protocol, DataPlaneOptions? options = null)
    {
        KernelDataPlane plane = lab.StartDataPlane(options);
        lab.Balancer.Do(() => plane.Apply(Table(1, protocol, 0, 1)));
        Wait.Until(() => lab.Balancer.Do(() => plane.Status).NextHops.All(h => h.Resolved), "both nodes resolved");
        return plane;
    }

    private static ForwardingTable Table(ulong index, Protocol protocol, params int[] nodes) => Tables.Of(
        index, [Tables.Service(0, null, Lab.ServicePort, 0).With(d => d with { Protocol = protocol })], [Tables.Ring(0, nodes)],
        nodes.Select(node => Tables.Node(node, Lab.NodeOne, port: (ushort)(Lab.TargetPort + node))));
}
