using System.Net.Sockets;
using System.Runtime.InteropServices;
using GaleLb.Configuration.Options;
using GaleLb.Platform;

namespace GaleLb.LoadBalancer.Records;

/// <summary>Takes the lines of records.</summary>
internal interface IRecordSink : IDisposable
{
    /// <summary>For messages, as in "the journal".</summary>
    string Name { get; }

    /// <summary>Returns how many bytes it has taken. It may block for any time.</summary>
    /// <exception cref="IOException">Nothing was written. A later call may succeed.</exception>
    int Write(ReadOnlySpan<byte> lines);
}

internal static class RecordSinks
{
    private const string JournalPath = "/run/systemd/journal/stdout";

    /// <summary>Returns null for no output. Nothing is opened before the first record.</summary>
    public static IRecordSink? Of(RecordOutput output) => output switch
    {
        RecordOutput.None => null,
        RecordOutput.Journal => new JournalSink(JournalPath),
        RecordOutput.Auto when LeadsToJournal() => new JournalSink(JournalPath),
        _ => DescriptorSink.OfStandardOutput(),
    };

    /// <summary>A container can lack the socket.</summary>
    private static bool LeadsToJournal() => Journal.Reads(Journal.Output) && File.Exists(JournalPath);
}

/// <summary>A stream to journald, as sd_journal_stream_fd(3) opens it. The replica's messages have another one.</summary>
internal sealed class JournalSink(string path) : IRecordSink
{
    private Socket? _socket;

    public string Name => "the journal";

    /// <summary>
    /// Identifier, unit, priority, and four flags. journald limits the rate of debug (7) apart from that of info, so records cannot use up
    /// the limit of the replica's messages.
    /// </summary>
    private static ReadOnlySpan<byte> Header => "gale-lb-connections\n\n7\n0\n0\n0\n0\n"u8;

    public int Write(ReadOnlySpan<byte> lines)
    {
        try
        {
            if (_socket is null)
            {
                _socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
                _socket.Connect(new UnixDomainSocketEndPoint(path));
                _socket.Send(Header);
            }
            return _socket.Send(lines);
        }
        catch (SocketException error)
        {
            Dispose();
            throw new IOException(File.Exists(path) ? error.Message : $"{path} does not exist", error);
        }
    }

    public void Dispose()
    {
        _socket?.Dispose();
        _socket = null;
    }
}

/// <summary>Standard output. <see cref="Console"/> would hide a closed pipe, and block with a lock that the replica's log needs.</summary>
internal sealed partial class DescriptorSink(int descriptor) : IRecordSink
{
    private const int Interrupted = 4, WouldBlock = 11; // EINTR, EAGAIN
    private const int GetFlags = 1; // F_GETFD
    private const short Writable = 4; // POLLOUT

    public string Name => "standard output";

    /// <summary>If standard output was closed at the start, its number belongs to a file of this process, which has FD_CLOEXEC.</summary>
    public static DescriptorSink OfStandardOutput() => new(fcntl(1, GetFlags) == 0 ? 1 : -1);

    public int Write(ReadOnlySpan<byte> lines)
    {
        int written = (int)write(descriptor, lines, (nuint)lines.Length);
        if (written >= 0)
            return written;
        if (Marshal.GetLastPInvokeError() is not (Interrupted or WouldBlock))
            throw new IOException(Marshal.GetLastPInvokeErrorMessage());
        PollDescriptor polled = new(descriptor, Writable, 0);
        _ = poll(ref polled, 1, Timeout.Infinite);
        return 0;
    }

    public void Dispose()
    {
        // The descriptor belongs to the process.
    }

    [LibraryImport("libc", SetLastError = true)]
    private static partial nint write(int descriptor, ReadOnlySpan<byte> bytes, nuint count);

    [LibraryImport("libc")]
    private static partial int poll(ref PollDescriptor descriptors, nuint count, int timeoutMs);

    [LibraryImport("libc")]
    private static partial int fcntl(int descriptor, int command);

    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct PollDescriptor(int Descriptor, short Events, short ReturnedEvents);
}
