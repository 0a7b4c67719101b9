using System.Net.Sockets;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Machine;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Netlink;
using GaleLb.DataPlane.NextHops;
using GaleLb.DataPlane.Pins;
using GaleLb.DataPlane.Programs;
using GaleLb.DataPlane.Routing;

namespace GaleLb.DataPlane.Kernel;

/// <summary>
/// Attaches the filters and routes for clients, nodes and floating addresses on this machine, and keeps all TC programs of this replica
/// ahead of foreign ones. Everything changes under the main lock.
/// </summary>
/// <remarks>
/// Sharing has three states:
/// <list type="bullet">
/// <item>Not wanted: <see cref="IsShared"/> is false, and the filters for sharing are removed.</item>
/// <item>Wanted, but refused by the kernel: <see cref="IsShared"/> is false, and <see cref="Warnings"/> says why.</item>
/// <item>Shared: the filters were attached before the programs got the flag.</item>
/// </list>
/// Each <see cref="Prepare"/> repeats a change that was refused or is incomplete. Once the fence is wanted, it stays wanted.
/// </remarks>
internal sealed class MachineAttachments(
    KernelSetup setup, DataPlaneState state, Attachments attachments, MachineFilters filters, NetlinkSocket requests,
    LeasedAddresses leased, NextHopMonitor nextHops, ClientRouteMonitor clientRoutes) : IDisposable
{
    private readonly SolicitedGroups _groups = new();
    private readonly ProgramOrder _order = new();
    private readonly List<DataPlaneWarning> _orderWarnings = [];
    private volatile string[] _warnings = [];
    private bool _shouldShare = setup.IsSharedAtStart;
    private volatile bool _isShared;
    private volatile bool _shouldFence;
    private volatile string? _unfenced;

    /// <summary>The last change that is complete; null if there is none.</summary>
    private (bool ShouldShare, bool IsShared)? _sharing;

    /// <summary>Whether the machine should be shared, and has the filters for that.</summary>
    public bool IsShared => _isShared;

    /// <summary>The steps of the last <see cref="Prepare"/> that have failed.</summary>
    public IEnumerable<string> Warnings => _warnings;

    /// <summary>The places where a foreign program may run first. The reader holds the main lock.</summary>
    public IEnumerable<DataPlaneWarning> OrderWarnings => _orderWarnings;

    /// <inheritdoc cref="IForwardingControl.ShareMachine"/>
    public void ShareMachine(bool isShared)
    {
        lock (state.Gate)
        {
            state.ThrowIfDisposed();
            if (state.IsStopping || (_sharing is not null && isShared == _shouldShare))
                return;
            _shouldShare = isShared;
            Prepare();
        }
    }

    /// <inheritdoc cref="IServiceAddresses.FenceFloating"/>
    public string? FenceFloating()
    {
        if (_shouldFence)
            return _unfenced;
        lock (state.Gate)
        {
            if (state.IsStopping)
                return "gale-lb stops";
            AttachFence();
            ArrangePrograms();
            return _unfenced;
        }
    }

    /// <summary>
    /// Adds what is missing, also if another program has removed it. A failure becomes a warning, because it must not stop the packets of
    /// others. The caller holds the main lock.
    /// </summary>
    public void Prepare()
    {
        string? unshared = _shouldShare ? KernelStep.Attempt("this machine cannot be shared", PrepareSharing) : null;
        _isShared = _shouldShare && unshared is null;
        if (_shouldFence || leased.Moving is { HasFloating: true })
            AttachFence();
        string? unbalanced = KernelStep.Attempt("clients on this machine are not balanced", () => filters.AttachLoopback(requests));
        string? open = KernelStep.Attempt("the other ports of service addresses are open", () => filters.CloseOtherPorts(requests));
        ArrangePrograms();
        string?[] warnings =
        [
            unshared,
            unbalanced,
            open,
            KernelStep.Attempt("the change of shared_machines is incomplete", ApplySharing),
            KernelStep.Attempt("nodes on this machine cannot answer", RouteFixedSources),
        ];
        _warnings = [.. warnings.OfType<string>()];
    }

    /// <summary>Lists all TC programs of this replica with their places. The caller holds the main lock.</summary>
    private TcPlacement[] Placements(Rollback opened) =>
        [.. attachments.Placements(opened), .. filters.Placements(_shouldShare, _shouldFence)];

    public void Dispose() => _groups.Dispose();

    private void AttachFence()
    {
        _unfenced = KernelStep.Attempt("floating addresses cannot be fenced", () => filters.AttachFence(requests));
        _shouldFence = true;
    }

    private void PrepareSharing()
    {
        filters.AttachShared(requests);
        _groups.SetAddresses(leased.Moving?.Interfaces ?? []);
    }

    /// <summary>
    /// Tells all parts whether the machine is shared. In this order, the kernel or the programs answer for a held address at every moment.
    /// </summary>
    private void ApplySharing()
    {
        if (_sharing == (_shouldShare, _isShared))
            return;
        _sharing = null;
        if (!_isShared)
            leased.Moving?.ShareMachine(false);
        setup.Maps.SetFlag(GaleConfigFlag.Shared, _isShared);
        if (_isShared)
            leased.Moving?.ShareMachine(true);
        else
            _groups.SetAddresses([]);
        int? localIfindex = _isShared ? setup.Links.Private.Ifindex : null;
        nextHops.SetLocalIfindex(localIfindex);
        clientRoutes.ShareMachine(_isShared);
        FixedSources.RemoveRoutes(setup.Pins, requests, except: localIfindex);
        filters.DetachUnused(_shouldShare, _shouldFence);
        _sharing = (_shouldShare, _isShared);
    }

    private void RouteFixedSources()
    {
        foreach (AddressFamily family in setup.Options is { SourceNat: true, CopyFlows: false } ? nextHops.LocalFamilies : [])
            FixedSources.AddRoute(family, setup.Links.Private, setup.Pins, requests);
    }

    /// <summary>Moves this replica's TC programs ahead of foreign ones, and notes where that fails.</summary>
    private void ArrangePrograms()
    {
        _orderWarnings.Clear();
        using Rollback opened = new();
        TcPlacement[] placements = [];
        Try("the order of the packet programs is unknown", () => placements = Placements(opened));
        foreach (IGrouping<TcHook, TcPlacement> hook in placements.GroupBy(one => one.Slot.Hook))
        {
            string place = $"at the {(hook.Key.Point == TcAttachPoint.Ingress ? "ingress" : "egress")} of {hook.First().Device.Name}";
            Try($"gale-lb may not run first {place}", () => _orderWarnings.AddRange(
                from name in _order.Arrange(hook.Key, hook, requests)
                select new DataPlaneWarning(WarningKind.ProgramAhead, $"the TC program {name} runs ahead of gale-lb {place}")));
        }

        void Try(string consequence, Action step) =>
            _orderWarnings.AddRange(DataPlaneWarning.Each(WarningKind.Failure, KernelStep.Attempt(consequence, step)));
    }
}
