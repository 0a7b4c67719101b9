using Microsoft.Extensions.Logging;

namespace GaleLb.Simulation.Tests.Serving;

/// <summary>Adds the log of a part of gale-lb to the trace. An error ends the run.</summary>
internal sealed class TraceLogger<T>(World world, Machine machine) : ILogger<T>
{
    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Error || world.Trace is not null;

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        if (exception is not null)
            throw new InvalidOperationException(formatter(state, exception), exception);
        world.Trace?.Invoke($"{machine.Name} logs: {formatter(state, exception)}");
    }
}
