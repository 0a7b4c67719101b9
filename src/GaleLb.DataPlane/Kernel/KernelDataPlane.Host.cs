using System.Collections.Immutable;
using GaleLb.DataPlane.Addresses;
using GaleLb.DataPlane.Native;

namespace GaleLb.DataPlane.Kernel;

/// <content>Checks what other programs on this host can change: the attachments of the packet programs, and the ARP settings.</content>
public sealed partial class KernelDataPlane
{
    /// <summary>How long the status shows that programs were removed.</summary>
    private static readonly TimeSpan RemovalShown = TimeSpan.FromMinutes(10);

    private ArpSettings? _arpSettings;
    private (string Interfaces, int Count, TimeSpan At)? _removal;
    private volatile string[] _hostWarnings = [];

    private void CheckHost()
    {
        lock (_gate)
        {
            if (_stopping)
                return;
            _arpSettings ??= new ArpSettings(_publicLink, _privateLink, _options.MovesAddresses && !_options.RoutesAddresses);
            _hostWarnings = [.. new[] { RestorePrograms(BootClock.Now), _arpSettings.Check(BootClock.Now, _isShared) }.OfType<string>()];
            // Another process may have removed all programs with their pins (--detach).
            if (PinDirectory.Has(_pins.TcPrivateProgram))
                PrepareMachine();
            if (_table is not null)
                UpdateReplicas(_table);
        }
    }

    /// <summary>Returns a warning if another program has removed some, or has taken their place.</summary>
    private string? RestorePrograms(TimeSpan now)
    {
        try
        {
            ImmutableArray<string> restored = _attachments.Restore();
            if (!restored.IsEmpty)
                _removal = (string.Join(" and ", restored), (_removal?.Count ?? 0) + 1, now);
        }
        catch (Exception e) when (e is BpfException or DataPlaneException or IOException or UnauthorizedAccessException)
        {
            return $"another program has removed packet programs, and they cannot be attached again: {e.Message}";
        }

        return _removal is { } last && now - last.At < RemovalShown
            ? $"another program has removed the packet programs of {last.Interfaces}, and gale-lb has attached them again (number "
            + $"{last.Count} since its start)"
            : null;
    }
}
