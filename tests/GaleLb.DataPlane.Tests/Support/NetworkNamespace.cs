using System.Diagnostics;
using System.Runtime.ExceptionServices;
using System.Runtime.InteropServices;

namespace GaleLb.DataPlane.Tests.Support;

/// <summary>A network namespace with the same lifetime as this object. Code and processes can run in it.</summary>
internal sealed partial class NetworkNamespace : IDisposable
{
    private const int Detach = 2;
    private readonly List<Process> _processes = [];

    public NetworkNamespace(string name)
    {
        Name = name;
        Shell.Run("ip", "netns", "add", name);
        Ip("link set lo up");
    }

    public string Name { get; }

    private string Path => $"/run/netns/{Name}";

    /// <summary>Runs commands of ip in one process. The first one that fails ends it.</summary>
    public void Ip(params string[] commands) => Shell.RunWithInput(string.Join('\n', commands) + '\n', "ip", "-n", Name, "-batch", "-");

    /// <summary>Runs a command in the namespace. It uses nsenter because ip-netns would hide the BPF file system.</summary>
    public string Run(string file, params string[] arguments) => Shell.Run("nsenter", [$"--net={Path}", file, .. arguments]);

    /// <summary>Starts a process in the namespace and waits until it has printed a line. The process is ended with the namespace.</summary>
    public Process Start(string file, params string[] arguments)
    {
        ProcessStartInfo start = new("nsenter", [$"--net={Path}", file, .. arguments])
        {
            RedirectStandardOutput = true,
            UseShellExecute = false,
        };
        Process process = Process.Start(start)!;
        _processes.Add(process);
        process.StandardOutput.ReadLine();
        return process;
    }

    /// <summary>Runs code in the namespace on a separate thread.</summary>
    public T Do<T>(Func<T> code)
    {
        T result = default!;
        ExceptionDispatchInfo? failure = null;
        Thread thread = new(() =>
        {
            try
            {
                using Microsoft.Win32.SafeHandles.SafeFileHandle file = File.OpenHandle(Path);
                if (setns((int)file.DangerousGetHandle(), 0x40000000) != 0)
                    throw new InvalidOperationException($"setns {Name}: {Marshal.GetLastPInvokeErrorMessage()}");
                result = code();
            }
            catch (Exception e)
            {
                failure = ExceptionDispatchInfo.Capture(e);
            }
        });
        thread.Start();
        thread.Join();
        failure?.Throw();
        return result;
    }

    public void Do(Action code) => Do(() =>
    {
        code();
        return 0;
    });

    public void Dispose()
    {
        foreach (Process process in _processes)
        {
            if (!process.HasExited)
                process.Kill();
            process.WaitForExit();
            process.Dispose();
        }

        // This is what "ip netns delete" does. A namespace that is still mounted cannot be deleted.
        _ = umount2(Path, Detach);
        File.Delete(Path);
    }

    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int umount2(string path, int flags);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int setns(int fd, int type);
}
