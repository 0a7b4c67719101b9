using System.Net;
using System.Net.Sockets;
using GaleLb.DataPlane;
using GaleLb.DataPlane.Probes;
using GaleLb.Platform;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Paths;

/// <summary>Probes a port from this machine's own address, and for TCP also on the clients' path: a firewall may admit only that.</summary>
internal sealed class PortProber(IDataPlane plane, TimeProvider time) : IPortProber
{
    private readonly PathProber _prober = new(plane.Paths, time);

    public bool IsLocal(IPAddress address) => plane.IsOwnAddress(address);

    public async Task<PortState> ProbeAsync(ServiceRow service, NodeRecord node, CancellationToken stop)
    {
        NodeProbe direct = PathProber.DirectProbeOf(service, node);
        if (service.Protocol == Protocol.Udp)
            return await ProbeUdpAsync(new IPEndPoint(direct.Address, direct.Port), stop);
        IEnumerable<NodeProbe> likeClients = _prober.ClientProbesOf(service, direct).Where(probe => probe != direct);
        Task<ProbeResult[]> sending = Task.WhenAll(likeClients.Select(_prober.SendAsync));
        ProbeAnswer own = await _prober.ConnectAsync(direct).WaitAsync(stop);
        ProbeAnswer[] answers = [own, .. (await sending).Select(result => result.Answer)];
        if (answers.Contains(ProbeAnswer.Accepted))
            return PortState.Open;
        return answers.Contains(ProbeAnswer.Refused) ? PortState.Closed : PortState.Absent;
    }

    private async Task<PortState> ProbeUdpAsync(IPEndPoint port, CancellationToken stop)
    {
        Task<PortState> sending = SendDatagramAsync(port, stop);
        MachineSigns signs = await LifeSignListener.ListenAsync(port.Address, confirms: true, sending);
        PortState answer = await sending;
        if (answer != PortState.Unknown)
            return answer;
        if (signs.Given != LifeSigns.None)
            return PortState.Quiet;
        return signs.IsUnresolved ? PortState.Absent : PortState.Unknown;
    }

    /// <summary>Sends an empty datagram. Other errors than a port unreachable may come from a router or a firewall.</summary>
    private async Task<PortState> SendDatagramAsync(IPEndPoint port, CancellationToken stop)
    {
        using TimeLimit timeout = new(PathProber.ConnectTimeout, time, stop);
        using Socket socket = new(port.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
        try
        {
            await socket.ConnectAsync(port, timeout.Token);
            await socket.SendAsync(ReadOnlyMemory<byte>.Empty, timeout.Token);
            await socket.ReceiveAsync(new byte[1].AsMemory(), timeout.Token);
            return PortState.Open;
        }
        catch (SocketException error) when (error.SocketErrorCode == SocketError.ConnectionRefused)
        {
            return PortState.Closed;
        }
        catch (SocketException)
        {
            // The signs of life need their time all the same.
            await Task.Delay(Timeout.InfiniteTimeSpan, time, timeout.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return PortState.Unknown;
        }
        catch (OperationCanceledException) when (!stop.IsCancellationRequested)
        {
            return PortState.Unknown;
        }
    }
}
