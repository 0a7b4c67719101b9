using System.Net;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Programs;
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
                _explainer ??= TracingPrograms.LoadForExplaining(TracedOptions(inTc: _choice.NeedsTcBehind), _pins);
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
            bool inTc = _options.PublicHook == PublicHook.Xdp && (_choice.NeedsTcBehind || _isShared);
            loaded = TracingPrograms.LoadForTrace(TracedOptions(inTc), _pins, wanted);
            DecidingPrograms tracing = inTc
                ? new DecidingPrograms(_programs.XdpPass, loaded.Public, loaded.TcPrivate)
                : new DecidingPrograms(loaded.Public, _programs.TcBehind, loaded.TcPrivate);
            lock (_gate)
            {
                ObjectDisposedException.ThrowIf(_disposed || _stopping, this);
                _attachments.Exchange(tracing, Forwarding);
                if (inTc)
                    _programs.Maps.SetFlag(GaleConfigFlag.XdpAttached, on: false);
                _traceFailure = null;
                _tracing = started = new KernelTrace(loaded, _links, _time, () => EndTrace(tracing));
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

    private KernelTrace? CurrentTrace
    {
        get
        {
            lock (_gate)
                return _tracing;
        }
    }

    /// <param name="inTc">XDP does not see all packets, so it leaves them all to the program in TC.</param>
    private DataPlaneOptions TracedOptions(bool inTc) => inTc ? _options with { XdpMode = XdpMode.Tc } : _options;

    /// <summary>Attaches the forwarding programs again when a trace ends.</summary>
    private void EndTrace(DecidingPrograms tracing)
    {
        lock (_gate)
        {
            _tracing = null;
            Volatile.Write(ref _traceClaimed, false);
            try
            {
                _attachments.Exchange(Forwarding, tracing);
                _programs.Maps.SetFlag(GaleConfigFlag.XdpAttached, _options.PublicHook == PublicHook.Xdp);
            }
            catch (Exception e) when (e is BpfException or IOException)
            {
                // The tracing programs also forward, only slower. The next process replaces them.
                _traceFailure = $"the tracing programs are still attached: {e.Message}";
            }
        }
    }
}
