using System.CommandLine;
using System.CommandLine.Help;
using GaleLb.Cli.Api;

namespace GaleLb.Cli.Commands;

/// <summary>Understands what users of kubectl and etcdctl type, such as <c>get svc</c>, <c>nodes drain</c> or <c>member list</c>.</summary>
/// <remarks>A valid command line is never rewritten, so that a node can have any name.</remarks>
internal static class Spellings
{
    private static readonly string[] ReadVerbs = ["list", "ls", "get", "show", "describe"];
    private static readonly string[] Verbs = [.. ReadVerbs, "add", "create", "remove", "delete", "rm", "set", "drain", "undrain"];

    /// <summary>The commands that show something if they have no subcommand.</summary>
    private static readonly string[] Lists =
    [
        "addresses", "blacklist", "blocks", "cluster", "config", "connections", "conntrack", "events", "groups", "health", "nodes", "pools",
        "services", "state", "status", "tokens",
    ];

    public static ParseResult Parse(RootCommand root, string[] args)
    {
        ParseResult parsed = root.Parse(args);
        (string[] words, string[] options) = Split(root, args);
        bool asksForHelp = parsed.GetResult(root.Options.OfType<HelpOption>().Single()) is not null;
        if (words is ["help", .. var subject])
            return Parse(root, [.. subject, "--help", .. options]);
        // The parser takes the verb of "block list" for a network.
        bool isValid = asksForHelp ? words is ["node"] : parsed.Errors.Count == 0 && !(words is ["block", var verb] && IsReadVerb(verb));
        string[] usual = Rewrite(words);
        if (isValid || usual.SequenceEqual(words))
            return parsed;
        ParseResult rewritten = root.Parse([.. usual, .. options]);
        // Without its verb, "config show unstage" would change something.
        bool reads = words.Take(2).Any(word => word == "status" || IsReadVerb(word));
        return reads && !Lists.Append("show").Contains(rewritten.CommandResult.Command.Name) ? parsed : rewritten;
    }

    public static bool IsReadVerb(string word) => ReadVerbs.Contains(word);

    /// <summary>Shows one item, or all. In <c>nodes list</c>, the verb is a name only if there is such an item.</summary>
    public static async Task ShowAsync(string? name, Func<string, Task> showOne, Func<Task> showAll)
    {
        try
        {
            await (name is null ? showAll() : showOne(name));
        }
        catch (ApiException e) when (e.Problem?.Status == 404 && name is not null && IsReadVerb(name))
        {
            await showAll();
        }
    }

    /// <summary>Separates the words that come before the first option of a command. Global options can be among them.</summary>
    private static (string[] Words, string[] Options) Split(RootCommand root, string[] args)
    {
        string[] global = [.. root.Options.Where(o => o.Arity.MaximumNumberOfValues > 0).SelectMany(o => o.Aliases.Append(o.Name))];
        List<string> words = [], options = [];
        int at = 0;
        for (; at < args.Length; at++)
        {
            string arg = args[at];
            if (!arg.StartsWith('-'))
                words.Add(arg);
            else if (global.Contains(arg) && at + 1 < args.Length)
                options.AddRange(arg, args[++at]);
            else if (global.Contains(arg.Split('=')[0]) || arg.StartsWith("-o", StringComparison.Ordinal))
                options.Add(arg);
            else
                break;
        }

        return ([.. words], [.. options, .. args[at..]]);
    }

    private static string[] Rewrite(string[] words) => words switch
    {
        ["endpoint", "health" or "status", ..] => words[1..],
        ["snapshot", "save", .. var rest] => ["backup", .. rest],
        [var verb, var item] when Verbs.Contains(verb) && item.Split('/') is [var noun, [_, ..] name] => Rewrite([verb, noun, name]),
        ["drain" or "undrain"] or ["drain" or "undrain", not ("node" or "nodes")] => ["node", .. words],
        ["block", var verb] when IsReadVerb(verb) => ["blocks"],
        [var verb, var noun, .. var rest] when Verbs.Contains(verb) && Lists.Contains(NounOf(noun)) => Join(NounOf(noun), verb, rest),
        ["drain" or "undrain", _, _, ..] => ["node", .. words],
        ["service" or "svc", var name] when !Verbs.Contains(name) => ["services", "show", name],
        [var noun, var verb, .. var rest] => Join(NounOf(noun), verb, rest),
        [var noun] => [NounOf(noun)],
        _ => words,
    };

    private static string[] Join(string noun, string verb, string[] rest) => (noun, verb) switch
    {
        ("services" or "groups", "show" or "describe") => [noun, "show", .. rest],
        ("services" or "groups", _) when IsReadVerb(verb) && rest.Length > 0 => [noun, "show", .. rest],
        _ when IsReadVerb(verb) && Lists.Contains(noun) => [noun, .. rest],
        ("cluster", "status") => [noun, .. rest],
        ("tokens", "add") => [noun, "create", .. rest],
        ("tokens", "remove" or "delete" or "rm") => [noun, "revoke", .. rest],
        ("nodes" or "services" or "groups" or "cluster", "delete" or "rm") => Join(noun, "remove", rest),
        ("nodes" or "services", "create") => Join(noun, "add", rest),
        ("nodes", _) when rest.Length > 0 || verb == "weight" || Verbs.Contains(verb) => ["node", verb, .. rest],
        _ => [noun, verb, .. rest],
    };

    private static string NounOf(string word) => word switch
    {
        "cert" or "connection" or "event" or "group" or "node" or "pool" or "service" or "token" => $"{word}s",
        "address" => "addresses",
        "bans" => "blacklist",
        "keys" => "key",
        "member" or "members" or "replica" or "replicas" => "cluster",
        "svc" => "services",
        _ => word,
    };
}
