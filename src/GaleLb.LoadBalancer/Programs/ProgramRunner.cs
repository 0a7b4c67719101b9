using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using System.Text.Json;
using GaleLb.Checks;
using GaleLb.State;
using GaleLb.State.Addresses;
using GaleLb.State.Keys;

namespace GaleLb.LoadBalancer.Programs;

/// <summary>
/// The process of <c>gale-lb --run-programs</c>. It runs as root, and does not trust the replica: that can only ask for the programs that
/// root's own file has for a section.
/// </summary>
[SupportedOSPlatform("linux")]
internal sealed partial class ProgramRunner
{
    private static readonly TimeSpan TimeoutMax = TimeSpan.FromHours(1);

    private readonly string _directory;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly ProgramFile _file;
    private readonly ProgramCalls _calls;
    private readonly HoldPrograms _holds;

    /// <param name="clock">That of the leases.</param>
    public ProgramRunner(string file, string directory, Func<TimeSpan> clock, TimeProvider time, ILogger log)
    {
        (_directory, _time, _log) = (directory, time, log);
        _file = new ProgramFile(file, log);
        _calls = new ProgramCalls(_file, new MachineCheckRunner(), time, log);
        _holds = new HoldPrograms(_file.Find, _calls.RunAsync, Save, clock);
    }

    private string StoredPath => Path.Combine(_directory, "held.json");

    /// <exception cref="IOException">The directory is not trusted, or another runner uses it.</exception>
    public async Task RunAsync(CancellationToken stop)
    {
        Directory.CreateDirectory(_directory);
        if (TrustedPath.FindFault(_directory) is { } fault)
            throw new IOException(fault);
        await using FileStream exclusive = OpenPrivate(Path.Combine(_directory, "lock"));
        if (File.Exists(StoredPath))
            _holds.Resume(JsonSerializer.Deserialize(File.ReadAllText(StoredPath), ProgramJson.Default.StartedHoldArray) ?? []);
        using Socket listener = TakeSocketOfSystemd() ?? Listen();
        using PeriodicTimer timer = new(HoldPrograms.TickInterval, _time);
        try
        {
            await await Task.WhenAny(TickAsync(timer), AcceptAsync(listener, stop));
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            await _holds.StopAsync();
        }
    }

    /// <summary>See sd_listen_fds(3). The programs must not inherit the socket.</summary>
    private static Socket? TakeSocketOfSystemd()
    {
        const int first = 3, setFlags = 2, closeOnExec = 1;
        if (Environment.GetEnvironmentVariable("LISTEN_PID") != $"{Environment.ProcessId}")
            return null;
        return fcntl(first, setFlags, closeOnExec) == 0
            ? new Socket(new SafeSocketHandle(first, ownsHandle: false))
            : throw new IOException("LISTEN_PID is set, but no socket was passed");
    }

    private static FileStream OpenPrivate(string path) => new(path, new FileStreamOptions
    {
        Mode = FileMode.Create,
        Access = FileAccess.Write,
        Share = FileShare.None,
        UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite,
    });

    /// <summary>Scripts may use their environment carelessly, so it gets only plain names and addresses.</summary>
    private static bool IsValid(Hold hold) => IsValid(hold.Timeout) && NameRules.CheckFloating(hold.Name) is null
        && hold.Addresses.All(text => IPAddress.TryParse(text, out IPAddress? address) && address.ToString() == text);

    private static bool IsValid(MachineCheck check) => IsValid(check.Timeout) && (check.Unit is "" || TextKind.IsUnitName(check.Unit));

    private static bool IsValid(TimeSpan timeout) => timeout > TimeSpan.Zero && timeout <= TimeoutMax;

    [LibraryImport("libc")]
    private static partial int fcntl(int descriptor, int command, int argument);

    /// <summary>Ticks that are missed do not follow in a burst.</summary>
    private async Task TickAsync(PeriodicTimer timer)
    {
        while (await timer.WaitForNextTickAsync())
            _holds.Tick();
    }

    private Socket Listen()
    {
        string path = ProgramConnection.SocketIn(_directory);
        File.Delete(path);
        Socket listener = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        listener.Bind(new UnixDomainSocketEndPoint(path));
        File.SetUnixFileMode(path, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead | UnixFileMode.GroupWrite);
        listener.Listen();
        return listener;
    }

    private async Task AcceptAsync(Socket listener, CancellationToken stop)
    {
        while (true)
            _ = ServeAsync(await listener.AcceptAsync(stop), stop);
    }

    private async Task ServeAsync(Socket socket, CancellationToken stop)
    {
        using ProgramConnection connection = new(socket);
        try
        {
            while (await connection.ReceiveAsync(ProgramJson.Default.ProgramRequest, stop) is { } request)
                await AnswerAsync(connection, request, stop);
        }
        catch (Exception error) when (!stop.IsCancellationRequested)
        {
            _log.LogWarning("A request of gale-lb has failed: {Reason}", error.Message);
        }
    }

    private async Task AnswerAsync(ProgramConnection connection, ProgramRequest request, CancellationToken stop)
    {
        _file.Follow(request.Reload);
        switch (request)
        {
            case { Holds: { Length: <= FloatingDefinition.SectionsMax } holds } when holds.All(IsValid):
                await connection.SendAsync(_holds.Follow(holds), ProgramJson.Default.ProgramStatus, stop);
                break;
            case { Check: { } check } when IsValid(check):
                await connection.SendAsync(await _calls.CheckAsync(check, stop), ProgramJson.Default.MachineResult, stop);
                break;
            default:
                throw new InvalidDataException("it has neither valid holds nor a valid check");
        }
    }

    private void Save(StartedHold[] started)
    {
        try
        {
            using (FileStream next = OpenPrivate(StoredPath + ".new"))
                JsonSerializer.Serialize(next, started, ProgramJson.Default.StartedHoldArray);
            File.Move(StoredPath + ".new", StoredPath, overwrite: true);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            _log.LogWarning("A restart of this process may repeat or miss a program: {Reason}", error.Message);
        }
    }
}
