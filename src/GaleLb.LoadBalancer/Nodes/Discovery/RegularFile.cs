using GaleLb.LoadBalancer.Runtime;

namespace GaleLb.LoadBalancer.Nodes.Discovery;

/// <summary>Reads a small text file whose path may lead to anything: a pipe, a device, a huge file, or a file system that hangs.</summary>
internal sealed class RegularFile(string path, TimeProvider time)
{
    public const int BytesMax = 64 << 10;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    /// <summary>A read that has not ended in time. No other one begins meanwhile.</summary>
    private Task<string>? _late;

    /// <exception cref="SourceException">The file cannot be read, or is not a small regular one.</exception>
    public async Task<string> ReadAsync(CancellationToken stop)
    {
        // On a thread of its own: nothing can interrupt it, and the pool has few threads.
        Task<string> read = _late ?? Task.Factory.StartNew(() => Read(path), stop, TaskCreationOptions.LongRunning, TaskScheduler.Default);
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

    /// <summary>Blocks as long as the file system does.</summary>
    public static string Read(string path)
    {
        if (!FileStatus.Of(path).IsRegular)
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
}
