using System.Buffers.Binary;
using System.Security.Cryptography;
using GaleLb.State.Rules;
using GaleLb.State.Snapshots;

namespace GaleLb.State.Backups;

/// <summary>The state of a cluster at one log index, as a file. docs/internals/backup-format.md describes the layout.</summary>
/// <param name="State">Its time is the replicated time of the backup, from which the rest of bans and blocks counts.</param>
/// <param name="CreatedAtMs">The wall-clock time in Unix milliseconds, for display.</param>
public sealed record Backup(ClusterState State, long CreatedAtMs)
{
    public const uint FormatVersion = 1;
    public const string MediaType = "application/octet-stream";

    private const int HeaderBytes = 24;

    private static ReadOnlySpan<byte> Magic => "GALEBAK\n"u8;

    public byte[] Encode()
    {
        byte[] state = StateSnapshotCodec.Encode(JoinRules.WithoutJoins(State));
        byte[] file = new byte[HeaderBytes + state.Length + SHA256.HashSizeInBytes];
        Magic.CopyTo(file);
        BinaryPrimitives.WriteUInt32LittleEndian(file.AsSpan(8), FormatVersion);
        BinaryPrimitives.WriteInt32LittleEndian(file.AsSpan(12), file.Length);
        BinaryPrimitives.WriteInt64LittleEndian(file.AsSpan(16), CreatedAtMs);
        state.CopyTo(file, HeaderBytes);
        SHA256.HashData(file.AsSpan(..^SHA256.HashSizeInBytes), file.AsSpan(^SHA256.HashSizeInBytes..));
        return file;
    }

    /// <summary>Reads as many bytes as the header states, so that a device or another large file is refused at once.</summary>
    /// <exception cref="InvalidDataException">The stream has no backup, or not the stated length.</exception>
    public static byte[] ReadFile(Stream stream)
    {
        byte[] file = new byte[HeaderBytes + SHA256.HashSizeInBytes];
        int read = stream.ReadAtLeast(file, file.Length, throwOnEndOfStream: false);
        uint stated = StatedLength(file.AsSpan(0, read));
        if (stream.CanSeek && stream.Length != stated)
            throw WrongLength($"{stream.Length}", stated);

        // The length of a pipe is not known, and a damaged header must not decide how much memory is taken.
        while (read == file.Length && read < Math.Min(stated, Array.MaxLength))
        {
            long wanted = stream.CanSeek ? stated : Math.Min(stated, 2L * read);
            Array.Resize(ref file, (int)Math.Min(wanted, Array.MaxLength));
            read += stream.ReadAtLeast(file.AsSpan(read), file.Length - read, throwOnEndOfStream: false);
        }

        if (stream.ReadByte() >= 0)
            throw WrongLength($"more than {read}", stated);
        return read == stated ? file : throw WrongLength($"{read}", stated);
    }

    /// <exception cref="InvalidDataException">The file is no backup, is damaged, or is of a later release.</exception>
    public static Backup Decode(ReadOnlySpan<byte> file) => DecodeUnlessLater(file, out string? later)
        ?? throw new InvalidDataException($"{later}; use the release that wrote it, or a later one");

    /// <summary>Returns null for a file of a later release whose length and checksum are right.</summary>
    /// <param name="later">Says then which of its versions this program cannot read.</param>
    /// <exception cref="InvalidDataException">The file is no backup, or is damaged.</exception>
    public static Backup? DecodeUnlessLater(ReadOnlySpan<byte> file, out string? later)
    {
        later = null;
        Verify(file);
        uint version = BinaryPrimitives.ReadUInt32LittleEndian(file[8..]);
        if (version == 0)
            throw new InvalidDataException($"the backup has format version 0; expected {FormatVersion} or a later one");
        if (version > FormatVersion)
        {
            later = Later($"format version {version}", FormatVersion);
            return null;
        }

        try
        {
            ClusterState state = StateSnapshotCodec.Decode(file[HeaderBytes..^SHA256.HashSizeInBytes]);
            return state.IsBootstrapped
                ? new Backup(state, BinaryPrimitives.ReadInt64LittleEndian(file[16..]))
                : throw new InvalidDataException("the backup contains no cluster");
        }
        catch (UnsupportedStateVersionException error)
        {
            later = Later($"state version {error.Version}", ClusterState.StateVersionMax);
            return null;
        }
    }

    /// <summary>Checks that a file is as it was written, by its length and checksum.</summary>
    /// <exception cref="InvalidDataException">It is not, or it is no backup.</exception>
    public static void Verify(ReadOnlySpan<byte> file)
    {
        uint stated = StatedLength(file);
        if (stated != file.Length)
            throw WrongLength($"{file.Length}", stated);
        if (!SHA256.HashData(file[..^SHA256.HashSizeInBytes]).AsSpan().SequenceEqual(file[^SHA256.HashSizeInBytes..]))
            throw new InvalidDataException("the backup is damaged: its checksum does not match its content");
    }

    private static uint StatedLength(ReadOnlySpan<byte> beginning)
    {
        if (!beginning.StartsWith(Magic))
            throw new InvalidDataException("it is not a backup; expected a file that galectl backup has written");
        return beginning.Length >= HeaderBytes + SHA256.HashSizeInBytes
            ? BinaryPrimitives.ReadUInt32LittleEndian(beginning[12..])
            : throw new InvalidDataException($"the backup is damaged: it ends after {beginning.Length} bytes");
    }

    private static InvalidDataException WrongLength(string found, uint stated) =>
        new($"the backup is damaged: it has {found} bytes; expected {stated} according to its header");

    private static string Later(string found, uint known) => $"the backup has {found}, and this program reads up to {known}";
}
