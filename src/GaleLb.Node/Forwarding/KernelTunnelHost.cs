using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane;
using GaleLb.DataPlane.Decapsulation;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Netlink;
using GaleLb.State.Forwarding;

namespace GaleLb.Node.Forwarding;

/// <summary>The decapsulation features of this host through netlink and libbpf, in the network namespace of the calling thread.</summary>
internal sealed class KernelTunnelHost : ITunnelHost
{
    public ImmutableArray<TunnelDevice> Devices() => Try(() =>
    {
        ImmutableArray<TunnelDevice>.Builder devices = ImmutableArray.CreateBuilder<TunnelDevice>();
        using NetlinkSocket socket = NetlinkSocket.Open();
        socket.Request(
            NetlinkRequests.DumpLinks(),
            (in NetlinkMessage message) =>
            {
                if (message.Type == NetlinkType.NewLink && TunnelDevice.Parse(message.Payload) is { } device)
                    devices.Add(device);
            },
            "list the tunnel devices");
        return devices.ToImmutable();
    });

    public ImmutableArray<TunnelInterface> InterfacesFor(IPAddress own, IEnumerable<IPAddress> replicas) => Try(() =>
    {
        using NetlinkSocket socket = NetlinkSocket.OpenForChanges();
        NetworkSnapshot present = NetworkSnapshot.Read(socket);
        if (!present.Addresses.Any(address => own.Equals(address.Address)))
        {
            throw new HostNetworkException(
                $"the node's address {own} is not on any interface of this host, so l3 packets cannot arrive; set node.ip");
        }
        HashSet<int> routed = [];
        foreach (IPAddress replica in replicas)
            routed.UnionWith(TunnelInterfaces.OfRoute(socket, present, own, replica));
        return TunnelInterfaces.Choose(present, own, routed);
    });

    public IUnwrapper Attach(string device, DecapsulationHook hook) => Try(() =>
    {
        Link link = Read().Find(device) ?? throw new HostNetworkException($"interface {device} no longer exists");
        List<string> warnings = [];
        return new Unwrapper(Decapsulator.Attach(link, hook, warnings), device, warnings);
    });

    private static NetworkSnapshot Read()
    {
        using NetlinkSocket socket = NetlinkSocket.Open();
        return NetworkSnapshot.Read(socket);
    }

    private static T Try<T>(Func<T> action)
    {
        try
        {
            return action();
        }
        catch (Exception e) when (e is DataPlaneException or BpfException)
        {
            throw new HostNetworkException($"forwarding.mode \"l3\" cannot be set up: {e.Message}", e);
        }
    }

    private sealed class Unwrapper(Decapsulator program, string device, List<string> warnings) : IUnwrapper
    {
        public string Description => $"on {device}, {HookName(program.Mode)}{string.Concat(warnings.Select(w => $"; {w}"))}";

        public bool IsAttached => Try(() => program.IsAttached);

        public void Hold(IPAddress own, ImmutableArray<IPAddress> services) => Try(() =>
        {
            program.Hold(own, services);
            return 0;
        });

        public string[] KeepFirst() => Try(program.KeepFirst);

        public string Count() => Try(() => string.Join(", ", program.ReadPackets()
            .Where(count => count.Key == GaleNodeOutcome.Unwrapped || count.Value > 0)
            .Select(count => $"{count.Value} packets {Words(count.Key)}")));

        public void Dispose() => program.Dispose();

        private static string HookName(XdpMode mode) => mode switch
        {
            XdpMode.Native => "native XDP",
            XdpMode.Tc => "TC",
            _ => "generic XDP",
        };

        private static string Words(GaleNodeOutcome outcome) => outcome switch
        {
            GaleNodeOutcome.Passed => "passed unchanged",
            GaleNodeOutcome.Unwrapped => "decapsulated",
            GaleNodeOutcome.PassedUnheld => "for other addresses",
            GaleNodeOutcome.PassedFragment => "in fragments",
            GaleNodeOutcome.PassedMalformed => "malformed",
            GaleNodeOutcome.DroppedCongested => "dropped for congestion",
            _ => outcome.ToString(),
        };
    }
}
