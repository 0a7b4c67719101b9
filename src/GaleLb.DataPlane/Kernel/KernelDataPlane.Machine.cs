using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Machine;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Netlink;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Kernel;

/// <content>Clients and nodes on this machine.</content>
public sealed partial class KernelDataPlane
{
    private readonly MachineFilters _machineFilters;
    private readonly NetlinkSocket _machineRequests;
    private readonly SolicitedGroups _groups = new();
    private volatile string[] _machineWarnings = [];
    private volatile HashSet<IPAddress> _onLoopback = [];
    private bool _shouldShare;
    private volatile bool _shouldFence;
    private volatile string? _unfenced;

    /// <summary>The machine should be shared, and has the filters for that.</summary>
    private volatile bool _isShared;

    /// <summary>The last change that is complete; null if there is none.</summary>
    private (bool ShouldShare, bool IsShared)? _sharing;

    public void ShareMachine(bool isShared)
    {
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_disposed, this);
            if (_stopping || (_sharing is not null && isShared == _shouldShare))
                return;
            _shouldShare = isShared;
            PrepareMachine();
        }
    }

    public string? FenceFloating()
    {
        if (_shouldFence)
            return _unfenced;
        lock (_gate)
        {
            if (_stopping)
                return "gale-lb stops";
            AttachFence();
            ArrangePrograms();
            return _unfenced;
        }
    }

    /// <summary>Returns a warning if a step fails.</summary>
    private static string? Attempt(string consequence, Action step)
    {
        try
        {
            step();
            return null;
        }
        catch (Exception e) when (e is BpfException or DataPlaneException or SocketException or IOException or UnauthorizedAccessException)
        {
            return $"{consequence}: {e.Message}";
        }
    }

    /// <summary>Adds what is missing, also if another program has removed it. A failure must not stop the packets of others.</summary>
    private void PrepareMachine()
    {
        string? unshared = _shouldShare ? Attempt("this machine cannot be shared", PrepareSharing) : null;
        _isShared = _shouldShare && unshared is null;
        if (_shouldFence || _moving is { HasFloating: true })
            AttachFence();
        string? unbalanced = Attempt("clients on this machine are not balanced", () => _machineFilters.AttachLoopback(_machineRequests));
        ArrangePrograms();
        string?[] warnings =
        [
            unshared,
            unbalanced,
            Attempt("the change of shared_machines is incomplete", ApplySharing),
            Attempt("nodes on this machine cannot answer", RouteFixedSources),
        ];
        _machineWarnings = [.. warnings.OfType<string>()];
    }

    private void AttachFence()
    {
        _unfenced = Attempt("floating addresses cannot be fenced", () => _machineFilters.AttachFence(_machineRequests));
        _shouldFence = true;
    }

    private void PrepareSharing()
    {
        _machineFilters.AttachShared(_machineRequests);
        _groups.Follow(_moving?.Interfaces ?? []);
    }

    /// <summary>In this order, the kernel or the programs answer for a held address at every moment.</summary>
    private void ApplySharing()
    {
        if (_sharing == (_shouldShare, _isShared))
            return;
        _sharing = null;
        if (!_isShared)
            _moving?.ShareMachine(false);
        _programs.Maps.SetFlag(GaleConfigFlag.Shared, _isShared);
        if (_isShared)
            _moving?.ShareMachine(true);
        else
            _groups.Follow([]);
        int? localIfindex = _isShared ? _privateLink.Ifindex : null;
        _nextHops.SetLocalIfindex(localIfindex);
        _clientRoutes.ShareMachine(_isShared);
        FixedSources.RemoveRoutes(_pins, _machineRequests, except: localIfindex);
        _machineFilters.DetachUnused(_shouldShare, _shouldFence);
        _sharing = (_shouldShare, _isShared);
    }

    private void RouteFixedSources()
    {
        foreach (AddressFamily family in _options is { SourceNat: true, CopyFlows: false } ? _nextHops.LocalFamilies : [])
            FixedSources.AddRoute(family, _privateLink, _pins, _machineRequests);
    }

    /// <param name="network">With the addresses that move.</param>
    private void WriteMachine(NetworkSnapshot network)
    {
        WriteLinks(network);
        _onLoopback = [.. network.AddressesOf(MachineValue.LoopbackIfindex).Select(a => a.Address)];
    }

    /// <summary>Names an L4 service whose moving address is on the loopback interface, as on a node of an L2 service.</summary>
    private IEnumerable<string> LoopbackWarnings(ForwardingTable? table) => table is null || _moving is null || _options.RoutesAddresses
        ? []
        : table.Services.Where(row => row is { Forwarding: ForwardingMode.L4, Address: { } address } && _onLoopback.Contains(address))
            .Select(row => $"service {row.Name} fails for clients on this machine, because {row.Address} is on its loopback interface; "
                + "remove it there, or give the service an address that no L2 service has")
            .Take(1);

    /// <summary>See local_source_select in bpf/flows/source_ports.h.</summary>
    private ImmutableArray<IPAddress> LocalSources(ForwardingTable table)
    {
        ImmutableArray<AddressFamily> families = _nextHops.LocalFamilies;
        if (families.IsEmpty || !_options.SourceNat)
            return [];
        IEnumerable<IPAddress> sources = table.Services.Where(row => row.Forwarding == ForwardingMode.L4).SelectMany(SourcesOf);
        return [.. sources.Where(source => families.Contains(source.AddressFamily)).Distinct()];

        IEnumerable<IPAddress> SourcesOf(ServiceRow row)
        {
            if (_options.CopyFlows)
                return _options.SourceAddresses;
            if (row.Address is not { } address)
                return [FixedSources.V4, FixedSources.V6];
            IPAddress lastResort = FixedSources.Of(address.AddressFamily);
            if (_moving?.IsLocalSource(address) != true || _onLoopback.Contains(address))
                return [lastResort];
            return row.IsRange ? [address, lastResort] : [address];
        }
    }
}
