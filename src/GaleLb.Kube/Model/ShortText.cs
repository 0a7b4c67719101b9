namespace GaleLb.Kube.Model;

/// <summary>Shortens texts that come from objects, which can be as long as their authors like.</summary>
internal static class ShortText
{
    private const string Ellipsis = "...";

    /// <summary>Returns at most so many UTF-16 units. Half of a character would return from the API server as another text.</summary>
    public static string Of(string text, int lengthMax)
    {
        if (text.Length <= lengthMax)
            return text;
        int end = lengthMax - Ellipsis.Length;
        return text[..(char.IsLowSurrogate(text[end]) ? end - 1 : end)] + Ellipsis;
    }

    public static string Quote(string text) => $"\"{Of(text, 100 + Ellipsis.Length)}\"";
}
