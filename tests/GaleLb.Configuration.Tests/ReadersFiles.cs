using System.Text;
using System.Text.RegularExpressions;
using GaleLb.Configuration.Options;

namespace GaleLb.Configuration.Tests;

/// <summary>The files of a reader who has the tutorial's cluster, and puts each example where its first line says.</summary>
internal sealed partial class ReadersFiles(string tutorial)
{
    private const string NodeFile = "[load_balancer]\naddresses = [{ ip = \"10.0.0.1\", port = 7070 }]\n";

    private readonly List<Section> _replica = Parse(tutorial);
    private List<Section> _node = Parse(NodeFile);

    /// <returns>The errors and warnings of the file that the example has changed.</returns>
    public string[] Apply(string example)
    {
        string place = example.Split('\n')[0];
        List<Section> added = Parse(example);
        switch (place)
        {
            case "# lb.toml: add this":
                _replica.AddRange(added);
                break;
            case "# lb.toml: add this to the service":
                Service.Entries.AddRange(added.Single().Entries);
                break;
            case "# lb.toml: set this in the service":
                Service.Set(added.Single());
                break;
            case "# lb.toml: replace these sections":
                _replica.RemoveAll(section => added.Exists(other => other.Header == section.Header));
                _replica.AddRange(added);
                break;
            case "# node.toml":
                _node = added;
                break;
            case "# node.toml: add this":
                _node.AddRange(added);
                break;
            case "# node.toml: set these keys":
                added.ForEach(SetInNode);
                break;
            case "# shop.toml":
                return Messages(ConfigurationFile.ReadSettings("shop.toml", Bytes(added), ReadReplica().Options!, isOfGroup: true));
            default:
                return [$"the first line must say where the example belongs, such as '# lb.toml: add this', but is '{place}'"];
        }

        return place.StartsWith("# node.toml", StringComparison.Ordinal)
            ? Messages(ConfigurationFile.ReadNode("node.toml", Bytes(_node)))
            : Messages(ReadReplica());
    }

    private Section Service => _replica.First(section => section.Header == "[[services]]");

    private static List<Section> Parse(string text)
    {
        List<Section> sections = [new("", [])];
        foreach (string line in text.Split('\n').Where(line => line.Length > 0 && line[0] != '#'))
        {
            if (line[0] == '[')
                sections.Add(new(line.Split(' ')[0], []));
            else if (KeyOf(line).Length > 0)
                sections[^1].Entries.Add(line);
            else
                sections[^1].Entries[^1] += $"\n{line}";
        }

        return sections.FindAll(section => section.Header.Length > 0 || section.Entries.Count > 0);
    }

    private static string KeyOf(string entry) => KeyPattern().Match(entry).Value;

    [GeneratedRegex(@"^\w+(?= =)", RegexOptions.None, matchTimeoutMilliseconds: 60_000)]
    private static partial Regex KeyPattern();

    private static byte[] Bytes(List<Section> file) =>
        Encoding.UTF8.GetBytes(string.Join('\n', file.SelectMany(section => section.Entries.Prepend(section.Header))));

    private static string[] Messages<T>(ConfigurationResult<T> result)
        where T : class => [.. result.Errors.Concat(result.Warnings).Select(message => message.ToString())];

    private ConfigurationResult<LoadBalancerOptions> ReadReplica() => ConfigurationFile.ReadLoadBalancer("lb.toml", Bytes(_replica));

    private void SetInNode(Section section)
    {
        if (_node.Find(other => other.Header == section.Header) is { } present)
            present.Set(section);
        else
            _node.Add(section);
    }

    private sealed record Section(string Header, List<string> Entries)
    {
        public void Set(Section other)
        {
            Entries.RemoveAll(entry => other.Entries.Exists(newer => KeyOf(newer) == KeyOf(entry)));
            Entries.AddRange(other.Entries);
        }
    }
}
