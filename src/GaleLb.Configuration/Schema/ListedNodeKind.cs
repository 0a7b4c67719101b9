using System.Diagnostics.CodeAnalysis;
using GaleLb.Configuration.Toml;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.Configuration.Schema;

/// <summary>The value type of an item in the nodes of a service: <c>"db-1"</c> or <c>{ name = "db-1", weight = 50 }</c>.</summary>
internal static class ListedNodeKind
{
    private static readonly ValueKind<string> Pattern =
        TextKinds.Text(TextKinds.BackupNode.Name, text => ListedNode.CheckName(text) is null);

    private static readonly ConfigurationSection Section = new("services.nodes", "");
    private static readonly ConfigurationKey<string> Name = Section.Key("name", Pattern, null, "");
    private static readonly ConfigurationKey<int> Weight =
        Section.Key("weight", ValueKinds.Integer(0, NodeDescription.WeightMax), "none", "");

    public static readonly ValueKind<ListedNode> Kind = new("a name, or a table such as { name = \"db-1\", weight = 50 }", Read)
    {
        Shape = new ValueShape.AnyOf(Pattern.Shape, new ValueShape.Table([.. Section.Keys.Select(key => (key.Name, key.Shape))])),
    };

    private static bool Read(TomlValue value, string path, ConfigurationReport report, [MaybeNullWhen(false)] out ListedNode result)
    {
        result = null;
        if (value is TomlTable table)
        {
            SectionValues item = SectionValues.Read(Section, table, path, [], report);
            if (item.IsGiven(Name))
            {
                result = new(item.Get(Name), item.IsGiven(Weight) ? (ushort)item.Get(Weight) : null);
            }
        }
        else if (value is not TomlString)
        {
            ValueKinds.Fail(value, path, report, Kind.Name);
        }
        else if (Pattern.TryRead(value, path, report, out string? name))
        {
            result = new(name);
        }

        return result is not null;
    }
}
