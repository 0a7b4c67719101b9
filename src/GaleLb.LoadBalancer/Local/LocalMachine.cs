using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Netlink;

namespace GaleLb.LoadBalancer.Local;

/// <summary>The addresses that a replica keeps for itself, and the gateways on its two interfaces.</summary>
internal sealed record MachineView(ImmutableArray<IPAddress> Own, ImmutableArray<IPAddress> Gateways)
{
    public static readonly MachineView None = new([], []);
}

/// <summary>Reads the <see cref="MachineView"/> of this replica, at most once in a few seconds.</summary>
internal sealed class LocalMachine(DataPlaneOptions options, IDataPlane dataPlane, TimeProvider time, ILogger<LocalMachine> log)
{
    private const int AddressesMax = 256;

    private static readonly TimeSpan Fresh = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();
    private MachineView _view = MachineView.None;
    private long? _readAt;

    public MachineView Read()
    {
        lock (_gate)
        {
            if (_readAt is { } readAt && time.GetElapsedTime(readAt) < Fresh)
                return _view;
            _readAt = time.GetTimestamp();
            try
            {
                _view = ReadNow();
            }
            catch (BpfException error)
            {
                log.LogWarning("The addresses and gateways of this machine cannot be read; using the last ones: {Reason}", error.Message);
            }

            return _view;
        }
    }

    private MachineView ReadNow()
    {
        using NetlinkSocket netlink = NetlinkSocket.OpenForChanges();
        NetworkSnapshot network = NetworkSnapshot.Read(netlink);
        string[] names = [options.PrivateInterface, options.PublicInterface];
        IEnumerable<IPAddress> own = names.SelectMany(name => LocalInterface.Of(network, name)?.Addresses ?? []).Select(a => a.Address);
        IEnumerable<IPAddress> gateways = Gateways.Read()
            .Where(hop => names.Contains(network.Find(hop.Ifindex)?.Name) && !hop.Gateway.IsIPv6LinkLocal).Select(hop => hop.Gateway);
        return new MachineView(
            [.. options.SourceAddresses.Union(own.Except(dataPlane.HeldAddresses)).Take(AddressesMax)],
            [.. gateways.Distinct().Take(AddressesMax)]);
    }
}
