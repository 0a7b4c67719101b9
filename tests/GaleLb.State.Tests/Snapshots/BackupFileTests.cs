using System.Buffers.Binary;
using System.Security.Cryptography;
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

    [Fact]
    public void Decode_LaterFormat_AsksForItsRelease()
    {
        byte[] content = File[..^SHA256.HashSizeInBytes];
        content[8] = 2;

        Assert.Throws<InvalidDataException>(() => Backup.Decode([.. content, .. SHA256.HashData(content)])).Message
            .Should().StartWith("the backup has format version 2, and this program reads up to 1");
    }

    [Fact]
    public void Decode_CutFile_NamesBothLengths() => Assert.Throws<InvalidDataException>(() => Backup.Decode(File.AsSpan(0, 100))).Message
        .Should().Contain($"it has 100 bytes; expected {File.Length}");

    [Fact]
    public void Decode_StateBeforeTheBootstrap_IsRefused() =>
        Assert.Throws<InvalidDataException>(() => Backup.Decode(new Backup(ClusterState.Empty, 0).Encode())).Message
            .Should().Be("the backup contains no cluster");

    private static MemoryStream Open(byte[] content, bool isPipe) => isPipe ? new Pipe(content) : new MemoryStream(content);

    private sealed class Pipe(byte[] content) : MemoryStream(content)
    {
        public override bool CanSeek => false;
    }
}
