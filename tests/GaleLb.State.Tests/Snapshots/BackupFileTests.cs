using System.Buffers.Binary;
using GaleLb.State.Backups;

namespace GaleLb.State.Tests.Snapshots;

public sealed class BackupFileTests
{
    private static readonly byte[] File = new Backup(Cluster.Bootstrapped().WithRoutable(3).State, 0).Encode();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void ReadFile_OfAFileOrAPipe_ReturnsAllOfIt(bool isPipe) => Backup.ReadFile(Open(File, isPipe)).Should().Equal(File);

    [Fact]
    public void ReadFile_OfAnotherLargeFile_ReadsOnlyItsBeginning()
    {
        using MemoryStream zeros = Open(new byte[1 << 20], isPipe: true);

        FluentActions.Invoking(() => Backup.ReadFile(zeros)).Should().Throw<InvalidDataException>().WithMessage("it is not a backup*");

        zeros.Position.Should().BeLessThan(100);
    }

    [Theory]
    [InlineData(false, -1, "")]
    [InlineData(false, 1, "")]
    [InlineData(true, 1, "")]
    [InlineData(true, -1, "more than ")]
    [InlineData(true, int.MaxValue, "")]
    public void ReadFile_WithAnotherLengthInItsHeader_NamesBoth(bool isPipe, int difference, string words)
    {
        byte[] damaged = [.. File];
        uint stated = (uint)(File.Length + (long)difference);
        BinaryPrimitives.WriteUInt32LittleEndian(damaged.AsSpan(12), stated);
        long before = GC.GetAllocatedBytesForCurrentThread();

        Exception error = Assert.Throws<InvalidDataException>(() => Backup.ReadFile(Open(damaged, isPipe)));

        (GC.GetAllocatedBytesForCurrentThread() - before).Should().BeLessThan(1 << 20);
        error.Message.Should().Contain($"it has {words}{(words.Length > 0 ? stated : File.Length)} bytes; expected {stated}");
    }

    private static MemoryStream Open(byte[] content, bool isPipe) => isPipe ? new Pipe(content) : new MemoryStream(content);

    private sealed class Pipe(byte[] content) : MemoryStream(content)
    {
        public override bool CanSeek => false;
    }
}
