using YamlDotNet.Core;
using YamlDotNet.RepresentationModel;

namespace GaleLb.Kube.Connecting;

/// <summary>A mapping in a kubeconfig. Its methods throw an <see cref="InvalidDataException"/> with file, line and key.</summary>
internal sealed class KubeconfigSection(string file, YamlMappingNode mapping)
{
    public static KubeconfigSection Load(string file)
    {
        YamlStream yaml = [];
        try
        {
            using StreamReader text = new(file);
            yaml.Load(text);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new InvalidDataException($"{file}: cannot be read: {e.Message}", e);
        }
        catch (YamlException e)
        {
            throw new InvalidDataException($"{file}:{e.Start.Line}:{e.Start.Column}: is not valid YAML: {e.Message}", e);
        }
        catch (Exception e) when (e is InvalidOperationException or ArgumentException)
        {
            // YamlDotNet's scanner fails in this way at some unclosed brackets.
            throw new InvalidDataException($"{file}: is not valid YAML; expected a kubeconfig", e);
        }

        return yaml.Documents is [{ RootNode: YamlMappingNode root }, ..]
            ? new(file, root)
            : throw new InvalidDataException($"{file}: has no keys; expected a kubeconfig with clusters, users and contexts");
    }

    public bool Has(string key) => Find(key) is not null;

    /// <summary>Returns null if the value is missing or empty.</summary>
    public string? Text(string key) => Find(key) switch
    {
        null => null,
        YamlScalarNode scalar => scalar.Value,
        _ => throw Error(key, "is a list or a mapping; expected text"),
    };

    /// <summary>Accepts the words of YAML 1.1, as kubectl does.</summary>
    public bool Flag(string key) => Text(key)?.ToLowerInvariant() switch
    {
        null or "false" or "no" or "n" or "off" => false,
        "true" or "yes" or "y" or "on" => true,
        _ => throw Error(key, "expected true or false"),
    };

    /// <summary>Returns a path. A relative one starts at the directory of the kubeconfig.</summary>
    public string? FilePath(string key) =>
        Text(key) is { } path ? Path.Combine(Path.GetDirectoryName(Path.GetFullPath(file))!, path) : null;

    /// <summary>Returns the content of the item with a name in the list of clusters, users or contexts.</summary>
    /// <param name="kind">"cluster", "user" or "context".</param>
    public KubeconfigSection Named(string kind, string name)
    {
        string list = kind + "s";
        KubeconfigSection[] items = Find(list) switch
        {
            null => [],
            YamlSequenceNode all when all.All(item => item is YamlMappingNode) =>
                [.. all.Select(item => new KubeconfigSection(file, (YamlMappingNode)item))],
            _ => throw Error(list, $"expected a list of items with name and {kind}"),
        };
        KubeconfigSection named = Array.FindAll(items, item => item.Text("name") == name) switch
        {
            [var only] => only,
            [_, var second, ..] => throw second.Error("name", $"a second {kind} is named \"{name}\"; expected every name once"),
            _ => throw Error(
                list,
                $"no {kind} is named \"{name}\""
                + (items.Length == 0 ? "" : $"; expected one of {string.Join(", ", items.Select(item => item.Text("name")))}")),
        };
        return named.Find(kind) is YamlMappingNode content
            ? new(file, content)
            : throw named.Error(kind, $"has no keys; expected the settings of the {kind} \"{name}\"");
    }

    public InvalidDataException Error(string key, string detail)
    {
        Mark at = (Find(key) ?? mapping).Start;
        return new InvalidDataException($"{file}:{at.Line}:{at.Column}: {key}: {detail}");
    }

    private YamlNode? Find(string key)
    {
        _ = mapping.Children.TryGetValue(new YamlScalarNode(key), out YamlNode? value);
        return value is YamlScalarNode { Value: null or "" } or YamlScalarNode { Style: ScalarStyle.Plain, Value: "null" or "~" }
            ? null
            : value;
    }
}
