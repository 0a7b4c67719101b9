using System.Net;
using GaleLb.DataPlane.Addresses;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Maps;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Netlink;
using GaleLb.DataPlane.Probes;
using GaleLb.DataPlane.Routing;

namespace GaleLb.DataPlane.Kernel;

/// <summary>Owns the sockets and routes that <see cref="PathObserver"/> and <see cref="PublicObserver"/> use.</summary>
internal sealed class PathSockets(KernelSetup setup, List<string> remarks) : IDisposable
{
    /// <summary>Clients behind a router send no larger packets, also where a network has jumbo frames.</summary>
    public const int ClientMtu = 1500;

    /// <summary>
    /// Protects the sockets. A thread that holds it and finds the data plane not disposed may use them. It must not take the main lock.
    /// </summary>
    public Lock Gate { get; } = new();

    public NetlinkSocket Requests { get; } = NetlinkSocket.OpenForChanges();

    /// <summary>The routes of answers to clients. They need no lock.</summary>
    public ClientRouteMonitor ClientRoutes { get; } = OpenClientRoutes(setup);

    /// <summary>The sender of probes; null if the kernel has refused its socket.</summary>
    public ProbeSender? Probes { get; } = OpenProbes(setup, remarks);

    /// <summary>The sockets for questions to neighbours, by the name of their public interface.</summary>
    public Dictionary<string, (NeighbourSocket Socket, Link Link)> Neighbours { get; } = new(StringComparer.Ordinal);

    /// <summary>The sockets of the last echo requests, by the address of their node.</summary>
    public Dictionary<IPAddress, EchoSocket> Echoes { get; } = [];

    public void CloseEchoes()
    {
        foreach (EchoSocket echo in Echoes.Values)
            echo.Dispose();
        Echoes.Clear();
    }

    public void Dispose()
    {
        lock (Gate)
        {
            CloseEchoes();
            Probes?.Dispose();
            foreach ((NeighbourSocket socket, _) in Neighbours.Values)
                socket.Dispose();
            Requests.Dispose();
            ClientRoutes.Dispose();
        }
    }

    private static ClientRouteMonitor OpenClientRoutes(KernelSetup setup)
    {
        KernelMaps maps = setup.Maps;
        (GaleAddress address, GaleAddress mask) = setup.Options.PrivateSubnet;
        int length = (int)UInt128.PopCount(Prefix.Of(mask.ToIPAddress()).Bits);
        Prefix? subnet = length == 0 ? null : Prefix.Of(address.ToIPAddress()).Cut(length);
        ClientRouteMap map = new(maps.ClientRoutes, plan =>
        {
            maps.ChangeMachine(plan.WithUsualNetworks);
            maps.ChangeConfig(config => config with { Flags = (config.Flags & ~ClientRoutePlan.AllFlags) | plan.Flags });
        });
        RoutingSides sides = new([.. setup.Links.Public.Select(link => link.Ifindex)], setup.Links.Private.Ifindex, subnet)
        {
            IsShared = setup.IsSharedAtStart,
        };
        return new ClientRouteMonitor(sides, map.Write, setup.Time);
    }

    private static ProbeSender? OpenProbes(KernelSetup setup, List<string> warnings)
    {
        try
        {
            return new ProbeSender(
                FrameSocket.Open(setup.Links.Private.Ifindex), setup.Maps.Probes.MapMemory(), setup.Options.ProbePort, setup.Time);
        }
        catch (BpfException e)
        {
            warnings.Add($"this replica cannot probe nodes on the path of clients: {e.Message}");
            return null;
        }
    }
}
