using System.Collections.Frozen;
using System.Text;

namespace GaleLb.Checks;

/// <summary>The words of which servers make their refusals. People also use them in passwords.</summary>
internal static class ServerWords
{
    private static readonly char[] Punctuation = [.. " \t\r\n-_.,:;'\"()"];

    private static readonly FrozenSet<string> Words =
        """
        a access account admin again allowed an and any api are args argument arguments at auth authenticate authenticated authentication
        authorization authorized backup bad basic be bearer because beginning blocked by called can cannot check client closed cluster code
        command configuration configured connect connection correct could credentials data database default denied disabled do does down err
        error errors exist expired failed failure false first for forbidden found from has have health host http in incorrect internal
        invalid is it key leader loading local localhost locked log login many master message missing must mysql name no noauth noperm not
        null number of ok on only or pair pass passwd password permission plain please port primary provided read ready redis refused
        replica request required role root server service slave ssl standby status such sure syntax test than that the this time timeout tls
        to token too true try unauthorized unavailable unblock unknown up user username using valid version was with without write wrong
        wrongpass yes you your
        """.Split([' ', '\n']).ToFrozenSet(StringComparer.OrdinalIgnoreCase);

    /// <summary>Whether a text has nothing but these words and punctuation.</summary>
    public static bool MakeUp(ReadOnlySpan<byte> text) => Split(text) is { Length: > 0 } words && words.All(Words.Contains);

    public static string[] Split(ReadOnlySpan<byte> text) =>
        Encoding.Latin1.GetString(text).Split(Punctuation, StringSplitOptions.RemoveEmptyEntries);
}
