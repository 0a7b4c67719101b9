using System.Net;
using System.Net.Sockets;

namespace GaleLb.E2E.Tests.Harness;

/// <summary>Opens one connection after the other to each service, and closes it at once.</summary>
/// <remarks>While an address moves, a handshake waits. A request could fail, because its connection is not copied yet.</remarks>
public sealed class Handshakes : IAsyncDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly Task<List<string>[]> _failures;

    public Handshakes(IEnumerable<IPEndPoint> services) => _failures = Task.WhenAll(services.Select(RunAsync));

    /// <summary>Ends after one more handshake with each service, and asserts that none was refused or left without an answer.</summary>
    public async Task ShouldBeAcceptedAsync()
    {
        await _stop.CancelAsync();
        (await _failures).SelectMany(failures => failures).Should().BeEmpty("clients repeat a SYN that nobody has answered");
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _failures;
        _stop.Dispose();
    }

    private async Task<List<string>> RunAsync(IPEndPoint service)
    {
        List<string> failures = [];
        for (var isLast = false; !isLast && failures.Count == 0;)
        {
            await Task.Delay(50);
            isLast = _stop.IsCancellationRequested;
            using var deadline = new CancellationTokenSource(Eventually.Limit);
            try
            {
                using var socket = await Topology.Client.ConnectAsync(service, deadline.Token);
            }
            catch (SocketException error) when (error.SocketErrorCode is SocketError.ConnectionReset or SocketError.Shutdown)
            {
                // The handshake has succeeded, and the address has moved right afterwards.
            }
            catch (Exception error) when (error is SocketException or OperationCanceledException)
            {
                failures.Add($"{service}: {error.Message}");
            }
        }

        return failures;
    }
}
