using GaleLb.Cli;
using GaleLb.Cli.Output;

bool isTerminal = !Console.IsOutputRedirected
    && Environment.GetEnvironmentVariable("NO_COLOR") is null or ""
    && Environment.GetEnvironmentVariable("TERM") is not (null or "" or "dumb");
await using StreamWriter output = new(new StandardOutput(Console.OpenStandardOutput(), descriptor: 1), bufferSize: 32 * 1024);
#pragma warning disable RS0030 // The entry point chooses the clock.
GalectlEnvironment environment = new(Environment.GetEnvironmentVariable, output, Console.Error, isTerminal, TimeProvider.System);
return await Galectl.RunAsync(args, environment with
{
    Input = () => Console.In,
    InputBytes = Console.OpenStandardInput,
    Columns = Console.IsOutputRedirected ? null : TerminalWidth(),
});

// A serial console reports no size.
static int TerminalWidth() => Console.WindowWidth > 0 ? Console.WindowWidth : 80;
