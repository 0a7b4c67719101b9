using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using System.Threading.Channels;
using GaleLb.LoadBalancer.Cluster;

namespace GaleLb.LoadBalancer.Hosting;

/// <summary>
/// Takes requests to reload the configuration file: SIGHUP, and connections of <c>gale-lb --reload</c>, which get the result. A signal has
/// no answer, so systemctl could not report a failure with it.
/// </summary>
/// <remarks>
/// The socket is in the abstract namespace, and named after the file. The caller sends nothing. The answer is a line with the exit code,
/// followed by the lines to print. Like signals, it is for root and for the user of this process.
/// </remarks>
/// <param name="userOf">Returns the user of a caller, or of the listening socket.</param>
internal sealed class ReloadRequests(
    string file, Func<CancellationToken, Task<ReloadResult>> reload, Func<Socket, uint> userOf, ILogger log) : IAsyncDisposable
{
    private readonly Socket _listener = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
    private readonly CancellationTokenSource _stop = new();
    private Task _running = Task.CompletedTask;

    /// <summary>Asks the process that runs with a file to reload it. Returns the exit code.</summary>
    public static async Task<int> RequestAsync(string file, bool requiresChecks, TextWriter output, TextWriter errors)
    {
        using Socket socket = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            await socket.ConnectAsync(EndPointOf(file, requiresChecks));
            using StreamReader answer = new(new NetworkStream(socket));
            bool isOk = (await answer.ReadLineAsync() ?? throw new IOException("it has stopped")) == "0";
            await (isOk ? output : errors).WriteAsync(await answer.ReadToEndAsync());
            return isOk ? 0 : 1;
        }
        catch (Exception error) when (error is SocketException or IOException)
        {
            await errors.WriteLineAsync($"gale-lb: no gale-lb that was started with {Path.GetFullPath(file)} answers: {error.Message}");
            return 1;
        }
    }

    /// <param name="hangups">Has an item when SIGHUP has arrived.</param>
    public void Start(ChannelReader<bool> hangups) =>
        _running = Task.WhenAll(ReloadOnHangupsAsync(hangups), ListenAsync(requiresChecks: false));

    /// <summary>Takes the requests with --require-checks. They have their own socket, because a caller sends nothing.</summary>
    public void StartRequiringChecks() => _running = ListenAsync(requiresChecks: true);

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _listener.Dispose();
        _stop.Dispose();
    }

    private static UnixDomainSocketEndPoint EndPointOf(string file, bool requiresChecks) => new(
        $"\0gale-lb/{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(Path.GetFullPath(file))))}"
        + (requiresChecks ? "/require-checks" : ""));

    private async Task ReloadOnHangupsAsync(ChannelReader<bool> hangups)
    {
        await foreach (bool _ in hangups.ReadAllAsync(_stop.Token))
            await ReloadAsync();
    }

    private async Task ListenAsync(bool requiresChecks)
    {
        try
        {
            _listener.Bind(EndPointOf(file, requiresChecks));
            _listener.Listen();
            while (true)
            {
                using Socket caller = await _listener.AcceptAsync(_stop.Token);
                await AnswerAsync(caller);
            }
        }
        catch (SocketException error)
        {
            log.LogWarning("gale-lb --reload cannot reach this process, but SIGHUP works: {Reason}", error.Message);
        }
    }

    private async Task AnswerAsync(Socket caller)
    {
        ReloadResult result = userOf(caller) is var user && (user == 0 || user == userOf(_listener))
            ? await ReloadAsync()
            : new ReloadResult(false, ["only root and the user of gale-lb may reload it"]);
        string answer = string.Concat(result.Lines.Prepend(result.IsOk ? "0" : "1").Select(line => line + "\n"));
        try
        {
            await caller.SendAsync(Encoding.UTF8.GetBytes(answer), _stop.Token);
        }
        catch (SocketException error)
        {
            log.LogInformation("The caller of a reload has not waited for its result: {Reason}", error.Message);
        }
    }

    private async Task<ReloadResult> ReloadAsync()
    {
        try
        {
            return await reload(_stop.Token);
        }
        catch (Exception error) when (!_stop.IsCancellationRequested)
        {
            log.LogError(error, "Reload of {File} failed", file);
            return new ReloadResult(false, [$"the reload of {file} failed: {error.Message}"]);
        }
    }
}
