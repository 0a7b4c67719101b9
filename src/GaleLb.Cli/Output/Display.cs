using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace GaleLb.Cli.Output;

/// <summary>The output of a command and its format.</summary>
internal sealed record Display(OutputFormat Format, TextOutput Output, TextOutput Error)
{
    private static readonly JsonWriterOptions Indented = new() { Indented = true, Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>Writes indented JSON without changing values.</summary>
    /// <exception cref="JsonException">The text is not valid JSON.</exception>
    public void WriteJson(byte[] json)
    {
        using JsonDocument document = JsonDocument.Parse(json);
        using MemoryStream text = new();
        using (Utf8JsonWriter writer = new(text, Indented))
        {
            document.WriteTo(writer);
        }

        Output.WriteJson(Encoding.UTF8.GetString(text.ToArray()));
    }
}
