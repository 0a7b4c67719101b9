using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace GaleLb.Bench.Raft;

/// <summary>
/// Measures the minimum cost of a replicated write on this machine. A client calls one process, which calls another. Both write to a file
/// and sync it at the same time, and then respond. Uses plain TCP with one thread per process.
/// </summary>
internal sealed partial class Anchor : IDisposable
{
    private const int Port = 2390;
    private const int RecordBytes = 256;
    private readonly Daemon _peer;
    private readonly Daemon _first;
    private Socket? _client;

    public Anchor(Site site)
    {
        string[] self = [Environment.ProcessPath!, typeof(Anchor).Assembly.Location, "anchor"];
        Directory.CreateDirectory(Path.Combine(site.Data, "anchor"));
        _peer = site.Start(
            2, Path.Combine(site.Data, "anchor", "log"), [.. self, Path.Combine(site.Data, "anchor", "2"), $"{Site.Address(2)}"]);
        _first = site.Start(
            1, Path.Combine(site.Data, "anchor", "log"),
            [.. self, Path.Combine(site.Data, "anchor", "1"), $"{Site.Address(1)}", $"{Site.Address(2)}"]);
    }

    /// <summary>Returns the 50th and 99th percentile of round trips of one client, in microseconds.</summary>
    public (double P50, double P99) Measure(TimeSpan duration)
    {
        _client ??= Connect(Site.Address(1));
        byte[] record = new byte[RecordBytes];
        List<double> times = [];
        for (long start = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(start) < duration;)
        {
            long sent = Stopwatch.GetTimestamp();
            _client.Send(record);
            Receive(_client, record);
            times.Add(Stopwatch.GetElapsedTime(sent).TotalMicroseconds);
        }

        times.Sort();
        return (times[times.Count / 2], times[(int)((times.Count - 1) * 0.99)]);
    }

    public void Dispose()
    {
        _first.Dispose();
        _peer.Dispose();
        _client?.Dispose();
    }

    /// <summary>Runs one of the two processes until it is killed.</summary>
    public static void Serve(string path, IPAddress own, IPAddress? next)
    {
        using Socket listener = new(SocketType.Stream, ProtocolType.Tcp);
        listener.Bind(new IPEndPoint(own, Port));
        listener.Listen();
        using Socket? peer = next is null ? null : Connect(next);
        using SafeFileHandle file = File.OpenHandle(path, FileMode.Create, FileAccess.ReadWrite, preallocationSize: 64 << 20);
        using Socket caller = listener.Accept();
        caller.NoDelay = true;
        byte[] record = new byte[RecordBytes];
        for (long offset = 0; Receive(caller, record); offset = (offset + RecordBytes) % (64 << 20))
        {
            peer?.Send(record);
            RandomAccess.Write(file, record, offset);
            if (Sync(file) != 0)
                throw new IOException($"{path} cannot be synced: errno {Marshal.GetLastPInvokeError()}");
            if (peer is not null)
                Receive(peer, record);
            caller.Send(record);
        }
    }

    private static Socket Connect(IPAddress to)
    {
        for (long start = Stopwatch.GetTimestamp(); ; Thread.Sleep(20))
        {
            Socket socket = new(to.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            try
            {
                socket.Connect(to, Port);
                return socket;
            }
            catch (SocketException) when (Stopwatch.GetElapsedTime(start) < TimeSpan.FromSeconds(10))
            {
                socket.Dispose();
            }
        }
    }

    private static bool Receive(Socket socket, byte[] record)
    {
        for (int used = 0; used < record.Length;)
        {
            int read = socket.Receive(record.AsSpan(used));
            if (read == 0)
                return false;
            used += read;
        }

        return true;
    }

    [LibraryImport("libc", EntryPoint = "fdatasync", SetLastError = true)]
    private static partial int Sync(SafeFileHandle file);
}
