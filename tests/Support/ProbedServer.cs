using System.Net;
using System.Net.Sockets;
using System.Text;
using GaleLb.Checks;
using GaleLb.State.Services;

namespace GaleLb;

/// <summary>A server on loopback that a test plays step by step, and a probe with a directory of secrets of its own.</summary>
internal sealed class ProbedServer : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource _timeout = new();
    private readonly DirectoryInfo _secrets = Directory.CreateTempSubdirectory("gale-secrets-");
    private NetworkStream? _accepted;

    public ProbedServer(TimeProvider? time = null)
    {
        _listener.Start();
        Probe = new CheckRunner(new CheckSecrets(_secrets.FullName), time ?? new StoppedTime());
    }

    public CheckRunner Probe { get; }

    public IPEndPoint EndPoint => (IPEndPoint)_listener.LocalEndpoint;

    public NetworkStream Stream => _accepted!;

    /// <summary>The result of the check that <see cref="BeginAsync"/> has started.</summary>
    public Task<CheckResult> Result { get; private set; } = null!;

    public string PathOf(string secret) => Path.Combine(_secrets.FullName, secret);

    public void WriteSecret(string name, string text) => File.WriteAllText(PathOf(name), text);

    /// <summary>Starts a check, and accepts its connection.</summary>
    public async Task BeginAsync(ServiceCheck check)
    {
        Result = Probe.RunAsync(new CheckTarget(check, EndPoint) { AsksByTcp = true }, _timeout.Token);
        _accepted?.Dispose();
        _accepted = new NetworkStream(await _listener.AcceptSocketAsync(), ownsSocket: true);
    }

    /// <summary>Starts a check, and returns it with its connection; null if it has ended without talking to the server.</summary>
    public async Task<(Task<CheckResult> Result, Socket? Accepted)> TryAsync(ServiceCheck check, CancellationToken timeout)
    {
        Task<CheckResult> result = Probe.RunAsync(new CheckTarget(check, EndPoint) { AsksByTcp = true }, timeout);
        using CancellationTokenSource ended = new();
        Task<Socket> accepted = _listener.AcceptSocketAsync(ended.Token).AsTask();
        await Task.WhenAny(result, accepted);
        await ended.CancelAsync();
        await ((Task)accepted).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        // A busy machine can complete the handshake of a connection that the server should not see.
        if (result.IsCompleted && accepted.IsCompletedSuccessfully)
            (await accepted).Dispose();
        return (result, result.IsCompleted ? null : await accepted);
    }

    /// <summary>Accepts a further connection of a check.</summary>
    public Task<Socket> AcceptAsync() => _listener.AcceptSocketAsync();

    /// <summary>Reads up to this text, or up to the end of the connection. Each character stands for a byte.</summary>
    public async Task<string> ReadAsync(string? end = null)
    {
        string text = "";
        byte[] one = new byte[1];
        while ((end is null || !text.EndsWith(end, StringComparison.Ordinal)) && await Stream.ReadAsync(one) > 0)
            text += (char)one[0];
        return text;
    }

    public async Task WriteAsync(string text) => await Stream.WriteAsync(Encoding.Latin1.GetBytes(text));

    /// <summary>Sends a last text, and returns the result of the check.</summary>
    public async Task<CheckResult> EndAsync(string text)
    {
        await WriteAsync(text);
        Stream.Socket.Shutdown(SocketShutdown.Send);
        return await Result;
    }

    /// <summary>Waits until nothing is queued in either direction of the connection.</summary>
    public async Task UntilReadAsync()
    {
        string port = $":{((IPEndPoint)Stream.Socket.RemoteEndPoint!).Port:X4} ", own = $":{EndPoint.Port:X4} ";
        while ((await File.ReadAllLinesAsync("/proc/self/net/tcp")).Count(line => line.Contains(port, StringComparison.Ordinal)
            && line.Contains(own, StringComparison.Ordinal) && line.Contains(" 01 00000000:00000000 ", StringComparison.Ordinal)) < 2)
        {
            Result.IsCompleted.Should().BeFalse("the check has to wait for more");
            await Task.Delay(5);
        }
    }

    /// <summary>Ends the time of the check, and returns its result.</summary>
    public async Task<CheckResult> TimeOutAsync()
    {
        await _timeout.CancelAsync();
        return await Result;
    }

    public void Dispose()
    {
        _accepted?.Dispose();
        _listener.Dispose();
        _timeout.Dispose();
        _secrets.Delete(recursive: true);
    }

    /// <summary>Its timers never fire, so a check waits for the server's end however slow the machine is.</summary>
    private sealed class StoppedTime : TimeProvider
    {
        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            base.CreateTimer(callback, state, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }
}
