using GaleLb.Configuration;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Logging.Console;
using Microsoft.Extensions.Options;

namespace GaleLb.LoadBalancer.Hosting;

/// <summary>Logs to standard output, one line per event, with times in UTC.</summary>
internal static class Logging
{
    /// <remarks>Without LoggerFactory.Create, whose container of services takes a twentieth of the time of a start.</remarks>
    public static ILoggerFactory Create(TimeProvider time)
    {
        ConfigureOptions<ConsoleLoggerOptions> console = new(o => o.FormatterName = LineFormatter.FormatterName);
        LoggerFactory factory = new([], new LoggerFilterOptions
        {
            MinLevel = LogLevel.Information,
            Rules = { new LoggerFilterRule(null, "Microsoft", LogLevel.Warning, null) },
        });
        OptionsMonitor<ConsoleLoggerOptions> options = new(
            new OptionsFactory<ConsoleLoggerOptions>([console], []), [], new OptionsCache<ConsoleLoggerOptions>());
        factory.AddProvider(new ConsoleLoggerProvider(options, [new LineFormatter(time)]));
        return factory;
    }
}

/// <summary>
/// Writes an event as time, level, category and message. Messages quote users, nodes and other replicas: they are
/// <see cref="PrintableText"/>, so that none of them can look like another line.
/// </summary>
internal sealed class LineFormatter(TimeProvider time) : ConsoleFormatter(FormatterName)
{
    public const string FormatterName = "line";

    public override void Write<TState>(in LogEntry<TState> logEntry, IExternalScopeProvider? scopeProvider, TextWriter textWriter)
    {
        string message = logEntry.Formatter(logEntry.State, logEntry.Exception);
        string error = logEntry.Exception is { } exception ? " " + exception.ToString().ReplaceLineEndings(" ") : "";
        textWriter.Write(
            $"{time.GetUtcNow():yyyy-MM-ddTHH:mm:ss.fffZ} {Word(logEntry.LogLevel)}: {logEntry.Category}[{logEntry.EventId.Id}] ");
        textWriter.Write(PrintableText.Of(message + error));
        textWriter.Write('\n');
    }

    private static string Word(LogLevel level) => level switch
    {
        LogLevel.Trace => "trce",
        LogLevel.Debug => "dbug",
        LogLevel.Information => "info",
        LogLevel.Warning => "warn",
        LogLevel.Error => "fail",
        _ => "crit",
    };
}
