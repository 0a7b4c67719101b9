using System.Net.Sockets;
using GaleLb.DataPlane.Native;

namespace GaleLb.DataPlane.Flows;

/// <summary>Sends the prompts of <see cref="WaitingClients"/>, on a thread that sleeps unless cookies were acknowledged.</summary>
internal sealed class CookiePrompter : IDisposable
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    private readonly WaitingClients _clients;
    private readonly Func<FlowTable> _open;
    private readonly ClientSender _sender;
    private readonly TimeProvider _time;
    private readonly AutoResetEvent _wake = new(false);
    private readonly Thread _thread;
    private volatile bool _stopped;
    private volatile string? _failure;

    /// <param name="sender">This object disposes of it.</param>
    public CookiePrompter(FloodTable floods, Func<FlowTable> open, ClientSender sender, TimeProvider time)
    {
        (_clients, _open, _sender, _time) = (new WaitingClients(floods), open, sender, time);
        _thread = new Thread(Run) { IsBackground = true, Name = "cookie prompter" };
    }

    /// <summary>Why the last prompts could not be sent; null if they could.</summary>
    public string? Failure => _failure;

    public void Start() => _thread.Start();

    /// <summary>Looks for new clients. Called about once a second or more often.</summary>
    public void Wake()
    {
        if (!_clients.IsIdle)
            _wake.Set();
    }

    public void Dispose()
    {
        _stopped = true;
        _wake.Set();
        if (_thread.IsAlive)
            _thread.Join();
        _sender.Dispose();
        _wake.Dispose();
    }

    private void Run()
    {
        while (!_stopped)
        {
#pragma warning disable RS0030 // The pauses pace real packets. The given clock decides which of them are due.
            _wake.WaitOne();
#pragma warning restore RS0030
            try
            {
                PromptUntilIdle();
            }
            catch (Exception e) when (e is BpfException or SocketException)
            {
                _failure = $"during a flood, clients that wait for their server hang if a packet is lost (needs CAP_NET_RAW): {e.Message}";
            }
        }
    }

    private void PromptUntilIdle()
    {
        if (_stopped)
            return;
        // Mapped pages count as memory of this process, so the table is open only for this time.
        using FlowTable flows = _open();
        while (!_stopped && !_clients.IsIdle)
        {
            foreach (EmptySegment prompt in _clients.FindPrompts(flows, _time.GetElapsedTime(0)))
            {
                _sender.Send(prompt);
                _failure = null;
            }

#pragma warning disable RS0030 // As above.
            _wake.WaitOne(Pause);
#pragma warning restore RS0030
        }
    }
}
