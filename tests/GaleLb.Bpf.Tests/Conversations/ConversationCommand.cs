using System.Diagnostics;
using GaleLb.Bpf.Tests.Fuzz;

namespace GaleLb.Bpf.Tests.Conversations;

/// <summary>The command <c>fuzz conversations</c>.</summary>
/// <param name="Seed">The seed of the first session. Each further session uses the next number.</param>
/// <param name="Seeds">The number of sessions.</param>
internal sealed record ConversationCommand(int Seed = 1, int Seeds = 1_000)
{
    public const string Usage = "usage: fuzz conversations [--seeds N] [--seed S]";
    private const int FailuresMax = 5;

    /// <exception cref="FormatException">An argument is unknown or has an invalid value.</exception>
    public static ConversationCommand Parse(string[] arguments)
    {
        ConversationCommand command = new();
        for (int i = 0; i < arguments.Length; i++)
        {
            string name = arguments[i];
            int Number(int min) => ++i < arguments.Length
                ? (int)FuzzOptions.Number(name, arguments[i], min, int.MaxValue / 2)
                : throw new FormatException($"{name} needs a value.");
            command = name switch
            {
                "--seed" => command with { Seed = Number(0) },
                "--seeds" => command with { Seeds = Number(1) },
                _ => throw new FormatException($"Unknown argument {name}."),
            };
        }

        return command;
    }

    /// <summary>Returns the exit status.</summary>
    public static int Run(string[] arguments)
    {
        ConversationCommand command;
        try
        {
            command = Parse(arguments);
        }
        catch (FormatException e)
        {
            Console.Error.WriteLine(e.Message);
            Console.Error.WriteLine(Usage);
            return 2;
        }

        if (RootFactAttribute.CanRun)
            return command.Search();
        Console.Error.WriteLine("fuzz conversations: needs root to load the packet programs.");
        return 1;
    }

    private int Search()
    {
        using ReplicaPair pair = new();
        ConversationSearch search = new(pair);
        Stopwatch watch = Stopwatch.StartNew();
        int sessions = 0, failures = 0;
        while (sessions < Seeds && failures < FailuresMax)
        {
            if (search.Run(Seed + sessions++) is not { } failure)
                continue;
            failures++;
            Console.WriteLine(string.Join('\n', failure));
        }

        foreach ((string rule, long count) in search.Checks)
            Console.WriteLine($"{count,12:N0} times: {rule}");
        Console.WriteLine(
            $"fuzz conversations: {search.Conversations:N0} conversations with {search.Packets:N0} packets in {sessions:N0} sessions from "
            + $"seed {Seed}: {(failures == 0 ? "clean" : $"{failures} FAILED")} in {watch.Elapsed.TotalSeconds:F1} s");
        return failures == 0 ? 0 : 1;
    }
}
