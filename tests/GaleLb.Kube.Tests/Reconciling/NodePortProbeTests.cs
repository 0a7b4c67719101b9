using System.Net;
using System.Net.Sockets;
using GaleLb.Kube.Reconciling;

namespace GaleLb.Kube.Tests.Reconciling;

public sealed class NodePortProbeTests
{
    [Fact]
    public async Task AnswersAsync_OneNodeRefuses_IsFalseUntilItAccepts()
    {
        using NodePortProbe probe = new(new ManualTime());
        using Socket first = Bind(), second = Bind();
        IPEndPoint[] nodePorts = [(IPEndPoint)first.LocalEndPoint!, (IPEndPoint)second.LocalEndPoint!];
        first.Listen();

        (await probe.AnswersAsync(nodePorts, CancellationToken.None)).Should().BeFalse();
        second.Listen();
        (await probe.AnswersAsync(nodePorts, CancellationToken.None)).Should().BeTrue();
    }

    [Fact]
    public async Task AnswersAsync_WithoutNodes_IsFalse()
    {
        using NodePortProbe probe = new(new ManualTime());

        (await probe.AnswersAsync([], CancellationToken.None)).Should().BeFalse();
    }

    private static Socket Bind()
    {
        Socket socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        return socket;
    }
}
