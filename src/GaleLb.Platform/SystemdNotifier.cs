using System.Globalization;
using System.Net.Sockets;
using System.Text;

namespace GaleLb.Platform;

/// <summary>
/// Reports the state of this service to systemd (sd_notify(3)): one datagram of "NAME=VALUE" lines to $NOTIFY_SOCKET. Thread-safe.
/// </summary>
/// <remarks>Compiled into each service by src/Executable.props, because a library for a single class would be visible everywhere.</remarks>
public sealed class SystemdNotifier : IDisposable
{
    private readonly Socket _socket = new(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
    private readonly UnixDomainSocketEndPoint _to;

    private SystemdNotifier(UnixDomainSocketEndPoint to, TimeSpan? watchdog)
    {
        _to = to;
        WatchdogTimeout = watchdog;
        // A full receive buffer must not block the caller. Lost states are sent again.
        _socket.Blocking = false;
    }

    /// <summary>The watchdog timeout: systemd ends a process that is silent for longer. Null if the watchdog is off.</summary>
    public TimeSpan? WatchdogTimeout { get; }

    /// <summary>How often to check the service: at most a third of the watchdog timeout, so that one late check does no harm.</summary>
    public TimeSpan WatchInterval =>
        WatchdogTimeout is { } limit && limit < TimeSpan.FromSeconds(3) ? limit / 3 : TimeSpan.FromSeconds(1);

    /// <summary>Creates a notifier from the environment; null if no service manager asked for notifications.</summary>
    /// <param name="variable">Returns the value of an environment variable.</param>
    /// <param name="processId">The id of this process. The watchdog applies only if WATCHDOG_PID is the same or not set.</param>
    public static SystemdNotifier? FromEnvironment(Func<string, string?> variable, int processId)
    {
        // Only paths and abstract socket names are supported.
        if (variable("NOTIFY_SOCKET") is not { Length: > 1 } path || path[0] is not ('/' or '@'))
            return null;
        string name = path[0] == '@' ? $"\0{path[1..]}" : path;
        bool ours = variable("WATCHDOG_PID") is not { Length: > 0 } pid || pid == processId.ToString(CultureInfo.InvariantCulture);
        TimeSpan? watchdog = ours && long.TryParse(variable("WATCHDOG_USEC"), CultureInfo.InvariantCulture, out long us) && us > 0
            ? TimeSpan.FromMicroseconds(us)
            : null;
        return new SystemdNotifier(new UnixDomainSocketEndPoint(name), watchdog);
    }

    /// <summary>Reports that the service is ready. systemctl status shows <paramref name="status"/>.</summary>
    public string? Ready(string status) => Send($"READY=1\nSTATUS={OneLine(status)}");

    public string? Status(string status) => Send($"STATUS={OneLine(status)}");

    public string? Stopping() => Send("STOPPING=1\nSTATUS=stopping");

    /// <summary>Asks for this much time from now on for the start or stop.</summary>
    public string? ExtendTimeout(TimeSpan time) => Send($"EXTEND_TIMEOUT_USEC={(long)time.TotalMicroseconds}");

    /// <summary>Resets the watchdog. Call it well within <see cref="WatchdogTimeout"/>.</summary>
    public string? Alive() => Send("WATCHDOG=1");

    public void Dispose() => _socket.Dispose();

    private static string OneLine(string text) => text.ReplaceLineEndings(" ");

    /// <summary>Returns null if the datagram was sent, otherwise the reason. The service continues in both cases.</summary>
    private string? Send(string state)
    {
        try
        {
            lock (_socket)
                _socket.SendTo(Encoding.UTF8.GetBytes(state), _to);
            return null;
        }
        catch (SocketException error)
        {
            return $"systemd cannot be notified of \"{state.Split('\n')[0]}\": {error.Message}";
        }
    }
}
