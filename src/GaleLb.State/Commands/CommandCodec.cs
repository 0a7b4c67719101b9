using System.Buffers.Binary;
using GaleLb.State.Events;
using GaleLb.State.Formats;
using GaleLb.State.Log;
using GaleLb.State.Texts;

namespace GaleLb.State.Commands;

/// <summary>
/// Encodes commands for the log. Each has one encoding in a format version; other bytes are rejected (docs/internals/state-format.md).
/// </summary>
public static partial class CommandCodec
{
    /// <summary>The last state version whose commands have no tags. All versions up to it have the same encoding.</summary>
    public const uint LastUntagged = StateVersions.TaggedFields - 1;

    private const byte FormatVersion = 1;

    /// <summary>With tagged fields. The former version stays valid, since a command can be under way when the version is raised.</summary>
    private const byte TaggedFormatVersion = 2;

    /// <summary>With tagged fields, and with the fields of the origin.</summary>
    private const byte OriginFormatVersion = 3;
    private const int LogTimeOffset = 1;
    private const int WallTimeOffset = 9;
    private const int StampEnd = 17;

    /// <param name="stateVersion">A version that the cluster has reached.</param>
    /// <exception cref="ArgumentException">A text is too long or not valid Unicode, a batch has too many commands or contains a
    /// batch, or <see cref="FindLaterKey"/> finds a key.</exception>
    public static byte[] Encode(CommandEnvelope envelope, uint stateVersion)
    {
        if (FindLaterKey(envelope.Command, stateVersion) is { } key)
            throw new ArgumentException($"State version {stateVersion} cannot store the key {key}.", nameof(envelope));
        CanonicalWriter writer = new();
        FieldCodec codec = Writing(writer, stateVersion);
        Envelope(ref codec, envelope, FormatOf(stateVersion));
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
            return Envelope(ref codec, null, FormatOf(stateVersion));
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
        if (command.Length <= StampEnd || command[0] is < FormatVersion or > OriginFormatVersion)
            throw new InvalidDataException($"command: a command of format version {FormatVersion} to {OriginFormatVersion} expected.");
        byte[] stamped = command.ToArray();
        BinaryPrimitives.WriteInt64LittleEndian(stamped.AsSpan(LogTimeOffset), logTime.Milliseconds);
        BinaryPrimitives.WriteInt64LittleEndian(stamped.AsSpan(WallTimeOffset), wallTimeMs);
        return stamped;
    }

    /// <summary>
    /// Returns a key of a command that only tagged fields of a later state version can store; null if there is none.
    /// </summary>
    public static string? FindLaterKey(Command command, uint stateVersion)
    {
        if (command is FoundCluster founding)
            stateVersion = founding.Version;
        if (stateVersion >= ClusterState.StateVersionMax)
            return null;
        CanonicalWriter unused = new();
        FieldCodec codec = new(unused, ClusterState.StateVersionMax) { KeyVersionMax = Math.Max(stateVersion, LastUntagged) };
        Body(ref codec, command);
        return codec.LaterKey;
    }

    /// <summary>Requests with equal bytes are the same request, also if the state version was raised between them.</summary>
    internal static byte[] Identify(Command command, uint stateVersion)
    {
        if (stateVersion > LastUntagged && FindLaterKey(command, LastUntagged) is not null)
            return EncodeBody(command, stateVersion);
        try
        {
            return EncodeBody(command, LastUntagged);
        }
        catch (InvalidDataException)
        {
            // Tags can carry invalid values that the former encoding takes for flags. The rules refuse them afterwards.
            return EncodeBody(command, StateVersions.TaggedFields);
        }
    }

    /// <summary>Encodes a command without its envelope.</summary>
    internal static byte[] EncodeBody(Command command, uint stateVersion = ClusterState.StateVersionMax)
    {
        CanonicalWriter writer = new();
        FieldCodec codec = Writing(writer, stateVersion);
        Body(ref codec, command);
        return writer.ToArray();
    }

    private static FieldCodec Writing(CanonicalWriter writer, uint stateVersion) =>
        new(writer, ClusterState.StateVersionMax) { IsFormerCommand = stateVersion <= LastUntagged };

    private static byte FormatOf(uint stateVersion) => stateVersion switch
    {
        >= StateVersions.OriginFields => OriginFormatVersion,
        > LastUntagged => TaggedFormatVersion,
        _ => FormatVersion,
    };

    private static CommandEnvelope Envelope(scoped ref FieldCodec codec, CommandEnvelope? value, byte newest)
    {
        byte version = codec.U8(newest);
        if (version < FormatVersion || version > newest)
            throw codec.Bad(new(TextCode.FormatVersion, newest, version));
        codec.IsFormerCommand = version == FormatVersion;
        LogTime logTime = codec.Time(value?.LogTime);
        if (!codec.IsWriting && logTime.Milliseconds < 0)
            throw codec.Bad(new(TextCode.BadTime, logTime.Milliseconds));
        long wallTime = codec.I64(value?.WallTimeMs);
        EventOrigin origin = EventOrigin.Fields(ref codec, value?.Origin, hasFields: version == OriginFormatVersion);
        if (!codec.IsWriting && origin.ToString().Length is > CommandEnvelope.OriginMax and var length)
            throw codec.Bad(new(TextCode.OriginTooLong, CommandEnvelope.OriginMax, length));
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
