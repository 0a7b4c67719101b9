using System.Collections.Concurrent;
using GaleLb.LoadBalancer.Runtime;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace GaleLb.LoadBalancer.Tests.Support;

/// <summary>A logger that stores its messages, except those about starts and stops. A test can wait for them.</summary>
internal sealed class ToldLogger<T> : ILogger<T>
{
    private readonly ConcurrentQueue<string> _lines = new();
    private readonly ConcurrentQueue<string> _warnings = new();
    private readonly TaskCompletionSource<string> _first = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public IReadOnlyCollection<string> Lines => _lines;

    public IReadOnlyCollection<string> Warnings => _warnings;

    /// <summary>Completes when the first message is logged.</summary>
    public Task<string> First => _first.Task;

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => true;

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        if (eventId.Name == PeriodicWork.Lifetime.Name)
            return;
        string line = formatter(state, exception);
        _lines.Enqueue(line);
        if (logLevel == LogLevel.Warning)
            _warnings.Enqueue(line);
        _first.TrySetResult(line);
    }
}

/// <summary>Returns one logger for <typeparamref name="T"/>, and loggers without output for all other types.</summary>
internal sealed class LoggerFactoryOf<T>(ILogger<T> logger) : ILoggerFactory
{
    public ILogger CreateLogger(string categoryName) => categoryName == typeof(T).FullName ? logger : NullLogger.Instance;

    public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

    public void Dispose()
    {
    }
}
