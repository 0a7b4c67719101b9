namespace GaleLb.Cli.Tests;

/// <summary>The result of one invocation of galectl.</summary>
internal sealed record GalectlRun(int ExitCode, string Output, string Error)
{
    public static Task<GalectlRun> OfAsync(params string[] args) =>
        OfAsync(new Dictionary<string, string>(StringComparer.Ordinal), false, args);

    public static async Task<GalectlRun> OfAsync(IReadOnlyDictionary<string, string> variables, bool isTerminal, params string[] args)
    {
        using StringWriter output = new(), error = new();
        return await OfAsync(EnvironmentOf(variables, isTerminal, output, error), args);
    }

    /// <summary>Creates an environment with fixed keys and with a timeout that is long enough for a very busy machine.</summary>
    public static GalectlEnvironment EnvironmentOf(
        IReadOnlyDictionary<string, string> variables, bool isTerminal, StringWriter output, StringWriter error) =>
        new(
            name => variables.GetValueOrDefault(name) ?? (name == "GALECTL_TIMEOUT" ? "10m" : null),
            output, error, isTerminal, TimeProvider.System)
        {
            NewKey = () => "key-1",
            CompletionPatience = TimeSpan.FromMinutes(10),
        };

    /// <summary>Runs galectl in an environment whose writers are string writers.</summary>
    public static async Task<GalectlRun> OfAsync(GalectlEnvironment environment, params string[] args)
    {
        int code = await Galectl.RunAsync(args, environment);
        return new GalectlRun(code, environment.Output.ToString()!, environment.Error.ToString()!);
    }

    /// <summary>Runs galectl with a clock that each of its pauses advances at once.</summary>
    public static async Task<GalectlRun> WithoutPausesAsync(params string[] args)
    {
        using StringWriter output = new(), error = new();
        ManualTime time = new();
        GalectlEnvironment environment = EnvironmentOf(new Dictionary<string, string>(), false, output, error) with
        {
            Time = time,
            Delay = (pause, _) =>
            {
                time.Advance(pause);
                return Task.CompletedTask;
            },
        };
        return await OfAsync(environment, args);
    }

    /// <summary>Runs a command on a terminal, against a replica that has one answer. Colours are written as in "red(text)".</summary>
    /// <param name="request">The method and the path below /api/v1/, such as "GET status".</param>
    public static async Task<GalectlRun> WithAnswerAsync(string command, string request, string answer, int status = 200)
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync())
            .Answer(request.Replace(" ", " /api/v1/", StringComparison.Ordinal), answer, status);
        GalectlRun run = await OfAsync(new Dictionary<string, string>(), true, ["--api", replica.Url, .. command.Split(' ')]);
        return run with { Output = string.Concat(run.Output.Split('\e').Select(NameColour)) };

        static string NameColour(string part) => part.Split('m', 2) switch
        {
            ["[31", string text] => $"red({text})",
            ["[32", string text] => $"green({text})",
            ["[33", string text] => $"yellow({text})",
            ["[0" or "[2", string text] => text,
            _ => part,
        };
    }

    /// <summary>Runs a command on a terminal without colours, against a replica that answers one read.</summary>
    public static async Task<GalectlRun> OnATerminalAsync(string command, string path, string body, int columns = 200)
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync()).Answer($"GET /api/v1/{path}", body);
        using StringWriter output = new(), error = new();
        GalectlEnvironment withoutColours = EnvironmentOf(new Dictionary<string, string>(), false, output, error);
        return await OfAsync(withoutColours with { Columns = columns }, ["--api", replica.Url, .. command.Split(' ')]);
    }

    /// <summary>The lines of the output, with each run of blanks replaced by one blank.</summary>
    public IReadOnlyList<string> Lines =>
    [
        .. Output.Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(l => string.Join(' ', l.Split(' ', StringSplitOptions.RemoveEmptyEntries))),
    ];
}
