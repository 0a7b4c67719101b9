using System.Net;
using System.Text;

namespace GaleLb.Checks;

/// <summary>Quotes what a server has sent, for the reason of a failure. Servers repeat what they get, so passwords are hidden.</summary>
internal sealed class AnswerText
{
    private const int CharactersMax = 100;
    private const int HexBytesMax = 32;

    private readonly List<SecretEcho> _secrets = [];

    public static string Quote(string text) => text.Length == 0 ? "nothing" : $"\"{Shorten(text)}\"";

    /// <summary>Hides a secret that the server gets as a text, also if it is cut, split, or escaped as in a URL or in HTML.</summary>
    public void Hide(string secret)
    {
        string[] forms = [secret, Uri.EscapeDataString(secret), WebUtility.HtmlEncode(secret)];
        _secrets.AddRange(forms.Where(form => form.Length > 0).Distinct(StringComparer.Ordinal)
            .Select(form => new SecretEcho(Encoding.UTF8.GetBytes(form), findsPieces: true)));
    }

    /// <summary>Hides a secret only where all of it occurs.</summary>
    public void HideWhole(byte[] secret)
    {
        if (secret.Length > 0)
            _secrets.Add(new SecretEcho(secret, findsPieces: false));
    }

    public string Quote(ReadOnlySpan<byte> answer) =>
        answer.IsEmpty ? "nothing" : $"\"{Shorten(Encoding.UTF8.GetString(Masked(answer.Trim("\r\n"u8), 4 * CharactersMax)))}\"";

    public string Hex(ReadOnlySpan<byte> answer)
    {
        if (answer.IsEmpty)
            return "nothing";
        return $"the bytes {Convert.ToHexStringLower(Masked(answer, HexBytesMax))}{(answer.Length > HexBytesMax ? "…" : "")}";
    }

    private static string Shorten(string text)
    {
        Rune[] shown = [.. text.EnumerateRunes().Take(CharactersMax + 1)];
        return string.Concat(shown.Take(CharactersMax).Select(rune => Rune.IsControl(rune) ? "." : rune.ToString()))
            + (shown.Length > CharactersMax ? "…" : "");
    }

    /// <summary>Returns the first bytes, with three asterisks in place of each run of secret ones.</summary>
    private byte[] Masked(ReadOnlySpan<byte> answer, int count)
    {
        count = Math.Min(count, answer.Length);
        bool[] isSecret = new bool[count];
        foreach (SecretEcho secret in _secrets)
            secret.Mark(answer, isSecret);

        List<byte> masked = [];
        for (int at = 0; at < count; at++)
        {
            if (!isSecret[at])
                masked.Add(answer[at]);
            else if (at == 0 || !isSecret[at - 1])
                masked.AddRange("***"u8);
        }

        return [.. masked];
    }
}
