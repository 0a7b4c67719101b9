using System.Text.Json;
using System.Text.Json.Serialization;

namespace GaleLb.Api;

/// <summary>A service's port in a request: a number, a range such as "10000-10999", or a list such as [80, 443] or "80,443".</summary>
/// <param name="Number">0 if there is a text.</param>
/// <param name="Text">The range or list; null for a number.</param>
[JsonConverter(typeof(Converter))]
public readonly record struct PortRequest(int Number, string? Text)
{
    public override string ToString() => Text is null ? $"{Number}" : $"\"{Text}\"";

    public sealed class Converter : JsonConverter<PortRequest>
    {
        public override PortRequest Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            reader.TokenType == JsonTokenType.String ? new PortRequest(0, reader.GetString()) : new PortRequest(reader.GetInt32(), null);

        public override void Write(Utf8JsonWriter writer, PortRequest value, JsonSerializerOptions options)
        {
            if (value.Text is null)
                writer.WriteNumberValue(value.Number);
            else
                writer.WriteStringValue(value.Text);
        }
    }
}
