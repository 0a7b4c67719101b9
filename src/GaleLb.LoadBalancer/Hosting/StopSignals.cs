using System.Runtime.InteropServices;
using System.Threading.Channels;

namespace GaleLb.LoadBalancer.Hosting;

/// <summary>Catches SIGTERM and SIGINT, so that gale-lb can shut down gracefully, and SIGHUP, which asks for a reload.</summary>
internal sealed class StopSignals : IDisposable
{
    private readonly TaskCompletionSource<string> _received = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly PosixSignalRegistration _term;
    private readonly PosixSignalRegistration _interrupt;
    private readonly PosixSignalRegistration _hangup;
    private readonly Channel<bool> _hangups = Channel.CreateBounded<bool>(1);

    public StopSignals()
    {
        _term = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Receive);
        _interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Receive);
        _hangup = PosixSignalRegistration.Create(PosixSignal.SIGHUP, context =>
        {
            context.Cancel = true;
            // A reload that has not begun yet serves this signal too.
            _hangups.Writer.TryWrite(true);
        });
    }

    /// <summary>Completes with the name of the first signal.</summary>
    public Task<string> Received => _received.Task;

    public ChannelReader<bool> Hangups => _hangups.Reader;

    public void Dispose()
    {
        _term.Dispose();
        _interrupt.Dispose();
        _hangup.Dispose();
    }

    private void Receive(PosixSignalContext context)
    {
        context.Cancel = true;
        _received.TrySetResult(context.Signal.ToString());
    }
}
