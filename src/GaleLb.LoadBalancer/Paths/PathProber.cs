using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using GaleLb.Checks;
using GaleLb.DataPlane.Probes;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Paths;

/// <summary>Sends all probes to nodes: as the packet programs forward, or through the kernel's TCP.</summary>
/// <param name="observer">Null if the data plane is off.</param>
internal sealed class PathProber(IPathObserver? observer, TimeProvider time)
{
    /// <summary>
    /// Includes the second SYN, which follows after a second. The first one may meet a full queue or a short pause of a healthy node.
    /// </summary>
    public static readonly TimeSpan ConnectTimeout = TimeSpan.FromMilliseconds(1200);

    /// <summary>Returns the probe that has the addresses of a check, and the port of the clients.</summary>
    public static NodeProbe DirectProbeOf(ServiceRow service, NodeRecord node)
    {
        NodePlace place = node.Place!;
        NodeRow row = new(place.Index, place.Generation, node.Name, place.Address, node.ForwardedPort, NodeFlows.Keep);
        return DirectProbeOf(service, row);
    }

    public static NodeProbe DirectProbeOf(ServiceRow service, NodeRow node) =>
        new(node.Index, node.Address, service.PortAt(node, service.Port));

    /// <summary>Returns the probes that take the clients' path instead.</summary>
    public ImmutableArray<NodeProbe> ClientProbesOf(ServiceRow service, NodeProbe direct)
    {
        if (service.Forwarding == ForwardingMode.L4)
            return [.. (observer?.SourcesFor(direct.Node, direct.Address) ?? []).Select(source => direct with { Source = source })];
        return service.Address is null
            ? []
            : [direct with { ServiceAddress = service.Address, IsTunneled = service.Forwarding == ForwardingMode.L3 }];
    }

    /// <inheritdoc cref="IPathObserver.ProbeAsync"/>
    public Task<ProbeResult> SendAsync(NodeProbe probe) => observer?.ProbeAsync(probe) ?? Task.FromResult(default(ProbeResult));

    /// <summary>For paths on which <see cref="SendAsync"/> cannot see the answer.</summary>
    public Task<ProbeAnswer> ConnectAsync(NodeProbe direct) =>
        ConnectAsync(new IPEndPoint(direct.Address, direct.Port), Task.Delay(ConnectTimeout, time), CancellationToken.None);

    public static async Task<ProbeAnswer> ConnectAsync(IPEndPoint node, Task timeout, CancellationToken stop)
    {
        using Socket socket = CheckSocket.CreateUnseen(node.AddressFamily);
        Task connecting = socket.ConnectAsync(node, stop).AsTask();
        await Task.WhenAny(connecting, timeout);
        // If this process was delayed, the answer may have arrived in time all the same.
        if (!connecting.IsCompleted && !socket.Poll(0, SelectMode.SelectWrite))
        {
            _ = connecting.ContinueWith(
                static aborted => aborted.Exception, CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously,
                TaskScheduler.Default);
            return ProbeAnswer.Silent;
        }
        try
        {
            await connecting;
            return ProbeAnswer.Accepted;
        }
        catch (SocketException error)
        {
            return error.SocketErrorCode == SocketError.ConnectionRefused ? ProbeAnswer.Refused : ProbeAnswer.Silent;
        }
    }
}
