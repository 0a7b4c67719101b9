using Microsoft.Extensions.Logging;

namespace GaleLb.Consensus;

/// <summary>
/// Receives what DotNext logs. After a critical error, DotNext does not campaign until the process restarts. If it failed to become
/// leader, nothing else reports that.
/// </summary>
/// <param name="note">Called for other errors, not repeatedly for the same one.</param>
internal sealed class ClusterErrors(Action<string> note, Action<string> fail) : ILogger
{
    private string _last = "";

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Error;

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        if (!IsEnabled(logLevel))
            return;
        string error = formatter(state, exception);
        if (logLevel == LogLevel.Critical)
            fail($"DotNext stopped taking part in the cluster. {error}: {exception}");
        else if (Interlocked.Exchange(ref _last, error + exception?.Message) != error + exception?.Message)
            note($"DotNext reported an error. {error}: {exception?.Message}");
    }
}
