using GaleLb.DataPlane.Addresses;
using GaleLb.DataPlane.Pins;
using GaleLb.DataPlane.Programs;

namespace GaleLb.DataPlane.Kernel;

/// <summary>
/// Checks what other programs on this host can change: the attachments of the packet programs, the cards, and the ARP settings. Its
/// fields change under the main lock, and no longer once the stop has begun.
/// </summary>
internal sealed class HostMonitor(
    KernelSetup setup, DataPlaneState state, Attachments attachments, MachineAttachments machine, StrayClientMonitor strays,
    LeasedAddresses leased, ReplicaSource replicas, XdpBypass bypass) : IDisposable
{
    /// <summary>How long the status shows that programs were removed.</summary>
    private static readonly TimeSpan RemovalShown = TimeSpan.FromMinutes(10);

    private ArpSettings[]? _arpSettings;
    private (string Interfaces, int Count, TimeSpan At)? _removal;
    private volatile DataPlaneWarning[] _warnings = [];

    /// <summary>The results of the last <see cref="Check"/>.</summary>
    public IEnumerable<DataPlaneWarning> Warnings => _warnings;

    /// <summary>Whether the kernel answers ARP for addresses of the loopback interface. The reader holds the main lock.</summary>
    public bool AnswersForLoopback => Array.Exists(Arp, settings => settings.AnswersForLoopback);

    private ArpSettings[] Arp => _arpSettings ??=
    [
        .. setup.Links.Public.Select(link => new ArpSettings(
            link, setup.Links.Private, setup.Options.MovesAddresses && !setup.Options.RoutesAddresses)
        {
            IsOneOfSeveral = setup.Links.Public.Length > 1,
        }),
    ];

    /// <summary>Restores what is missing, and renews the warnings. It runs every second, and when a filter was removed.</summary>
    public void Check()
    {
        lock (state.Gate)
        {
            if (state.IsStopping)
                return;
            TimeSpan now = BootClock.Now;
            string? arp = Arp.Select(settings => settings.Check(now, machine.IsShared)).OfType<string>().FirstOrDefault();
            _warnings = [.. DataPlaneWarning.Each(WarningKind.Interface, RestorePrograms(now), arp, strays.Check(now))];
            bypass.Check(now);
            // Another process may have removed all programs with their pins (--detach).
            if (PinDirectory.Has(setup.Pins.TcPrivateProgram))
                machine.Prepare();
            if (state.Table is not null)
                replicas.UpdateNextHops(state.Table);
        }

        leased.Moving?.ReadRoutes();
    }

    public void Dispose() => Array.ForEach(_arpSettings ?? [], settings => settings.Dispose());

    /// <summary>
    /// Attaches missing packet programs again. Returns a warning if another program has removed some, or has taken their place.
    /// </summary>
    private string? RestorePrograms(TimeSpan now)
    {
        List<string> restored = [];
        string? failure = null;
        foreach ((string name, Func<bool> restore) in attachments.RestoreSteps())
        {
            string? warning = KernelStep.Attempt("another program has removed packet programs, and they cannot be attached again", () =>
            {
                if (restore())
                    restored.Add(name);
            });
            failure ??= warning;
            // A public interface does not keep the others from forwarding, but all need the private one.
            if (warning is not null && name == setup.Links.Private.Name)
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
