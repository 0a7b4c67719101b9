using System.Runtime.InteropServices;

namespace GaleLb.LoadBalancer.Nodes.Discovery;

/// <summary>Reads a small text file whose path may lead to anything: a pipe, a device, a huge file, or a file system that hangs.</summary>
internal sealed partial class RegularFile(string path, TimeProvider time)
{
    public const int BytesMax = 64 << 10;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    /// <summary>A read that has not ended in time. No other one begins meanwhile.</summary>
    private Task<string>? _late;

    /// <exception cref="SourceException">The file cannot be read, or is not a small regular one.</exception>
    public async Task<string> ReadAsync(CancellationToken stop)
    {
        // On a thread of its own: nothing can interrupt it, and the pool has few threads.
        Task<string> read = _late ?? Task.Factory.StartNew(Read, stop, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        _late = null;
        try
        {
            return await read.WaitAsync(Timeout, time, stop);
        }
        catch (TimeoutException error)
        {
            _late = read;
            throw new SourceException($"{path}: the file system does not answer", error);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            throw new SourceException(error.Message, error);
        }
    }

    private string Read()
    {
        const int currentDirectory = -100, wantsType = 1, typeBits = 0xf000, regular = 0x8000;
        if (statx(currentDirectory, path, 0, wantsType, out FileStatus status) != 0)
            throw new SourceException($"{path}: {Marshal.GetLastPInvokeErrorMessage()}");
        if ((status.Mode & typeBits) != regular)
            throw new SourceException($"{path} is not a regular file");
        using FileStream file = new(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete, bufferSize: 0);
        using MemoryStream content = new();
        Span<byte> part = stackalloc byte[4096];
        while (file.Read(part) is > 0 and var count)
        {
            content.Write(part[..count]);
            if (content.Length > BytesMax)
                throw new SourceException($"{path} has more than {BytesMax} bytes");
        }
        content.Position = 0;
        using StreamReader text = new(content);
        return text.ReadToEnd();
    }

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int statx(int directory, string path, int flags, uint mask, out FileStatus status);

    /// <summary><c>struct statx</c>, which is the same on all architectures.</summary>
    [StructLayout(LayoutKind.Explicit, Size = 256)]
    private struct FileStatus
    {
        [FieldOffset(28)]
        public ushort Mode;
    }
}
