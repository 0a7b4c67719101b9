using System.Runtime.CompilerServices;
using System.Text;
using System.Text.RegularExpressions;
using GaleLb.Configuration.Writing;
using GaleLb.State;
using GaleLb.State.Keys;
using GaleLb.State.Services;

namespace GaleLb.Configuration.Tests;

/// <summary>Generates the fields that REST has for the keys of services, checks and nodes.</summary>
public sealed class KeyFieldsTests
{
    /// <summary>The first fields of a request for a service. Requests.cs has the positions of those that are written by hand.</summary>
    private static readonly string[] Leading =
    [
        "name", "addresses", "port", "last_port", "protocol", "forwarding", "hash", "target_port", "target_port_set", "scheduler",
        "proxy_protocol", "check",
    ];

    private readonly StringBuilder _source = new(
        """
        // Generated from the tables in src/GaleLb.State/Keys; a test compares. To write it again:
        // GALELB_WRITE_DOCS=1 ./build.sh test Configuration
        using System.Text.Json.Serialization;

        namespace GaleLb.Api;

        """);

    [Fact]
    public void KeyFields_AsCommitted_HasTheKeysOfTheTables()
    {
        // REST spells the ports otherwise than files do, so their fields are written by hand.
        Add("ServiceRequest", ServiceKeys.All.Keys.Except([ServiceKeys.Port, ServiceKeys.TargetPortSet]));
        Add("CheckFields", CheckKeys.All.Stored);
        Add("ClientLimitsFields", ClientLimitKeys.All.Keys);
        Add("NodeRequest", NodeKeys.Parameters.Keys);
        Add("ServicePolicyDocument", ServiceKeys.All.Keys.Where(key => key.Since == StateVersions.ServicePolicy));

        // These answers declare their released keys among their other fields, because galectl prints columns in that order.
        Add("ServiceDocument", Later(ServiceKeys.All.Keys));
        Add("ServiceStateDocument", Later(ServiceKeys.All.Keys));
        Add("NodeDocument", Later(NodeKeys.Parameters.Keys));
        Add("NodeStateDocument", Later(NodeKeys.Parameters.Keys));
        if (!string.IsNullOrEmpty(Environment.GetEnvironmentVariable("GALELB_WRITE_DOCS")))
            File.WriteAllText(Committed(), _source.ToString());

        File.ReadAllText(Committed()).Should().Be(_source.ToString(), "GALELB_WRITE_DOCS=1 ./build.sh test Configuration writes it");
    }

    private static string Committed([CallerFilePath] string here = "") =>
        Path.Combine(Path.GetDirectoryName(here)!, "../../src/GaleLb.Api/KeyFields.cs");

    private static IEnumerable<Key<TOwner>> Later<TOwner>(IEnumerable<Key<TOwner>> keys) =>
        keys.Where(key => key.Since >= StateVersions.TaggedFields);

    private static string OrderOf<TOwner>(string record, Key<TOwner> key)
    {
        if (record == "ServiceRequest" && Array.IndexOf(Leading, key.Name) is >= 0 and int position)
            return $", JsonPropertyOrder({position - Leading.Length})";
        return key.Since >= StateVersions.TaggedFields ? $", JsonPropertyOrder({key.Tag})" : "";
    }

    private void Add<TOwner>(string record, IEnumerable<Key<TOwner>> keys)
    {
        bool isAnswer = record.EndsWith("Document", StringComparison.Ordinal);
        _source.Append($"\npublic sealed partial record {record}\n{{\n");
        string separator = "";
        foreach (Key<TOwner> key in keys.OrderBy(key => key.Since))
        {
            string type = TypeOf(key.Kind);
            string name = string.Concat(key.Name.Split('_').Select(word => char.ToUpperInvariant(word[0]) + word[1..]));

            // Replicas of earlier releases refuse fields that they do not know, even as null.
            uint laterFrom = key is Key<ServiceCheck> ? StateVersions.ExtendedChecks : StateVersions.TaggedFields;
            string omission = !isAnswer && key.Since >= laterFrom ? ", JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)" : "";
            _source.Append($"{separator}{CommentOf(key)}    [KeyField(\"{key.Name}\"){OrderOf(record, key)}{omission}]\n");
            _source.Append(isAnswer && key.WhenOmitted is null
                ? $"    public {type} {name} {{ get; set; }}{InitializerOf(key)}\n"
                : $"    public {type}? {name} {{ get; set; }}\n");
            separator = "\n";
        }

        _source.Append("}\n");
    }

    private static string TypeOf(KeyKind kind) => kind switch
    {
        FlagKind or OptionalFlagKind => "bool",
        NumberKind => "int",
        TableKind<ServiceCheck> => "CheckFields",
        TableKind<ClientLimits> => "ClientLimitsFields",
        ListKind<ListedNode> => "IReadOnlyList<ListedNodeFields>",
        ListKind<CheckStep> => "IReadOnlyList<CheckStepFields>",
        ListKind<CheckHeader> => "IReadOnlyDictionary<string, string>",
        { IsList: true } => "IReadOnlyList<string>",
        _ => "string",
    };

    /// <summary>Clients get this value from a replica that does not know the key.</summary>
    private static string InitializerOf<TOwner>(Key<TOwner> key) => KeyValues.DescribeDefault(key) switch
    {
        "false" or "0" => "",
        var literal => $" = {literal};",
    };

    private static string CommentOf<TOwner>(Key<TOwner> key)
    {
        string values = key.Kind switch
        {
            NumberKind number => $" From {number.Min} to {number.Max}.",
            ChoiceKind choice => $" One of {string.Join(", ", choice.Words)}.",
            DurationKind { AllowsForever: true } => " A duration such as \"30s\", or \"forever\".",
            DurationKind => " A duration such as \"30s\".",
            TextKind { Form: TextForm.SecretFile } => " The name of a file in secrets_directory.",
            _ => "",
        };
        string reset = key is { Kind: DurationKind, ResetWord: { } word } ? $", which \"{word}\" restores" : "";
        string usual = KeyValues.DescribeDefault(key) is { } given ? $" Default: {given}{reset}." : "";
        string text = new System.Xml.Linq.XText(key.Help + values + usual).ToString();
        if (text.Length <= 113)
            return $"    /// <summary>{text}</summary>\n";
        string lines = Regex.Replace(text, "(?<line>.{1,132})(?: |$)", "    /// ${line}\n", RegexOptions.None, Regex.InfiniteMatchTimeout);
        return $"    /// <summary>\n{lines}    /// </summary>\n";
    }
}
