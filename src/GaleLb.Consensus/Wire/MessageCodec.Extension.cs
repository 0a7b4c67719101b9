using System.Buffers;
using GaleLb.State.Log;

namespace GaleLb.Consensus.Wire;

/// <content>The fields that travel beside a message. A release ignores those at the end that it does not know.</content>
public static partial class MessageCodec
{
    public static ReadOnlyMemory<byte> EncodeExtension(Message message)
    {
        ArrayBufferWriter<byte> output = new(40);
        WireWriter writer = new(output);
        switch ((message as CalledMessage)?.Body)
        {
            case AppendRequest append:
                writer.Variable(append.PreviousDigest);
                break;
            case SnapshotChunk chunk:
                writer.Variable(chunk.Metadata.Digest);
                writer.Variable((ulong)chunk.EarlierDigests.Length);
                foreach (uint digest in chunk.EarlierDigests)
                    writer.Variable(digest);
                break;
            case { Sender: { } sender }:
                WriteMark(sender.Committed, writer);
                writer.Flag(sender.IsIncomplete);
                writer.Flag(sender.IsDiskFull);
                writer.Variable(sender.Applied.Value);
                writer.Flag(sender.HasFailingCalls);
                break;
        }

        return output.WrittenMemory;
    }

    /// <summary>Reads a message with its extension, which may be empty, or end with the fields of a later release.</summary>
    /// <exception cref="InvalidDataException">The message or the extension is invalid.</exception>
    public static Message Decode(ReadOnlyMemory<byte> bytes, ReadOnlyMemory<byte> extension)
    {
        Message message = Decode(bytes);
        if (extension.IsEmpty || message is not CalledMessage call)
            return message;
        WireReader reader = new(extension);
        return call with
        {
            Body = call.Body switch
            {
                AppendRequest append => append with { PreviousDigest = ReadDigest(ref reader) },
                SnapshotChunk chunk => ReadDigests(chunk, ref reader),
                var body => body with { Sender = ReadSender(ref reader) },
            },
        };
    }

    private static SnapshotChunk ReadDigests(SnapshotChunk chunk, ref WireReader reader)
    {
        SnapshotMetadata metadata = chunk.Metadata with { Digest = ReadDigest(ref reader) };
        uint[] earlier = new uint[reader.Count("earlier digests", 1)];
        for (int at = 0; at < earlier.Length; at++)
            earlier[at] = ReadDigest(ref reader);
        return chunk with { Metadata = metadata, EarlierDigests = [.. earlier] };
    }

    private static SenderState ReadSender(ref WireReader reader) =>
        new(ReadMark(ref reader), reader.Flag("incomplete"), reader.Flag("disk full"))
        {
            Applied = Index(ref reader, "applied index"),
            HasFailingCalls = reader.Flag("failing calls"),
        };

    private static void WriteMark(LogMark mark, WireWriter writer)
    {
        writer.Variable(mark.Index.Value);
        writer.Variable(mark.Term.Value);
        writer.Variable(mark.Digest);
    }

    private static LogMark ReadMark(ref WireReader reader) =>
        new(Index(ref reader, "committed index"), ReadTerm(ref reader, "committed term"), ReadDigest(ref reader));

    private static uint ReadDigest(ref WireReader reader) =>
        reader.Variable("digest") is <= uint.MaxValue and var digest ? (uint)digest : throw reader.Bad("digest", "32 bits expected");
}
