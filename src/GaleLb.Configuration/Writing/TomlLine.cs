using System.Net;
using System.Text;
using GaleLb.Platform;

namespace GaleLb.Configuration.Writing;

/// <summary>Formats values for a TOML file.</summary>
public static class TomlLine
{
    public static string Text(string value)
    {
        if (!value.AsSpan().ContainsAnyExceptInRange(' ', '~') && !value.AsSpan().ContainsAny('"', '\\'))
            return $"\"{value}\"";
        StringBuilder text = new("\"");
        foreach (Rune rune in value.EnumerateRunes())
        {
            text.Append(rune.Value switch
            {
                '"' or '\\' => $"\\{rune}",
                '\r' => "\\r",
                '\n' => "\\n",
                _ when PrintableText.IsPlain(rune) => $"{rune}",
                _ => rune.IsBmp ? $"\\u{rune.Value:X4}" : $"\\U{rune.Value:X8}",
            });
        }

        return text.Append('"').ToString();
    }

    public static string List(IEnumerable<string> values) => $"[{string.Join(", ", values.Select(Text))}]";

    /// <summary>The addresses of replicas with a port.</summary>
    public static string Endpoints(IEnumerable<IPAddress> addresses, ushort port) =>
        $"[{string.Join(", ", addresses.Select(address => $"{{ ip = \"{address}\", port = {port} }}"))}]";
}
