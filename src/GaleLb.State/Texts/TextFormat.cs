using GaleLb.State.Formats;

namespace GaleLb.State.Texts;

/// <summary>The encoding of texts. Before <see cref="StateVersions.TextCodes"/>, they are stored as sentences.</summary>
internal static class TextFormat
{
    /// <summary>More than any sentence needs, so that a damaged state cannot exhaust the stack.</summary>
    private const int DepthMax = 8;

    public static StateText StateText(this scoped ref FieldCodec codec, StateText? value)
    {
        if (codec.StateVersion < StateVersions.TextCodes)
            return codec.Text(value is null ? null : CanonicalWriter.Fit(value.ToString()));
        return Coded(ref codec, value, depth: 0);
    }

    private static StateText Coded(scoped ref FieldCodec codec, StateText? value, int depth)
    {
        TextCode code = (TextCode)codec.U8((byte?)value?.Code);
        if (code == TextCode.Literal)
            return codec.Text(value?.ToString());
        if (!Enum.IsDefined(code) || depth == DepthMax)
            throw codec.Bad($"no text has the code {(byte)code} here");
        StateText[] values = new StateText[codec.U8((byte?)value?.Values.Length)];
        for (int i = 0; i < values.Length; i++)
            values[i] = Coded(ref codec, value?.Values[i], depth + 1);
        return new StateText(code, values);
    }
}
