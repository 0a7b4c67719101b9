using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using GaleLb.Configuration.Options;
using GaleLb.DataPlane.Addresses;
using GaleLb.Node.Hosting;
using GaleLb.Rpc.V1;

namespace GaleLb.Node.Forwarding;

/// <summary>
/// Adds the addresses of L2 and L3 services to this node, so that it accepts their packets and answers clients directly. The
/// node must not answer ARP for these addresses: only replicas may attract their traffic.
/// </summary>
/// <remarks>
/// Does not touch existing settings: an address of the host's own configuration is not removed, and a stricter setting is kept. An address
/// that another program removes is added again.
/// </remarks>
internal sealed class NodeServiceAddresses(string device, IHostNetwork network, NodeLog log, TimeProvider time) : IDisposable
{
    private static readonly TimeSpan RenewalInterval = TimeSpan.FromSeconds(1);

    // arp_ignore = 1: answer ARP only for addresses of the receiving interface. arp_announce = 2: announce only addresses of the sending
    // interface.
    private static readonly (string Path, int Least)[] Settings =
        [("net/ipv4/conf/all/arp_ignore", 1), ("net/ipv4/conf/all/arp_announce", 2)];

    private readonly List<(string Path, int Before, int Now)> _changed = [];
    private readonly Lock _gate = new();
    private readonly HashSet<IPAddress> _lost = [];
    private ImmutableArray<IPAddress> _held = [];
    private ITimer? _renewal;

    public NodeServiceAddresses(NodeOptions options, IHostNetwork network, NodeLog log, TimeProvider time)
        : this(options.Forwarding.Device, network, log, time)
    {
    }

    /// <summary>What <see cref="Dispose"/> would undo.</summary>
    public HostChanges Changes
    {
        get
        {
            lock (_gate)
                return new HostChanges(device, _held, [.. _changed]);
        }
    }

    /// <summary>
    /// The addresses of the last call of <see cref="Hold"/> that this host did not accept, such as IPv6 addresses if IPv6 is off.
    /// </summary>
    public ImmutableArray<IPAddress> Refused { get; private set; } = [];

    /// <summary>Returns the service addresses that this node needs.</summary>
    /// <param name="services">The services of the cluster.</param>
    public static ImmutableArray<IPAddress> Wanted(NodeOptions options, IEnumerable<ServiceConfig> services)
    {
        if (options.Forwarding.Mode == NodeForwardingMode.None)
            return [];
        if (!options.Forwarding.Addresses.IsEmpty)
            return options.Forwarding.Addresses;
        IEnumerable<ServiceConfig> direct = services.Where(
            service => service.Forwarding == "l2"
            || (service.Forwarding == "l3" && options.Forwarding.Mode == NodeForwardingMode.L3));
        IEnumerable<IPAddress> offered = direct.Where(service => options.Node.Offers(service.Name, service.Group)).SelectMany(Of);
        return
        [
            .. offered.Distinct()
                // With a replica's address, this node would send its heartbeats to itself.
                .Where(address => !options.LoadBalancers.Any(replica => address.Equals(replica.Ip))),
        ];
    }

    /// <summary>Returns the valid addresses of a service.</summary>
    public static IEnumerable<IPAddress> Of(ServiceConfig service) =>
        service.Addresses.Select(text => IPAddress.TryParse(text, out IPAddress? address) ? address : null).OfType<IPAddress>();

    /// <inheritdoc cref="IHostNetwork.IsLocal"/>
    public bool IsLocal(IPAddress address) => network.IsLocal(address);

    /// <summary>
    /// Adds missing addresses and removes those that are no longer needed. Retries <see cref="Refused"/> addresses with each call. A
    /// failure for one address does not affect the others.
    /// </summary>
    public void Hold(ImmutableArray<IPAddress> wanted)
    {
        using Lock.Scope scope = _gate.EnterScope();
        if (wanted.SequenceEqual(_held))
        {
            Refused = [];
            return;
        }
        // Change the ARP settings first. If an address answered ARP even for a moment, this node alone would receive the service's traffic.
        string? loud = wanted.Any(IsV4) ? Failure(KeepSilent) : null;
        List<IPAddress> refused = [];
        foreach (IPAddress address in wanted.Except(_held))
        {
            string? failure = (IsV4(address) ? loud : null) ?? Failure(() => Add(address));
            if (failure is null)
                continue;
            refused.Add(address);
            if (!Refused.Contains(address))
                log.Warn($"{failure}; services at {address} are reported as not serving");
        }
        foreach (IPAddress address in _held.Except(wanted))
            Attempt(() => Release(address));
        Refused = [.. refused];
        _held = [.. wanted.Except(refused)];
        if (!_held.IsEmpty)
            _renewal ??= time.CreateTimer(_ => Renew(), null, RenewalInterval, RenewalInterval);
    }

    /// <summary>Takes over from another process, before the first <see cref="Hold"/>. Wanted addresses stay without a gap.</summary>
    public void Adopt(HostChanges former, ImmutableArray<IPAddress> wanted)
    {
        using Lock.Scope scope = _gate.EnterScope();
        _changed.AddRange(former.Settings);
        foreach (IPAddress address in former.Addresses.Where(address => former.Device != device || !wanted.Contains(address)))
            Attempt(() => network.RemoveAddress(address, former.Device));
    }

    /// <summary>Leaves addresses and settings as they are, because another process has taken them over.</summary>
    public void Abandon()
    {
        using Lock.Scope scope = _gate.EnterScope();
        _changed.Clear();
        _held = [];
    }

    /// <summary>Removes the added addresses, then restores the settings.</summary>
    public void Dispose()
    {
        using Lock.Scope scope = _gate.EnterScope();
        _renewal?.Dispose();
        foreach (IPAddress address in _held)
            Attempt(() => Release(address));
        foreach ((string path, int before, int now) in _changed)
        {
            Attempt(() =>
            {
                // Keep a value that somebody else has set in the meantime.
                if (network.ReadSetting(path) == now)
                    network.WriteSetting(path, before);
            });
        }
        _changed.Clear();
        _held = [];
    }

    private void Add(IPAddress address)
    {
        bool isOwn = network.KeepAddress(address, device) != KeptAddress.Permanent;
        log.Write(
            $"service address {address} is on "
            + $"{device}{(isOwn ? "" : "; it was there before, and gale-node will not remove it")}");
    }

    private void Renew()
    {
        using Lock.Scope scope = _gate.EnterScope();
        // The keeper of a node with another name restores the settings when it ends.
        string? loud = _held.Any(IsV4) ? Failure(KeepSilent) : null;
        foreach (IPAddress address in _held)
        {
            KeptAddress found = default;
            string? failure = (IsV4(address) ? loud : null) ?? Failure(() => found = network.KeepAddress(address, device));
            if (found == KeptAddress.Added)
                log.Warn($"service address {address} was missing on {device} and has been added again");
            if (failure is null)
                _lost.Remove(address);
            else if (_lost.Add(address))
                log.Warn($"service address {address} cannot be kept, retrying every second: {failure}");
        }
    }

    private void KeepSilent()
    {
        foreach ((string path, int least) in Settings)
        {
            int before = network.ReadSetting(path);
            if (before >= least)
                continue;
            network.WriteSetting(path, least);
            _changed.RemoveAll(setting => setting.Path == path);
            _changed.Add((path, before, least));
        }
    }

    private void Release(IPAddress address)
    {
        if (network.RemoveAddress(address, device))
            log.Write($"service address {address} was removed from {device}");
    }

    // Continue the cleanup after a failure.
    private void Attempt(Action action)
    {
        if (Failure(action) is { } failure)
            log.Warn($"cleanup failed: {failure}");
    }

    private static string? Failure(Action action)
    {
        try
        {
            action();
            return null;
        }
        catch (HostNetworkException e)
        {
            return e.Message;
        }
    }

    private static bool IsV4(IPAddress address) => address.AddressFamily == AddressFamily.InterNetwork;
}
