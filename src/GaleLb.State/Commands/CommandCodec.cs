using System.Buffers.Binary;
using GaleLb.State.Formats;
using GaleLb.State.Log;
using GaleLb.State.Texts;

namespace GaleLb.State.Commands;

/// <summary>
/// Encodes commands for the log. Each command has exactly one encoding; other bytes are rejected (docs/internals/state-format.md).
/// </summary>
public static partial class CommandCodec
{
    private const byte FormatVersion = 1;
    private const int LogTimeOffset = 1;
    private const int WallTimeOffset = 9;
    private const int StampEnd = 17;

    /// <exception cref="ArgumentException">A text is too long or not valid Unicode, or a batch has too many commands or contains a
    /// batch.</exception>
    public static byte[] Encode(CommandEnvelope envelope)
    {
        CanonicalWriter writer = new();
        FieldCodec codec = new(writer, ClusterState.StateVersionMax);
        Envelope(ref codec, envelope);
        return writer.ToArray();
    }

    /// <param name="stateVersion">The version of the state to which the command is applied.</param>
    /// <exception cref="InvalidDataException">The bytes are not a command of this version.</exception>
    public static CommandEnvelope Decode(ReadOnlySpan<byte> bytes, uint stateVersion = ClusterState.StateVersionMax) =>
        Decode(bytes, stateVersion, out StateText? error) ?? throw new InvalidDataException($"{error}");

    /// <summary>Decodes a command. If that fails, returns null and the error.</summary>
    internal static CommandEnvelope? Decode(ReadOnlySpan<byte> bytes, uint stateVersion, out StateText? error)
    {
        FieldCodec codec = new(new CanonicalReader("command", bytes), stateVersion);
        try
        {
            error = null;
            return Envelope(ref codec, null);
        }
        catch (InvalidDataException) when (codec.Error is not null)
        {
            error = codec.Error;
            return null;
        }
    }

    /// <summary>
    /// Returns an encoded command with the leader's times. Other replicas encode commands and pass them on without times.
    /// </summary>
    /// <exception cref="InvalidDataException">The bytes are too short for a command, or have another version.</exception>
    public static byte[] Stamp(ReadOnlySpan<byte> command, LogTime logTime, long wallTimeMs)
    {
        if (command.Length <= StampEnd || command[0] != FormatVersion)
            throw new InvalidDataException($"command: a command of format version {FormatVersion} expected.");
        byte[] stamped = command.ToArray();
        BinaryPrimitives.WriteInt64LittleEndian(stamped.AsSpan(LogTimeOffset), logTime.Milliseconds);
        BinaryPrimitives.WriteInt64LittleEndian(stamped.AsSpan(WallTimeOffset), wallTimeMs);
        return stamped;
    }

    /// <summary>Encodes a command without its envelope. Requests with equal bytes are the same request.</summary>
    internal static byte[] EncodeBody(Command command)
    {
        CanonicalWriter writer = new();
        FieldCodec codec = new(writer, ClusterState.StateVersionMax);
        Body(ref codec, command);
        return writer.ToArray();
    }

    private static CommandEnvelope Envelope(scoped ref FieldCodec codec, CommandEnvelope? value)
    {
        byte version = codec.U8(value is null ? null : FormatVersion);
        if (version != FormatVersion)
            throw codec.Bad(new(TextCode.FormatVersion, FormatVersion, version));
        LogTime logTime = codec.Time(value?.LogTime);
        if (!codec.IsWriting && logTime.Milliseconds < 0)
            throw codec.Bad(new(TextCode.BadTime, logTime.Milliseconds));
        long wallTime = codec.I64(value?.WallTimeMs);
        string origin = codec.Text(value?.Origin);
        if (!codec.IsWriting && origin.Length > CommandEnvelope.OriginMax)
            throw codec.Bad(new(TextCode.OriginTooLong, CommandEnvelope.OriginMax, origin.Length));
        string? key = codec.OptionalText(value?.IdempotencyKey);
        if (!codec.IsWriting && key?.Length > CommandEnvelope.IdempotencyKeyMax)
            throw codec.Bad(new(TextCode.KeyTooLong, CommandEnvelope.IdempotencyKeyMax, key.Length));
        LogIndex? ifMatch = codec.Bool(value?.IfMatch is not null) ? codec.Index(value?.IfMatch) : null;
        Command command = Body(ref codec, value?.Command);
        codec.End();
        return new CommandEnvelope(command)
        {
            LogTime = logTime,
            WallTimeMs = wallTime,
            Origin = origin,
            IdempotencyKey = key,
            IfMatch = ifMatch,
        };
    }

    private static Command Body(scoped ref FieldCodec codec, Command? value)
    {
        CommandKind kind = (CommandKind)codec.U8((byte?)value?.Kind);
        return kind == CommandKind.Batch ? Fields(ref codec, (Batch?)value) : Single(ref codec, kind, value);
    }

    private static Batch Fields(scoped ref FieldCodec codec, Batch? value)
    {
        if (value?.Commands.Length > Batch.CommandsMax)
            throw new ArgumentException($"A batch holds at most {Batch.CommandsMax} commands.", nameof(value));
        return new Batch(codec.List(value?.Commands, Batch.CommandsMax, elementBytesMin: 1, static (scoped ref c, item) =>
        {
            CommandKind kind = (CommandKind)c.U8((byte?)item?.Kind);
            if (kind == CommandKind.Batch)
                throw item is null ? c.Bad(TextCode.NestedBatch) : new ArgumentException("A batch cannot contain a batch.", nameof(item));
            return Single(ref c, kind, item);
        }));
    }
}
