using GaleLb.DataPlane.Addresses;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Pins;
using GaleLb.DataPlane.Programs;

namespace GaleLb.DataPlane.Kernel;

/// <content>Checks what other programs on this host can change: the attachments of the packet programs, and the ARP settings.</content>
public sealed partial class KernelDataPlane
{
    /// <summary>How long the status shows that programs were removed.</summary>
    private static readonly TimeSpan RemovalShown = TimeSpan.FromMinutes(10);

    private readonly ProgramOrder _order = new();
    private readonly List<DataPlaneWarning> _orderWarnings = [];
    private ArpSettings[]? _arpSettings;
    private (string Interfaces, int Count, TimeSpan At)? _removal;
    private volatile DataPlaneWarning[] _hostWarnings = [];

    private ArpSettings[] Arp => _arpSettings ??=
    [
        .. _publicLinks.Select(link => new ArpSettings(link, _privateLink, _options.MovesAddresses && !_options.RoutesAddresses)
        {
            IsOneOfSeveral = _publicLinks.Length > 1,
        }),
    ];

    private void CheckHost()
    {
        lock (_gate)
        {
            if (_stopping)
                return;
            TimeSpan now = BootClock.Now;
            string? arp = Arp.Select(settings => settings.Check(now, _isShared)).OfType<string>().FirstOrDefault();
            _hostWarnings = [.. DataPlaneWarning.Each(WarningKind.Interface, RestorePrograms(now), arp, CheckStrayClients(now))];
            // Another process may have removed all programs with their pins (--detach).
            if (PinDirectory.Has(_pins.TcPrivateProgram))
                PrepareMachine();
            if (_table is not null)
                UpdateReplicas(_table);
        }

        _moving?.ReadRoutes();
    }

    private TcPlacement[] Placements(Rollback opened) =>
        [.. _attachments.Placements(opened), .. _machineFilters.Placements(_shouldShare, _shouldFence)];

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
                from name in _order.Arrange(hook.Key, hook, _machineRequests)
                select new DataPlaneWarning(WarningKind.ProgramAhead, $"the TC program {name} runs ahead of gale-lb {place}")));
        }

        void Try(string consequence, Action step) =>
            _orderWarnings.AddRange(DataPlaneWarning.Each(WarningKind.Failure, Attempt(consequence, step)));
    }

    /// <summary>Returns a warning if another program has removed some, or has taken their place.</summary>
    private string? RestorePrograms(TimeSpan now)
    {
        List<string> restored = [];
        string? failure = null;
        foreach ((string name, Func<bool> restore) in _attachments.RestoreSteps())
        {
            string? warning = Attempt("another program has removed packet programs, and they cannot be attached again", () =>
            {
                if (restore())
                    restored.Add(name);
            });
            failure ??= warning;
            // A public interface does not keep the others from forwarding, but all need the private one.
            if (warning is not null && name == _privateLink.Name)
                break;
        }

        if (restored.Count > 0)
            _removal = (string.Join(" and ", restored.Distinct()), (_removal?.Count ?? 0) + 1, now);
        if (failure is not null)
            return failure;
        return _removal is { } last && now - last.At < RemovalShown
            ? $"another program has removed the packet programs of {last.Interfaces}, and gale-lb has attached them again (number "
            + $"{last.Count} since its start)"
            : null;
    }
}
