using System.Text;

namespace GaleLb.Checks;

/// <summary>
/// Finds the places at which an answer repeats a secret: whole, in another case, cut off, or split into words. The server's own words must
/// stay although the secret has them too, because a reader who knows them would learn from the gap what the secret contains.
/// </summary>
internal sealed class SecretEcho(byte[] secret, bool findsPieces)
{
    /// <summary>A shorter piece is not worth hiding, and occurs by chance.</summary>
    private const int PieceBytesMin = 4;

    /// <summary>From these lengths on, the whole secret and a piece of it are also found within longer words.</summary>
    private const int EmbeddedWholeBytesMin = 6, EmbeddedPieceBytesMin = 8;

    private readonly byte[] _secret = Lowered(secret);

    /// <summary>Marks the secret bytes among the first ones of an answer.</summary>
    public void Mark(ReadOnlySpan<byte> answer, Span<bool> isSecret)
    {
        byte[] text = Lowered(answer[..Math.Min(answer.Length, isSecret.Length + _secret.Length + 1)]);
        int starts = findsPieces ? _secret.Length : 1;
        for (int at = 0; at < isSecret.Length; at++)
        {
            for (int from = 0; from < starts; from++)
            {
                if (text[at] == _secret[from])
                    isSecret.Slice(at, Math.Min(MeasureEcho(text, at, from), isSecret.Length - at)).Fill(true);
            }
        }
    }

    /// <summary>Returns how many bytes of the text repeat the secret from these positions on; 0 if they are equal only by chance.</summary>
    private int MeasureEcho(byte[] text, int at, int from)
    {
        int length = text.AsSpan(at).CommonPrefixLength(_secret.AsSpan(from));
        if (length == _secret.Length)
        {
            bool standsAlone = IsBetweenWords(text, at) && IsBetweenWords(text, at + length);
            return standsAlone || IsEmbedded(text, at, length, EmbeddedWholeBytesMin) ? length : 0;
        }

        if (!findsPieces)
            return 0;
        if (IsEmbedded(text, at, length, EmbeddedPieceBytesMin))
            return length;
        while (length > 0 && !IsBetweenWords(text, at + length))
            length--;
        bool isWholeWords = length >= PieceBytesMin && IsBetweenWords(text, at);
        return isWholeWords && IsPiece(text, at, length, from) ? length : 0;
    }

    /// <summary>Judges whole words of the text that also occur in the secret.</summary>
    private bool IsPiece(byte[] text, int at, int length, int from)
    {
        ReadOnlySpan<byte> piece = text.AsSpan(at, length);
        if (ServerWords.MakeUp(piece))
            return from == 0 && LooksCutOff(text, at, length);
        return IsBetweenWords(_secret, from) || piece.ContainsAnyExceptInRange((byte)'a', (byte)'z');
    }

    /// <summary>Whether usual words, with which the secret begins, are nevertheless more likely an echo.</summary>
    private static bool LooksCutOff(byte[] text, int at, int length)
    {
        bool isQuoted = at > 0 && text[at - 1] is (byte)'\'' or (byte)'"' or (byte)'`';
        ReadOnlySpan<byte> rest = text.AsSpan(at + length);
        bool hasEllipsis = rest.StartsWith("..."u8) || rest.StartsWith("…"u8);
        return isQuoted || hasEllipsis || ServerWords.Split(text.AsSpan(at, length)).Length > 1;
    }

    private static bool IsEmbedded(byte[] text, int at, int length, int lengthMin)
    {
        if (length < lengthMin)
            return false;
        (int start, int end) = (at, at + length);
        while (!IsBetweenWords(text, start))
            start--;
        while (!IsBetweenWords(text, end))
            end++;
        return !ServerWords.MakeUp(text.AsSpan(start..end));
    }

    private static bool IsBetweenWords(byte[] text, int at) => !IsOfAWord(text, at - 1) || !IsOfAWord(text, at);

    private static bool IsOfAWord(byte[] text, int at) => (uint)at < text.Length && char.IsAsciiLetterOrDigit((char)text[at]);

    private static byte[] Lowered(ReadOnlySpan<byte> bytes) =>
        [.. bytes.ToArray().Select(b => Ascii.IsValid(b) ? (byte)char.ToLowerInvariant((char)b) : b)];
}
