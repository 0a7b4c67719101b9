using System.Net;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Tracing;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Kernel;

/// <content>Explains single packets and traces live ones.</content>
public sealed partial class KernelDataPlane
{
    public PacketDecision? Explain(Protocol protocol, IPEndPoint client, IPEndPoint service, bool opening)
    {
        lock (_explaining)
        {
            ObjectDisposedException.ThrowIf(_disposed, this);
            try
            {
                _explainer ??= TracingPrograms.LoadForExplaining(TracedOptions, _pins);
                return _explainer.Explain(protocol, client, service, opening);
            }
            catch (BpfException e)
            {
                throw new DataPlaneException($"the kernel cannot evaluate the packet: {e.Message}", e);
            }
        }
    }

    public IPacketTrace? TryTrace(PacketFilter wanted)
    {
        if (Interlocked.Exchange(ref _traceClaimed, true))
            return null;
        TracingPrograms? loaded = null;
        KernelTrace? started = null;
        try
        {
            // Load outside the lock, because the verifier is slow and tables and status must not wait for it.
            loaded = TracingPrograms.LoadForTrace(TracedOptions, _pins, wanted);
            lock (_gate)
            {
                ObjectDisposedException.ThrowIf(_disposed || _stopping, this);
                _attachments.Exchange(Tracing(loaded), Forwarding);
                _traceFailure = null;
                _tracing = started = new KernelTrace(loaded, _time, () => EndTrace(loaded));
                return started;
            }
        }
        catch (Exception e) when (e is BpfException or IOException)
        {
            throw new DataPlaneException($"packets cannot be traced: {e.Message}", e);
        }
        finally
        {
            if (started is null)
            {
                loaded?.Dispose();
                Volatile.Write(ref _traceClaimed, false);
            }
        }
    }

    private DecidingPrograms Forwarding => new(_programs.Public, _programs.TcBehind, _programs.TcPrivate);

    /// <summary>If a program in TC follows XDP, only that one traces, since XDP does not see all packets.</summary>
    private DataPlaneOptions TracedOptions => _choice.NeedsTcBehind ? _options with { XdpMode = XdpMode.Tc } : _options;

    private KernelTrace? CurrentTrace
    {
        get
        {
            lock (_gate)
                return _tracing;
        }
    }

    private DecidingPrograms Tracing(TracingPrograms loaded) => _choice.NeedsTcBehind
        ? new DecidingPrograms(_programs.XdpPass, loaded.Public, loaded.TcPrivate)
        : new DecidingPrograms(loaded.Public, null, loaded.TcPrivate);

    /// <summary>Attaches the forwarding programs again when a trace ends.</summary>
    private void EndTrace(TracingPrograms loaded)
    {
        lock (_gate)
        {
            _tracing = null;
            Volatile.Write(ref _traceClaimed, false);
            try
            {
                _attachments.Exchange(Forwarding, Tracing(loaded));
            }
            catch (Exception e) when (e is BpfException or IOException)
            {
                // The tracing programs also forward, only slower. The next process replaces them.
                _traceFailure = $"the tracing programs are still attached: {e.Message}";
            }
        }
    }
}
