using YamlDotNet.Core;
using YamlDotNet.Core.Events;

namespace GaleLb.Import.MetalLb;

/// <summary>
/// Reads Kubernetes objects in YAML or JSON. The words of a statement are a key and its value, if that is a scalar other than null.
/// </summary>
internal sealed class ManifestReader
{
    /// <summary>The keyword of a document, and of an item of a list.</summary>
    public const string Item = "-";

    private const int DepthMax = 64, ValuesMax = 1_000_000;

    private readonly string _file;
    private readonly Parser _parser;
    private readonly Dictionary<AnchorName, (Statement Content, int Values)> _anchors = [];

    /// <summary>An alias counts with all that it stands for.</summary>
    private int _values;

    private ManifestReader(string file, TextReader text) => (_file, _parser) = (file, new Parser(text));

    private SourceLine Here => new(_file, (int)(_parser.Current?.Start.Line ?? 1));

    /// <param name="words">The words of each line that is not empty or a comment.</param>
    public static bool Recognizes(string[][] words) =>
        words is [[['{', ..], ..], ..]
            ? words.SelectMany(line => line).Any(word => word.Contains("apiVersion", StringComparison.Ordinal))
            : words.Any(line => line[0] is "apiVersion:" or "kind:");

    /// <summary>Returns the documents of a file.</summary>
    /// <exception cref="ImportException">The file is not YAML, or exceeds a limit.</exception>
    public static List<Statement> Read(string file, string[] lines)
    {
        using StringReader text = new(string.Join('\n', lines));
        ManifestReader reader = new(file, text);
        try
        {
            return reader.ReadDocuments();
        }
        catch (YamlException e)
        {
            throw new ImportException($"{file}:{e.Start.Line}: is not valid YAML: {e.Message}");
        }
        catch (Exception e) when (e is InvalidOperationException or ArgumentException)
        {
            // YamlDotNet's scanner fails in this way at some unclosed brackets.
            throw new ImportException($"{reader.Here}: is not valid YAML");
        }
    }

    private List<Statement> ReadDocuments()
    {
        List<Statement> documents = [];
        _parser.Consume<StreamStart>();
        while (_parser.TryConsume<DocumentStart>(out _))
        {
            documents.Add(ReadValue(Item, Here, depth: 0));
            _parser.Consume<DocumentEnd>();
        }

        _parser.Consume<StreamEnd>();
        return documents;
    }

    private Statement ReadValue(string key, SourceLine at, int depth)
    {
        int before = _values++;
        if (depth > DepthMax || _values > ValuesMax)
            throw new ImportException($"{at}: expected at most {ValuesMax} values, at most {DepthMax} deep");
        if (_parser.TryConsume<AnchorAlias>(out AnchorAlias? alias))
            return Resolve(alias.Value, key, at);
        NodeEvent start = _parser.Consume<NodeEvent>();
        bool isNull = start is Scalar { Style: ScalarStyle.Plain, Value: "" or "~" or "null" };
        Statement value = new(at, start is Scalar scalar && !isNull ? [key, scalar.Value] : [key]);
        if (start is MappingStart)
            ReadKeys(value, depth + 1);
        while (start is SequenceStart && !_parser.TryConsume<SequenceEnd>(out _))
            value.Children.Add(ReadValue(Item, Here, depth + 1));
        if (!start.Anchor.IsEmpty)
            _anchors[start.Anchor] = (value, _values - before);
        return value;
    }

    private void ReadKeys(Statement mapping, int depth)
    {
        HashSet<string> keys = [];
        while (!_parser.TryConsume<MappingEnd>(out _))
        {
            SourceLine at = Here;
            if (ReadValue(Item, at, depth).Words is not [_, string key])
                throw new ImportException($"{at}: expected a key; if this is a template, import its result");
            if (!keys.Add(key))
                throw new ImportException($"{at}: {key}: is given twice; expected a line with --- between two objects");
            mapping.Children.Add(ReadValue(key, at, depth));
        }
    }

    private Statement Resolve(AnchorName name, string key, SourceLine at)
    {
        if (!_anchors.TryGetValue(name, out (Statement Content, int Values) anchor))
            throw new ImportException($"{at}: *{name}: expected a complete value with the anchor &{name} before it");
        _values += anchor.Values;
        Statement copy = new(at, [key, .. anchor.Content.Words[1..]]);
        copy.Children.AddRange(anchor.Content.Children);
        return copy;
    }
}
