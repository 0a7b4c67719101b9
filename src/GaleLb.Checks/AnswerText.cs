using System.Text;

namespace GaleLb.Checks;

/// <summary>Quotes what a server has sent, for the reason of a failure. Servers repeat what they get, so passwords are hidden.</summary>
internal sealed class AnswerText
{
    private const int CharactersMax = 100;
    private const int HexBytesMax = 32;

    /// <summary>Parts of a secret with this many bytes are hidden too, because servers cut and split what they repeat.</summary>
    private const int PartBytes = 4;

    private readonly List<byte[]> _secrets = [];

    public static string Quote(string text) => text.Length == 0 ? "nothing" : $"\"{Shorten(text)}\"";

    public void Hide(string secret) => Hide(Encoding.UTF8.GetBytes(secret));

    public void Hide(byte[] secret)
    {
        if (secret.Length > 0)
            _secrets.Add(secret);
    }

    public string Quote(ReadOnlySpan<byte> answer) =>
        answer.IsEmpty ? "nothing" : $"\"{Shorten(Encoding.UTF8.GetString(Masked(answer.Trim("\r\n"u8), 4 * CharactersMax)))}\"";

    public string Hex(ReadOnlySpan<byte> answer) => answer.IsEmpty
        ? "nothing"
        : $"the bytes {Convert.ToHexStringLower(Masked(answer, HexBytesMax))}{(answer.Length > HexBytesMax ? "…" : "")}";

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
        foreach (byte[] secret in _secrets)
        {
            int part = Math.Min(PartBytes, secret.Length);
            for (int at = 0; at < count && at + part <= answer.Length; at++)
            {
                ReadOnlySpan<byte> rest = answer[at..];
                // Some servers change the case of a command. A short word would match their own texts too often.
                bool isWhole = secret.Length > PartBytes + 1 && rest.Length >= secret.Length
                    && Ascii.EqualsIgnoreCase(rest[..secret.Length], secret);
                int length = isWhole ? secret.Length : secret.AsSpan().IndexOf(rest[..part]) >= 0 ? part : 0;
                isSecret.AsSpan(at, Math.Min(length, count - at)).Fill(true);
            }
        }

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
