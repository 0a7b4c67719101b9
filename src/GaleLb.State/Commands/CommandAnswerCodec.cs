using GaleLb.State.Formats;
using GaleLb.State.Texts;

namespace GaleLb.State.Commands;

/// <summary>Encodes responses, which the leader sends to the replica that received the request (docs/internals/state-format.md).</summary>
public static class CommandAnswerCodec
{
    private const byte FormatVersion = 1;

    /// <summary>The same, followed by the code of the text.</summary>
    private const byte FormatWithCode = 2;

    /// <summary>Between replicas, messages have the form of the first state version, which is a sentence.</summary>
    private const uint MessageVersion = 1;

    public static byte[] Encode(CommandAnswer answer, uint stateVersion = MessageVersion)
    {
        bool hasCode = answer.HasNoEffect && stateVersion >= StateVersions.CodedAnswers;
        CanonicalWriter writer = new(64);
        FieldCodec codec = new(writer, MessageVersion);
        codec.U8(hasCode ? FormatWithCode : FormatVersion);
        codec.Answer(answer);
        if (hasCode)
            codec.U8((byte)answer.Text.Code);
        return writer.ToArray();
    }

    /// <exception cref="InvalidDataException">The bytes are not an answer.</exception>
    public static CommandAnswer Decode(ReadOnlySpan<byte> bytes)
    {
        FieldCodec codec = new(new CanonicalReader("command answer", bytes), MessageVersion);
        byte version = codec.U8(null);
        if (version is not (FormatVersion or FormatWithCode))
            throw codec.Bad(new(TextCode.FormatVersion, FormatVersion, version));
        CommandAnswer answer = codec.Answer(null);
        // A later release may send a code that this one does not know. The sentence then stays.
        if (version == FormatWithCode && (answer with { Text = new((TextCode)codec.U8(null)) }) is { HasNoEffect: true } coded)
            answer = coded;
        codec.End();
        return answer;
    }

    internal static CommandAnswer Answer(this scoped ref FieldCodec codec, CommandAnswer? value)
    {
        CommandAnswer answer = Single(ref codec, value);
        return answer with
        {
            Items = codec.List(value?.Items, Batch.CommandsMax, elementBytesMin: 17, static (scoped ref c, item) =>
            {
                CommandAnswer single = Single(ref c, item);
                return c.Count(0, countMax: 0, elementBytesMin: 0) == 0 ? single : throw c.Bad("an answer inside a batch's has no items");
            }),
        };
    }

    /// <summary>The fields of an answer without its items.</summary>
    private static CommandAnswer Single(scoped ref FieldCodec codec, CommandAnswer? value) => new(
        codec.Index(value?.Index), (CommandOutcome)codec.Choice((byte?)value?.Outcome, (byte)CommandOutcome.Invalid, "an outcome"),
        codec.StateText(value?.Text), codec.Text(value?.Field), []);
}
