using System.ComponentModel;
using System.Diagnostics;
using GaleLb.Configuration;
using GaleLb.Platform;

namespace GaleLb.Cli.Commands;

/// <summary>An address that the replica of this machine holds.</summary>
/// <param name="Epoch">The log index at which it got the address. Later holders have higher ones.</param>
internal readonly record struct ReportedAddress(string Address, ulong Epoch);

/// <summary>
/// Calls a program for each address that this machine's replica holds: until it succeeds, and then again and again. A call that another
/// holder began earlier can reach the provider later, and the next repetition corrects that.
/// </summary>
/// <param name="read">
/// Returns the addresses that are held, as far as a leader confirms them. Without one, another replica may have them by now.
/// </param>
/// <param name="call">Runs the program, and returns whether it succeeded. Ends it when cancelled.</param>
internal sealed class AddressCalls(
    Func<CancellationToken, Task<IReadOnlyCollection<ReportedAddress>>> read, Func<ReportedAddress, CancellationToken, Task<bool>> call,
    Func<TimeSpan, CancellationToken, Task> delay, Action<string> log)
{
    private static readonly TimeSpan ReadInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan RetryMin = TimeSpan.FromSeconds(1), RetryMax = TimeSpan.FromSeconds(30);

    /// <summary>Calls that crossed each other are likely just after a move.</summary>
    private static readonly TimeSpan RepeatMin = TimeSpan.FromSeconds(5), RepeatMax = TimeSpan.FromMinutes(1);

    private readonly Dictionary<ReportedAddress, (CancellationTokenSource Stop, Task Ended)> _calling = [];

    /// <summary>Runs until cancelled.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        try
        {
            while (true)
            {
                Follow(await read(stop));
                await delay(ReadInterval, stop);
            }
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            foreach ((CancellationTokenSource calls, _) in _calling.Values)
            {
                calls.Cancel();
            }

            await Task.WhenAll(_calling.Values.Select(calls => calls.Ended));
        }
    }

    private void Follow(IReadOnlyCollection<ReportedAddress> held)
    {
        foreach (ReportedAddress lost in _calling.Keys.Except(held).ToList())
        {
            _calling.Remove(lost, out (CancellationTokenSource Stop, Task Ended) calls);
            calls.Stop.Cancel();
            log($"{lost.Address}: no longer held here");
        }

        foreach (ReportedAddress address in held.Where(address => !_calling.ContainsKey(address)))
        {
            log($"{address.Address}: held here since entry {address.Epoch}");
            CancellationTokenSource stop = new();
            _calling.Add(address, (stop, RepeatAsync(address, stop.Token)));
        }
    }

    private async Task RepeatAsync(ReportedAddress address, CancellationToken stop)
    {
        TimeSpan retry = RetryMin, repeat = RepeatMin;
        try
        {
            while (true)
            {
                if (await call(address, stop))
                {
                    await delay(repeat, stop);
                    (retry, repeat) = (RetryMin, Longer(repeat, RepeatMax));
                }
                else
                {
                    log($"{address.Address}: trying again in {DurationText.Format(retry)}");
                    await delay(retry, stop);
                    retry = Longer(retry, RetryMax);
                }
            }
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // The replica does not hold the address any more.
        }
    }

    private static TimeSpan Longer(TimeSpan pause, TimeSpan max) => 2 * pause < max ? 2 * pause : max;
}

/// <summary>The program of <c>galectl addresses --exec</c>. Its output goes to that of galectl.</summary>
internal sealed class AddressProgram(string path, TimeProvider time, Action<string> log)
{
    /// <summary>A call that takes longer is ended and repeated.</summary>
    private static readonly TimeSpan TimeMax = TimeSpan.FromMinutes(1);

    public async Task<bool> CallAsync(ReportedAddress held, CancellationToken stop)
    {
        using TimeLimit limit = new(TimeMax, time, stop);
        try
        {
            using Process process = Process.Start(
                new ProcessStartInfo(path, ["held", held.Address, $"{held.Epoch}"]) { UseShellExecute = false })!;
            try
            {
                await process.WaitForExitAsync(limit.Token);
            }
            catch (OperationCanceledException)
            {
                process.Kill(entireProcessTree: true);
                await process.WaitForExitAsync(CancellationToken.None);
                stop.ThrowIfCancellationRequested();
                log($"{held.Address}: {path} was ended after {DurationText.Format(TimeMax)}");
                return false;
            }

            if (process.ExitCode != 0)
            {
                log($"{held.Address}: {path} ended with exit code {process.ExitCode}");
            }

            return process.ExitCode == 0;
        }
        catch (Win32Exception error)
        {
            log($"{held.Address}: {path} cannot be run: {error.Message}");
            return false;
        }
    }
}
