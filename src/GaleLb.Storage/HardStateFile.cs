using System.Buffers.Binary;
using GaleLb.State.Log;

namespace GaleLb.Storage;

/// <summary>
/// Stores term and vote in two copies, which are written and synced one after the other. After any crash, one copy is intact
/// and has the last acknowledged values or newer ones. The copies are in different sectors, so damage to one does not lose the
/// state.
/// </summary>
internal sealed class HardStateFile(MemberId self)
{
    public const string Name = "hard-state";
    public const uint Version = 1;
    public const int CopyBytes = 64;
    public const int SecondCopyOffset = 4096;
    public const int FileBytes = 2 * SecondCopyOffset;

    private ulong _counter;

    public HardState State { get; private set; }

    private static ReadOnlySpan<byte> Magic => "GALEHST\n"u8;

    public static HardStateFile Create(MemberId self, List<DiskOperation> operations)
    {
        HardStateFile file = new(self);
        operations.Add(DiskOperation.Allocate(Name, FileBytes));
        file.Write(default, operations);
        return file;
    }

    public static HardStateFile Read(IDisk disk, MemberId self)
    {
        byte[] bytes = new byte[FileBytes];
        disk.Read(Name, 0, bytes);
        bool first = TryReadCopy(disk, bytes.AsSpan(0, CopyBytes), self, out ulong firstCounter, out HardState firstState);
        bool second = TryReadCopy(
            disk, bytes.AsSpan(SecondCopyOffset, CopyBytes), self, out ulong secondCounter, out HardState secondState);
        if (!first && !second)
            throw StorageException.Damaged(disk, Name, 0, "neither copy of term and vote is intact");
        bool takeFirst = first && (!second || firstCounter >= secondCounter);
        return new HardStateFile(self)
        {
            _counter = takeFirst ? firstCounter : secondCounter,
            State = takeFirst ? firstState : secondState,
        };
    }

    /// <exception cref="InvalidOperationException">The new state has an earlier term, or another vote in the same term.</exception>
    public void Write(HardState state, List<DiskOperation> operations)
    {
        bool changesVote = state.Term == State.Term && !State.Vote.IsNone && state.Vote != State.Vote;
        if (state.Term < State.Term || changesVote)
            throw new InvalidOperationException($"Hard state would go backward, from {State} to {state}.");
        State = state;
        _counter++;
        byte[] copy = new byte[CopyBytes];
        Magic.CopyTo(copy);
        BinaryPrimitives.WriteUInt32LittleEndian(copy.AsSpan(8), Version);
        BinaryPrimitives.WriteUInt64LittleEndian(copy.AsSpan(16), self.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(copy.AsSpan(24), _counter);
        BinaryPrimitives.WriteUInt64LittleEndian(copy.AsSpan(32), state.Term.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(copy.AsSpan(40), state.Vote.Value);
        BinaryPrimitives.WriteUInt32LittleEndian(copy.AsSpan(60), Crc32C.Compute(copy.AsSpan(0, 60)));
        operations.Add(DiskOperation.Write(Name, 0, copy));
        operations.Add(DiskOperation.Sync(Name));
        operations.Add(DiskOperation.Write(Name, SecondCopyOffset, copy));
        operations.Add(DiskOperation.Sync(Name));
    }

    private static bool TryReadCopy(IDisk disk, ReadOnlySpan<byte> copy, MemberId self, out ulong counter, out HardState state)
    {
        counter = 0;
        state = default;
        if (!copy.StartsWith(Magic) || BinaryPrimitives.ReadUInt32LittleEndian(copy[60..]) != Crc32C.Compute(copy[..60]))
            return false;
        uint version = BinaryPrimitives.ReadUInt32LittleEndian(copy[8..]);
        if (version > Version)
            throw StorageException.Newer(disk, Name, version, Version);
        MemberId owner = new(BinaryPrimitives.ReadUInt64LittleEndian(copy[16..]));
        if (owner != self)
            throw StorageException.Damaged(disk, Name, 16, $"it belongs to member {owner}, not to {self}");
        counter = BinaryPrimitives.ReadUInt64LittleEndian(copy[24..]);
        state = new HardState(
            new Term(BinaryPrimitives.ReadUInt64LittleEndian(copy[32..])),
            new MemberId(BinaryPrimitives.ReadUInt64LittleEndian(copy[40..])));
        return true;
    }
}
