using System.Collections.Immutable;
using GaleLb.Node.Hosting;

namespace GaleLb.Node.Forwarding;

/// <summary>The decapsulation program and the reverse path filter of one interface. Disposing undoes both.</summary>
internal sealed class InterfaceDecapsulation(string device, IUnwrapper program, IHostNetwork network, NodeLog log) : IDisposable
{
    private const int StrictReversePath = 1;
    private const int LooseReversePath = 2;

    private int? _strictness;

    public IUnwrapper Program => program;

    /// <summary>The settings that <see cref="Dispose"/> would restore.</summary>
    public ImmutableArray<(string Path, int Before, int Now)> Settings =>
        _strictness is { } before ? [(ReversePath(device), before, LooseReversePath)] : [];

    /// <summary>Clients' packets arrive on an interface towards the replicas, but the responses may leave through another one.</summary>
    /// <exception cref="HostNetworkException">The setting cannot be read or changed.</exception>
    public void LoosenReversePath()
    {
        if (_strictness is not null)
            return;
        // The kernel uses the larger of the two values.
        int before = network.ReadSetting(ReversePath(device));
        if (Math.Max(network.ReadSetting(ReversePath("all")), before) != StrictReversePath)
            return;
        network.WriteSetting(ReversePath(device), LooseReversePath);
        _strictness = before;
    }

    public void RestoreReversePath()
    {
        if (_strictness is not { } before)
            return;
        _strictness = null;
        try
        {
            // Keep a value that somebody else has set in the meantime.
            if (network.ReadSetting(ReversePath(device)) == LooseReversePath)
                network.WriteSetting(ReversePath(device), before);
        }
        catch (HostNetworkException e)
        {
            log.Warn($"cleanup failed: {e.Message}");
        }
    }

    public void Dispose()
    {
        using (program)
        {
            RestoreReversePath();
            log.Write($"no longer decapsulating on {device}: {program.Count()}");
        }
    }

    private static string ReversePath(string name) => $"net/ipv4/conf/{name}/rp_filter";
}
