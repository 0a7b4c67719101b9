namespace GaleLb.Harness;

/// <summary>Adds keys to the text of a configuration file.</summary>
public static class ConfigurationText
{
    public const string Quorum = "[load_balancer_quorum]";

    /// <summary>Puts lines at the beginning of a section. A missing section is added at the end of the text.</summary>
    /// <param name="section">The header, with its brackets.</param>
    public static string WithKeys(this string text, string section, params IEnumerable<string> keys)
    {
        List<string> lines = [.. text.Split('\n')];
        var header = lines.FindIndex(line => line.TrimStart().StartsWith(section, StringComparison.Ordinal));
        if (header < 0)
        {
            lines.AddRange([section, .. keys, ""]);
        }
        else
        {
            lines.InsertRange(header + 1, keys);
        }

        return string.Join('\n', lines);
    }
}
