namespace GaleLb.Cli;

/// <summary>The environment of galectl: variables, streams and time.</summary>
/// <param name="Variable">Returns the value of an environment variable; null if it is not set.</param>
/// <param name="IsTerminal">The output is a terminal, so colors and screen updates can be used.</param>
internal sealed record GalectlEnvironment(
    Func<string, string?> Variable, TextWriter Output, TextWriter Error, bool IsTerminal, TimeProvider Time)
{
    /// <summary>The width of the terminal, with or without colors; null if the output is a pipe or a file.</summary>
    public int? Columns { get; init; }

    /// <summary>Creates an idempotency key, with which a request takes effect only once, even if it is sent repeatedly.</summary>
    public Func<string> NewKey { get; init; } = () => Guid.NewGuid().ToString("N");

    /// <summary>Opens the input, for the answer to a question.</summary>
    public Func<TextReader> Input { get; init; } = () => TextReader.Null;

    /// <summary>Opens the input as bytes, for a file in any encoding.</summary>
    public Func<Stream> InputBytes { get; init; } = () => Stream.Null;

    /// <summary>The timeout for completions from the cluster.</summary>
    public TimeSpan CompletionPatience { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The machine that init and join set up.</summary>
    public Setup.IMachine Machine
    {
        get => field ?? new Setup.ThisMachine(Time);
        init;
    }

    /// <summary>Waits between two requests.</summary>
    public Func<TimeSpan, CancellationToken, Task> Delay
    {
        get => field ?? ((pause, cancellation) => Task.Delay(pause, Time, cancellation));
        init;
    }
}
