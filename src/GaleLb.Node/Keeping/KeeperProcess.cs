using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Text;
using GaleLb.Node.Forwarding;
using GaleLb.Node.Hosting;
using Microsoft.Win32.SafeHandles;

namespace GaleLb.Node.Keeping;

/// <summary>
/// The keeper is a process that outlives gale-node while L2 and L3 connections are open. gale-node cannot wait for them itself: the server
/// is told to finish them only after gale-node has ended, and a restart must be over before flow_grace.
/// </summary>
/// <remarks>
/// It reads <see cref="HostChanges"/> from its input. It inherits the listening <see cref="KeeperSocket"/>, and the link that keeps the
/// decapsulation program attached. During an upgrade, one release starts the keeper of the next.
/// </remarks>
internal sealed partial class KeeperProcess(string node)
{
    /// <summary>Followed by flow_grace in milliseconds, and by the descriptor of the socket.</summary>
    public const string Argument = "--keep-connections";

    // Read early, because the process has no path after an upgrade has replaced the file.
    private readonly string _program = Environment.ProcessPath ?? "gale-node";

    /// <summary>Starts the keeper, and returns its process id.</summary>
    /// <exception cref="HostNetworkException">It cannot be started.</exception>
    public int Start(HostChanges changes, ulong graceMs)
    {
        try
        {
            using Socket listener = KeeperSocket.Create();
            KeeperSocket.Listen(listener, node);
            foreach (int descriptor in FindLinks().Append((int)listener.Handle))
            {
                const int SetFlags = 2; // F_SETFD, here without FD_CLOEXEC
                if (Control(descriptor, SetFlags, 0) != 0)
                    throw new Win32Exception();
            }
            string[] assembly = Path.GetFileName(_program) == "dotnet" ? [Environment.GetCommandLineArgs()[0]] : [];
            using Process keeper = Process.Start(
                new ProcessStartInfo(_program, [.. assembly, Argument, $"{graceMs}", $"{listener.Handle}"])
                {
                    RedirectStandardInput = true,
                    UseShellExecute = false,
                })!;
            keeper.StandardInput.Write(changes.Format());
            keeper.StandardInput.Close();
            return keeper.Id;
        }
        catch (Exception e) when (e is SocketException or Win32Exception or IOException or UnauthorizedAccessException)
        {
            throw new HostNetworkException(e.Message, e);
        }
    }

    /// <summary>Runs this process as the keeper, and returns its exit code.</summary>
    public static async Task<int> RunAsync(IReadOnlyList<string> arguments, TextWriter output, TextWriter errors, TimeProvider time)
    {
        if (ParseArguments(arguments) is not var (graceMs, descriptor)
            || HostChanges.Parse(await Console.In.ReadToEndAsync()) is not { } changes)
        {
            await errors.WriteLineAsync($"gale-node: only gale-node itself uses {Argument}, when it stops");
            return 2;
        }

        NodeLog log = new(output, time);
        using CancellationTokenSource stop = new();
        using PosixSignalRegistration terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Stop);
        using PosixSignalRegistration interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Stop);
        using PosixSignalRegistration hangup = PosixSignalRegistration.Create(PosixSignal.SIGHUP, context => context.Cancel = true);
        // The socket closes after the cleanup, so that the next gale-node waits for it.
        using SafeSocketHandle inherited = new(descriptor, ownsHandle: true);
        using Socket listener = new(inherited);
        using NodeServiceAddresses addresses = new(changes.Device, new LinuxHostNetwork(time), log, time);
        addresses.Adopt(changes, changes.Addresses);
        addresses.Hold(changes.Addresses);
        try
        {
            log.Write($"stopped: {await KeepAsync(listener, addresses, graceMs, time, stop.Token)}");
            return 0;
        }
        catch (Exception e) when (e is HostNetworkException or SocketException)
        {
            log.Warn($"open connections are no longer kept: {e.Message}");
            return 1;
        }

        void Stop(PosixSignalContext context)
        {
            context.Cancel = true;
            stop.Cancel();
        }
    }

    private static (ulong GraceMs, int Descriptor)? ParseArguments(IReadOnlyList<string> arguments) =>
        arguments is [_, string grace, string socket]
        && ulong.TryParse(grace, CultureInfo.InvariantCulture, out ulong graceMs)
        && int.TryParse(socket, CultureInfo.InvariantCulture, out int descriptor)
            ? (graceMs, descriptor)
            : null;

    private static async Task<string> KeepAsync(
        Socket listener, NodeServiceAddresses addresses, ulong graceMs, TimeProvider time, CancellationToken stop)
    {
        HostChanges changes = addresses.Changes;
        Task<Socket> next = KeeperSocket.AcceptAsync(listener);
        Task<string> over = KeeperWatch.WaitAsync(() => OpenConnections.ExistAt(changes.Addresses), graceMs, time, stop);
        await Task.WhenAny(next, over);
        // An interface takes only one XDP program, so this one must be gone before the next gale-node goes on.
        foreach (int link in FindLinks())
            new SafeFileHandle(link, ownsHandle: true).Dispose();
        if (!next.IsCompleted)
            return await over;
        using Socket successor = await next;
        // Also if the successor has stopped waiting: it has the addresses then, and they must not answer ARP.
        addresses.Abandon();
        listener.Close();
        await successor.SendAsync(Encoding.UTF8.GetBytes(changes.Format()), CancellationToken.None);
        return "the next gale-node has taken over the service addresses";
    }

    /// <summary>Returns the descriptors of this process's BPF links. A program stays attached while any process has its link.</summary>
    private static int[] FindLinks() =>
    [
        .. new DirectoryInfo("/proc/self/fd").EnumerateFileSystemInfos()
            .Where(entry => entry.LinkTarget is "anon_inode:bpf_link" or "anon_inode:bpf-link")
            .Select(entry => int.Parse(entry.Name, CultureInfo.InvariantCulture)),
    ];

    [LibraryImport("libc", EntryPoint = "fcntl", SetLastError = true)]
    private static partial int Control(int descriptor, int command, int argument);
}
