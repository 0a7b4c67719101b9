using System.Collections;
using System.Collections.Immutable;
using GaleLb.State.Blocks;
using GaleLb.State.Keys;
using GaleLb.State.Services;
using GaleLb.State.Settings;

namespace GaleLb.Configuration.Writing;

/// <summary>Writes the keys of services, checks and nodes as a file has them.</summary>
public static class KeyValues
{
    /// <summary>Returns the default in TOML, or what applies without the key; null if the key is required.</summary>
    public static string? DescribeDefault<TOwner>(Key<TOwner> key) =>
        key.IsRequired ? null : key.WhenOmitted ?? Write(key.Kind, key.Default);

    public static string Duration(long ms) =>
        ms == DurationKind.Forever ? DurationKind.ForeverWord : DurationText.Format(TimeSpan.FromMilliseconds(ms));

    /// <summary>Returns the keys that differ from their defaults, without the name. Those of a table begin with its name.</summary>
    internal static IEnumerable<Setting> Of<TOwner>(KeyTable<TOwner> table, TOwner owner, string prefix = "")
        where TOwner : class =>
        table.Keys.Where(key => key.Name != "name" && key.IsSetIn(owner)).SelectMany(key => key.ValueIn(owner) switch
        {
            ServiceCheck check => Of(CheckKeys.All, check, $"{key.Name}."),
            ClientLimits limits => Of(ClientLimitKeys.All, limits, $"{key.Name}."),
            var value => new[] { new Setting(prefix + key.Name, Write(key.Kind, value)) },
        });

    private static string Write(KeyKind kind, object? value) => value switch
    {
        bool flag => flag ? "true" : "false",
        long ms when kind is DurationKind => TomlLine.Text(Duration(ms)),
        long number when kind is ChoiceKind choice => TomlLine.Text(choice.Format(number)),
        long number => $"{number}",
        string text => TomlLine.Text(text),
        ServicePorts { IsSingle: true } ports => $"{ports}",
        ServicePorts { Listed: { } ports } => $"[{string.Join(", ", ports)}]",
        StatusRange status when status.First == status.Last => $"{status}",
        ListedNode { Weight: { } weight } node => $"{{ name = {TomlLine.Text(node.Name)}, weight = {weight} }}",
        CheckStep step => $"{{ {step.Key} = {TomlLine.Text(step.Text)} }}",
        CheckHeader header => $"{TomlLine.Text(header.Name)} = {TomlLine.Text(header.Value)}",
        ImmutableArray<CheckHeader> headers => $"{{ {Join(kind, headers)} }}",
        ImmutableArray<ClientPrefix> networks => $"[{Join(kind, networks.Select(network => network.Normalize()).Distinct())}]",
        IEnumerable items => $"[{Join(kind, items)}]",
        _ => TomlLine.Text($"{value}"),
    };

    private static string Join(KeyKind kind, IEnumerable items) =>
        string.Join(", ", items.Cast<object>().Select(item => Write(kind, item)));
}
