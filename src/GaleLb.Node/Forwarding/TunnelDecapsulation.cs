using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using GaleLb.Configuration.Options;
using GaleLb.DataPlane.Decapsulation;
using GaleLb.Node.Hosting;

namespace GaleLb.Node.Forwarding;

/// <summary>
/// Ensures that packets of L3 services are decapsulated: by existing tunnel devices of the kernel, or by a packet program on
/// the interface with the node's address.
/// </summary>
/// <remarks>Never creates or changes tunnel devices. Not thread-safe.</remarks>
internal sealed class TunnelDecapsulation(NodeForwardingOptions options, IHostNetwork network, ITunnelHost host, NodeLog log) : IDisposable
{
    private const int StrictReversePath = 1;
    private const int LooseReversePath = 2;

    /// <summary>The number of a replica's answers that shows whether they pass the program.</summary>
    private const int AnswersToJudge = 4;

    private IUnwrapper? _unwrapper;
    private (string Name, int Index) _device;
    private string? _lastLogged;
    private int? _strictness;
    private ImmutableArray<IPAddress> _unwrapped = [];
    private (long Answers, long Packets, bool IsBypassed)? _counted;
    private bool _isAbandoned;

    /// <summary>The settings that <see cref="Dispose"/> would restore.</summary>
    public ImmutableArray<(string Path, int Before, int Now)> Settings =>
        _strictness is { } before ? [(ReversePath(_device.Name), before, LooseReversePath)] : [];

    /// <param name="own">The address of this node, to which replicas send packets.</param>
    /// <param name="services">The destinations of the inner packets. <see cref="NodeServiceAddresses"/> adds them to this host.</param>
    /// <exception cref="HostNetworkException">This host cannot decapsulate the packets.</exception>
    public void Hold(IPAddress own, ImmutableArray<IPAddress> services)
    {
        if (options.Mode != NodeForwardingMode.L3)
            return;
        if (services.IsEmpty || IsLeftToTheKernel(own, services))
        {
            TakeOff();
            return;
        }
        (string Name, int Index) device = host.InterfaceOf(own);
        if (_unwrapper is not { IsAttached: true } || device != _device)
        {
            TakeOff();
            _unwrapper = host.Attach(device.Name, options.Decapsulation switch
            {
                NodeDecapsulation.Xdp => DecapsulationHook.Xdp,
                NodeDecapsulation.Tc => DecapsulationHook.Tc,
                _ => DecapsulationHook.Auto,
            });
            _device = device;
            LogOnce($"packets for service addresses are decapsulated {_unwrapper.Description}");
        }
        // Clients' packets arrive on the interface towards the replicas, but the responses may leave through another one.
        if (services.Any(address => address.AddressFamily == AddressFamily.InterNetwork))
            LoosenReversePath();
        _unwrapper.Hold(own, services);
        _unwrapped = services;
    }

    /// <summary>Returns the addresses whose packets are not decapsulated, each with the cause and the remedy.</summary>
    /// <param name="services">The addresses of L3 services.</param>
    /// <param name="failure">Why <see cref="Hold"/> has failed; null if it has not.</param>
    /// <exception cref="HostNetworkException">The kernel cannot be asked.</exception>
    public Dictionary<IPAddress, string> FindFaults(IPAddress own, IPAddress[] services, ReplicaContact replica, string? failure)
    {
        Dictionary<IPAddress, string> faults = [];
        if (services.Length == 0)
            return faults;
        // An operator may have set up one device for each replica.
        TunnelDevice[] devices = [.. host.Devices().Select(device => device with { Remote = null })];
        string? bypass = FindBypass(replica);
        foreach (IPAddress address in services.Where(address => !devices.Any(device => device.Takes(own, IsV6(address)))))
        {
            string remedy = options.Mode == NodeForwardingMode.L3
                ? failure ?? "add it to forwarding.addresses in node.toml"
                : "set forwarding.mode = \"l3\" in node.toml";
            if (!_unwrapped.Contains(address))
                faults[address] = $"nothing on the host decapsulates the packets for {address}; {remedy}";
            else if (bypass is not null)
                faults[address] = bypass;
        }
        return faults;
    }

    /// <summary>Leaves the program and the settings as they are, because another process has taken them over.</summary>
    public void Abandon() => _isAbandoned = true;

    public void Dispose()
    {
        if (!_isAbandoned)
            TakeOff();
    }

    /// <summary>
    /// The route to a replica does not tell where its packets arrive, since routes can be asymmetric. But its answers to heartbeats take
    /// the same way as encapsulated packets, so a program on the right interface counts them.
    /// </summary>
    private string? FindBypass(ReplicaContact replica)
    {
        if (_unwrapper is null)
            return null;
        long packets = _unwrapper.Packets;
        _counted ??= (replica.Answers, packets, false);
        long answers = replica.Answers - _counted.Value.Answers;
        // One packet can have several answers.
        if (answers >= AnswersToJudge)
            _counted = (replica.Answers, packets, packets - _counted.Value.Packets < answers / 2);
        if (!_counted.Value.IsBypassed || network.InterfaceTowards(replica.Address) is not { } towards || towards == _device.Name)
            return null;
        return $"gale-node decapsulates on {_device.Name}, which has the node's address, but the replicas' packets do not arrive there; "
            + $"set node.ip in node.toml to an address of {towards}, or set up a tunnel device";
    }

    private bool IsLeftToTheKernel(IPAddress own, ImmutableArray<IPAddress> services)
    {
        if (options.Decapsulation is NodeDecapsulation.Xdp or NodeDecapsulation.Tc)
            return false;
        ImmutableArray<TunnelDevice> devices = host.Devices();
        SortedSet<string> used = new(StringComparer.Ordinal);
        foreach (bool isV6 in services.Select(IsV6).Distinct())
        {
            TunnelDevice? taker = devices.FirstOrDefault(device => device.Takes(own, isV6));
            if (taker is null && options.Decapsulation == NodeDecapsulation.Auto)
                return false;
            if (taker is null)
            {
                string found = devices.IsEmpty ? "there is none" : $"there are {string.Join(", ", devices.Select(device => device.Name))}";
                throw new HostNetworkException(
                    $"forwarding.decapsulation is \"kernel\", but no active tunnel device accepts {Family(isV6)} inside "
                    + $"{Family(IsV6(own))} "
                    + $"for {own} from any sender ({found}); set one up, or set it to \"xdp\"");
            }
            used.Add(taker.Name);
        }
        LogOnce($"packets for service addresses are decapsulated by {string.Join(" and ", used)}");
        return true;
    }

    private void LoosenReversePath()
    {
        if (_strictness is not null)
            return;
        // The kernel uses the larger of the two values.
        int before = network.ReadSetting(ReversePath(_device.Name));
        if (Math.Max(network.ReadSetting(ReversePath("all")), before) != StrictReversePath)
            return;
        network.WriteSetting(ReversePath(_device.Name), LooseReversePath);
        _strictness = before;
    }

    private void TakeOff()
    {
        RestoreReversePath();
        (_unwrapped, _counted) = ([], null);
        if (_unwrapper is null)
            return;
        log.Write($"no longer decapsulating on {_device.Name}: {_unwrapper.Count()}");
        _unwrapper.Dispose();
        _unwrapper = null;
        _lastLogged = null;
    }

    private void RestoreReversePath()
    {
        if (_strictness is not { } before)
            return;
        _strictness = null;
        try
        {
            // Keep a value that somebody else has set in the meantime.
            if (network.ReadSetting(ReversePath(_device.Name)) == LooseReversePath)
                network.WriteSetting(ReversePath(_device.Name), before);
        }
        catch (HostNetworkException e)
        {
            log.Write($"cleanup failed: {e.Message}");
        }
    }

    private void LogOnce(string message)
    {
        if (message != _lastLogged)
            log.Write(message);
        _lastLogged = message;
    }

    private static string ReversePath(string device) => $"net/ipv4/conf/{device}/rp_filter";

    private static bool IsV6(IPAddress address) => address.AddressFamily == AddressFamily.InterNetworkV6;

    private static string Family(bool isV6) => isV6 ? "IPv6" : "IPv4";
}
