using System.Net;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Programs;
using GaleLb.DataPlane.Tracing;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Kernel;

/// <summary>Explains single packets and traces live ones.</summary>
/// <remarks>
/// At most one trace exists. The states are:
/// <list type="number">
/// <item>Idle: no trace is claimed. The forwarding programs are attached, unless <see cref="Failure"/> says otherwise.</item>
/// <item>Loading: one caller has the claim, and loads programs without a lock. A failure leads back to idle.</item>
/// <item>Tracing: the tracing programs are attached. This state begins and ends under the main lock.</item>
/// </list>
/// Explaining attaches nothing, and has a lock of its own.
/// </remarks>
internal sealed class PacketTracer(
    KernelSetup setup, DataPlaneState state, Attachments attachments, MachineAttachments machine, LinkWriter linkWriter, XdpBypass bypass)
    : IPacketTracer, IDisposable
{
    private readonly Lock _explaining = new();
    private TracingPrograms? _explainer;
    private KernelTrace? _tracing;
    private bool _traceClaimed;

    /// <summary>Why the programs of the last trace are still attached; null if they are not.</summary>
    public string? Failure { get; private set; }

    private DecidingPrograms Forwarding => new(setup.Programs.Public, setup.Programs.TcBehind, setup.Programs.TcPrivate);

    public PacketDecision? Explain(Protocol protocol, IPEndPoint client, IPEndPoint service, bool opening)
    {
        lock (_explaining)
        {
            state.ThrowIfDisposed();
            try
            {
                _explainer ??= TracingPrograms.LoadForExplaining(TracedOptions(inTc: setup.Choice.NeedsTcBehind), setup.Pins);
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
            bool tcForwards = setup.Choice.NeedsTcBehind || machine.IsShared || bypass.IsOn;
            bool inTc = setup.Options.PublicHook == PublicHook.Xdp && tcForwards;
            loaded = TracingPrograms.LoadForTrace(TracedOptions(inTc), setup.Pins, wanted);
            DecidingPrograms tracing = inTc
                ? new DecidingPrograms(setup.Programs.XdpPass, loaded.Public, loaded.TcPrivate)
                : new DecidingPrograms(loaded.Public, setup.Programs.TcBehind, loaded.TcPrivate);
            lock (state.Gate)
            {
                state.ThrowIfStopping();
                attachments.Exchange(tracing, Forwarding);
                if (inTc)
                    setup.Maps.SetFlag(GaleConfigFlag.XdpAttached, on: false);
                Failure = null;
                _tracing = started = new KernelTrace(loaded, linkWriter.Network, setup.Time, () => EndTrace(tracing));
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

    /// <summary>Ends the running trace, if any. The caller must not hold the main lock, which a trace takes after its own.</summary>
    public void StopTrace()
    {
        KernelTrace? running;
        lock (state.Gate)
            running = _tracing;
        running?.Dispose();
    }

    /// <summary>Unloads the programs that explain packets.</summary>
    public void Dispose()
    {
        lock (_explaining)
            _explainer?.Dispose();
    }

    /// <summary>Returns the options with which the tracing programs are loaded.</summary>
    /// <param name="inTc">XDP does not see all packets, so it leaves them all to the program in TC.</param>
    private DataPlaneOptions TracedOptions(bool inTc) => inTc ? setup.Options with { XdpMode = XdpMode.Tc } : setup.Options;

    /// <summary>Attaches the forwarding programs again when a trace ends.</summary>
    private void EndTrace(DecidingPrograms tracing)
    {
        lock (state.Gate)
        {
            _tracing = null;
            Volatile.Write(ref _traceClaimed, false);
            try
            {
                attachments.Exchange(Forwarding, tracing);
                setup.Maps.SetFlag(GaleConfigFlag.XdpAttached, setup.Options.PublicHook == PublicHook.Xdp);
            }
            catch (Exception e) when (e is BpfException or IOException)
            {
                // The tracing programs also forward, only slower. The next process replaces them.
                Failure = $"the tracing programs are still attached: {e.Message}";
            }
        }
    }
}
