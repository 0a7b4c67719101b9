using System.Collections.Immutable;
using GaleLb.DataPlane.NextHops;
using GaleLb.State.Forwarding;
using static GaleLb.DataPlane.DataPlaneWarning;

namespace GaleLb.DataPlane.Kernel;

/// <content>The status, and the warnings of all parts.</content>
public sealed partial class KernelDataPlane
{
    public DataPlaneStatus Status
    {
        get
        {
            ImmutableArray<InterfaceStatus> interfaces = ReadInterfaces();
            bool isAttached = _attachments.AreComplete;
            string? obstacle = Obstacle;
            DataPlaneWarning[] failures =
            [
                .. Each(WarningKind.Failure, _moving?.Failure, _routed?.Failure, _nextHops.Failure, _sweeper.Failure, _ender.Failure),
                .. Each(WarningKind.Failure, _traceFailure, _routedSources?.Failure, _clientRoutes.Failure, _records.Failure),
                .. Each(WarningKind.Failure, _programs.Maps.Traffic.Failure, _programs.Maps.Blocked.Failure),
                .. Each(WarningKind.Failure, _machineWarnings),
                .. Each(WarningKind.Interface, [.. _moving?.SubnetWarnings ?? [], .. LinkWarnings(interfaces)]),
                // Lost frames count since the start, so their cause may be gone.
                .. Each(obstacle is null ? WarningKind.Remark : WarningKind.Obstacle, obstacle ?? _redirectErrors?.Warning),
            ];
            DataPlaneStatus status;
            ForwardingTable? table;
            lock (_gate)
            {
                table = _table;
                status = new DataPlaneStatus(
                    isAttached,
                    interfaces[0].Mode,
                    interfaces,
                    _table?.Index,
                    _table?.Digest,
                    [],
                    [.. _startWarnings, .. _hostWarnings, .. _orderWarnings, .. Each(WarningKind.ServiceLeftOut, _unserved), .. failures])
                {
                    Obstacle = obstacle,
                    IsMachineShared = _isShared,
                    LocalSources = table is null || _disposed ? [] : LocalSources(table),
                };
            }

            ImmutableArray<NextHopStatus> hops = _nextHops.Status;
            // An obstacle of the whole interface has its own warning.
            IEnumerable<DataPlaneWarning> unreached = table is null || L2Obstacle is not null ? [] : L2Warnings.Of(table, hops);
            if (table is not null)
                unreached = unreached.Concat(Each(WarningKind.AllBeyondL2, ServicesWithoutL2(table)));
            IEnumerable<DataPlaneWarning> local = Each(WarningKind.ServiceLeftOut, LoopbackWarnings(table));
            return status with { NextHops = hops, Warnings = [.. status.Warnings, .. unreached, .. local] };
        }
    }

    public (bool Attached, string? Obstacle) Attachment => (_attachments.AreComplete, Obstacle);

    private string? Obstacle => _attachments.Obstacle(_redirectErrors) is { } obstacle
        ? $"{obstacle}; no packets reach the nodes; xdp_mode = \"auto\" forwards them in TC"
        : null;
}
