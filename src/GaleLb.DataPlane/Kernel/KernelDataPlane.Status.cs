using System.Collections.Immutable;
using GaleLb.DataPlane.NextHops;
using GaleLb.State.Forwarding;
using static GaleLb.DataPlane.DataPlaneWarning;

namespace GaleLb.DataPlane.Kernel;

/// <content>Collects the status and the warnings of all parts.</content>
public sealed partial class KernelDataPlane
{
    public DataPlaneStatus Status
    {
        get
        {
            ImmutableArray<InterfaceStatus> interfaces = ReadInterfaces();
            bool isAttached = _attachments.AreComplete;
            DataPlaneWarning[] failures =
            [
                .. Each(WarningKind.Failure, _leased.Moving?.Failure, _leased.Routed?.Failure),
                .. Each(WarningKind.Failure, _nextHops.Failure, _sweeper.Failure, _ender.Failure, _prompter.Failure),
                .. Each(WarningKind.Failure, _tracer.Failure, _leased.Sources?.Failure, _sockets.ClientRoutes.Failure, _records.Failure),
                .. Each(WarningKind.Failure, _setup.Maps.Traffic.Failure, _setup.Maps.Blocked.Failure),
                .. Each(WarningKind.Failure, _machine.Warnings),
                .. Each(WarningKind.Interface, [.. _leased.Moving?.SubnetWarnings ?? [], .. _linkWriter.LinkWarnings(interfaces)]),
                // Lost frames count since the start, so their cause may be gone.
                .. Each(WarningKind.Remark, _bypass.IsOn ? null : _redirectErrors?.Warning),
                .. Each(WarningKind.Interface, _bypass.Warning),
            ];
            DataPlaneStatus status;
            ForwardingTable? table;
            lock (_state.Gate)
            {
                table = _state.Table;
                status = new DataPlaneStatus(
                    isAttached,
                    interfaces[0].Mode,
                    interfaces,
                    table?.Index,
                    table?.Digest,
                    [],
                    [
                        .. _startWarnings, .. _host.Warnings, .. _machine.OrderWarnings,
                        .. Each(WarningKind.ServiceLeftOut, _tables.Unserved), .. failures,
                        .. Each(WarningKind.PortsWillClose, _otherPorts.ReadWarning()),
                    ])
                {
                    IsMachineShared = _machine.IsShared,
                    LocalSources = table is null || _state.IsDisposed ? [] : _localTraffic.LocalSources(table),
                };
            }

            ImmutableArray<NextHopStatus> hops = _nextHops.Status;
            // An obstacle of the whole interface has its own warning.
            IEnumerable<DataPlaneWarning> unreached = table is null || L2Obstacle is not null ? [] : L2Warnings.Of(table, hops);
            if (table is not null)
                unreached = unreached.Concat(Each(WarningKind.AllBeyondL2, ServicesWithoutL2(table)));
            IEnumerable<DataPlaneWarning> local = Each(WarningKind.ServiceLeftOut, _localTraffic.LoopbackWarning(table));
            return status with { NextHops = hops, Warnings = [.. status.Warnings, .. unreached, .. local] };
        }
    }

    public bool IsAttached => _attachments.AreComplete;

    private ImmutableArray<InterfaceStatus> ReadInterfaces() =>
    [
        .. _attachments.Status(_bypass.Choice)
            .Select(side => side with { HasLink = _linkWriter.Network.Find(side.Ifindex) is { HasCarrier: true } }),
    ];

    /// <summary>Names the services that this replica cannot forward, though other replicas or an earlier private interface could.</summary>
    private IEnumerable<string> ServicesWithoutL2(ForwardingTable next) => L2Obstacle is { } obstacle
        ? next.Services.Where(s => s.Forwarding == ForwardingMode.L2)
            .Select(s => $"service {s.Name} receives no packets on this replica: {obstacle}")
        : [];
}
