using GaleLb.Platform;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Logging.Console;
using Microsoft.Extensions.Options;

namespace GaleLb.LoadBalancer.Hosting;

/// <summary>Logs one line per event, with times in UTC. A blocked output loses messages, and never holds up their senders.</summary>
internal static class Logging
{
    /// <summary>Enough for a message about each node at once. The logger reports how many it has dropped beyond this.</summary>
    private const int WaitingMessagesMax = 32_768;

    private const string LevelVariable = "GALE_LOG_LEVEL";

    /// <summary>Lets each line take one write. By default it takes several, and records of connections could get between them.</summary>
    public static void KeepLinesWhole()
    {
        const int lineCharactersMax = 4096;
        Console.SetOut(new StreamWriter(Console.OpenStandardOutput(), bufferSize: lineCharactersMax) { AutoFlush = true });
        Console.SetError(new StreamWriter(Console.OpenStandardError(), bufferSize: lineCharactersMax) { AutoFlush = true });
    }

    /// <remarks>Without LoggerFactory.Create, whose container of services takes a twentieth of the time of a start.</remarks>
    public static ILoggerFactory Create(TimeProvider time, bool toStandardError = false)
    {
        ConfigureOptions<ConsoleLoggerOptions> console = new(o =>
        {
            o.FormatterName = LineFormatter.FormatterName;
            o.LogToStandardErrorThreshold = toStandardError ? LogLevel.Trace : LogLevel.None;
            o.MaxQueueLength = WaitingMessagesMax;
            o.QueueFullMode = ConsoleLoggerQueueFullMode.DropWrite;
        });
        string? level = Environment.GetEnvironmentVariable(LevelVariable);
        LoggerFactory factory = new([], new LoggerFilterOptions
        {
            MinLevel = level == "debug" ? LogLevel.Debug : LogLevel.Information,
            Rules = { new LoggerFilterRule(null, "Microsoft", LogLevel.Warning, null) },
        });
        OptionsMonitor<ConsoleLoggerOptions> options = new(
            new OptionsFactory<ConsoleLoggerOptions>([console], []), [], new OptionsCache<ConsoleLoggerOptions>());
        bool toJournal = Journal.Reads(toStandardError ? Journal.Errors : Journal.Output);
        factory.AddProvider(new ConsoleLoggerProvider(options, [new LineFormatter(time, toJournal)]));
        if (level is not (null or "" or "info" or "debug"))
            factory.CreateLogger("gale-lb").LogWarning("{Variable}: \"{Level}\" is ignored; expected info or debug", LevelVariable, level);
        return factory;
    }
}

/// <summary>
/// Writes an event as time, level, category and message. Messages quote users, nodes and other replicas: they are
/// <see cref="PrintableText"/>, so that none of them can look like another line.
/// </summary>
internal sealed class LineFormatter(TimeProvider time, bool toJournal = false) : ConsoleFormatter(FormatterName)
{
    public const string FormatterName = "line";

    public override void Write<TState>(in LogEntry<TState> logEntry, IExternalScopeProvider? scopeProvider, TextWriter textWriter)
    {
        string message = logEntry.Formatter(logEntry.State, logEntry.Exception);
        string error = logEntry.Exception is { } exception ? " " + exception.ToString().ReplaceLineEndings(" ") : "";
        if (toJournal)
            textWriter.Write(Priority(logEntry.LogLevel));
        textWriter.Write(
            $"{time.GetUtcNow():yyyy-MM-ddTHH:mm:ss.fffZ} {Word(logEntry.LogLevel)}: {logEntry.Category}[{logEntry.EventId.Id}] ");
        textWriter.Write(PrintableText.Of(message + error));
        textWriter.Write('\n');
    }

    private static string Priority(LogLevel level) => level switch
    {
        LogLevel.Warning => Journal.Warning,
        LogLevel.Error => Journal.Error,
        LogLevel.Critical => Journal.Critical,
        _ => "",
    };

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
