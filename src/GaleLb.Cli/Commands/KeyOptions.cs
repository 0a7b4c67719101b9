using System.CommandLine;
using System.Diagnostics.CodeAnalysis;
using GaleLb.Api;
using GaleLb.Configuration.Writing;
using GaleLb.State.Keys;
using GaleLb.State.Services;

namespace GaleLb.Cli.Commands;

/// <summary>The options for the keys of a service or node. Those that are not given are not sent. gale-lb checks the values.</summary>
internal sealed class KeyOptions<TOwner>(IEnumerable<Key<TOwner>> keys)
{
    private readonly (Key<TOwner> Key, Option Option)[] _options = [.. keys.Select(key => (key, Create(key)))];

    public Command AddTo(Command command)
    {
        foreach ((_, Option option) in _options)
            command.Add(option);
        return command;
    }

    /// <summary>Sets the fields of the options that are given, and returns the request.</summary>
    /// <param name="present">The service whose check and limits are changed; null if there is none.</param>
    public TFields Fill<[DynamicallyAccessedMembers(KeyFieldAttribute.Members)] TFields>(
        TFields request, ParseResult parsed, ServiceDocument? present = null)
    {
        foreach ((Key<TOwner> key, Option option) in _options)
        {
            if (Read(key, option, parsed, present) is { } value)
                KeyField<TFields>.Set(request, key.Name, value);
        }

        return request;
    }

    private static object? Read(Key<TOwner> key, Option option, ParseResult parsed, ServiceDocument? present) => option switch
    {
        Option<ushort?> port => (int?)parsed.GetValue(port),
        Option<int?> number => parsed.GetValue(number),
        Option<string?> flag when key.Kind is FlagKind or OptionalFlagKind =>
            parsed.GetValue(flag)?.Equals("on", StringComparison.Ordinal),
        Option<string?> text => parsed.GetValue(text),
        Option<string[]> list when parsed.GetValue(list) is { Length: > 0 } items => ReadItems(key, items, present),
        _ => null,
    };

    private static object? ReadItems(Key<TOwner> key, string[] given, ServiceDocument? present)
    {
        string[] items = given is [string only] && only == key.ResetWord ? [] : given;
        return key.Kind switch
        {
            TableKind<ServiceCheck> => CheckOption.Read(items, present?.Check),
            TableKind<ClientLimits> => ServiceListOptions.Limits(items, present?.Policy?.ClientLimits),
            ListKind<ListedNode> => items.Select(ServiceListOptions.Node).ToList(),
            _ => items.ToList(),
        };
    }

    private static Option Create(Key<TOwner> key)
    {
        Option option = key.Kind switch
        {
            FlagKind or OptionalFlagKind => Choice(key.Option, ["on", "off"]),
            ChoiceKind choice => Choice(key.Option, [.. choice.Words]),
            NumberKind when key.Kind == KeyKinds.Port => new Option<ushort?>(key.Option) { HelpName = key.Kind.Placeholder },
            NumberKind => new Option<int?>(key.Option) { HelpName = "N" },
            DurationKind => new Option<string?>(key.Option) { HelpName = "DURATION" },
            TableKind<ServiceCheck> or TableKind<ClientLimits> => new Option<string[]>(key.Option) { HelpName = "KEY=VALUE" },
            { IsList: true } => new Option<string[]>(key.Option) { HelpName = key.Kind.Placeholder },
            _ => new Option<string?>(key.Option) { HelpName = key.Kind.Placeholder },
        };
        option.Description = $"{key.Help} {Usage(key)}";
        return option;
    }

    private static string Usage(Key<TOwner> key)
    {
        string usual = $"Default: {KeyValues.DescribeDefault(key)}";
        string reset = key.ResetWord is { } word ? $"; \"{word}\" restores the default" : "";
        return key.Kind switch
        {
            FlagKind => key.Default is true ? "Default: on" : "Default: off",
            NumberKind number => $"From {number.Min} to {number.Max}. {usual}",
            DurationKind { AllowsForever: true } => $"It can be \"{DurationKind.ForeverWord}\". {usual}{reset}",
            TableKind<ServiceCheck> check => UsageOfTable(check.Table.Keys, key.WhenOmitted),
            TableKind<ClientLimits> limits => UsageOfTable(limits.Table.Keys, key.WhenOmitted),
            { IsList: true } => $"Repeat for more{reset}",
            _ => usual + reset,
        };
    }

    private static string UsageOfTable(IEnumerable<INamedKey> fields, string? whenOmitted) =>
        $"Keys as in lb.toml: {string.Join(", ", fields.Select(field => field.Name))}. Repeat for more; none: {whenOmitted}";

    private static Option<string?> Choice(string name, string[] words)
    {
        Option<string?> option = new(name) { HelpName = string.Join('|', words) };
        option.AcceptOnlyFromAmong(words);
        return option;
    }
}
