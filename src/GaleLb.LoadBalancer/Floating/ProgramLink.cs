using System.Net.Sockets;
using GaleLb.Checks;
using GaleLb.LoadBalancer.Programs;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.Platform;

namespace GaleLb.LoadBalancer.Floating;

/// <summary>Tells the <see cref="ProgramRunner"/> each renewal of a lease, so that it notices their end by itself.</summary>
internal sealed class ProgramLink(FloatingHolder holder, string directory, TimeProvider time, ILogger<ProgramLink> log)
    : PeriodicWork(WorkThread.Interval, time, log, Work.Leases)
{
    /// <summary>Enough for systemd to start the runner.</summary>
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(5);

    private ProgramConnection? _connection;
    private bool _isIdle;
    private long _failures;

    public async Task<MachineResult> CheckAsync(MachineCheck check, CancellationToken stop)
    {
        // The unit and the program each have the timeout.
        using TimeLimit limit = new((2 * check.Timeout) + AnswerTimeout, Time, stop);
        try
        {
            using ProgramConnection connection = await ProgramConnection.OpenAsync(directory, limit.Token);
            return await connection.AskAsync(new(holder.Reload, null, check), ProgramJson.Default.MachineResult, limit.Token);
        }
        catch (Exception error) when (ProgramConnection.IsFailure(error) || error is OperationCanceledException)
        {
            return new(CheckOutcome.Unreached, Describe(error));
        }
    }

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        _connection?.Dispose();
    }

    protected override async ValueTask RoundAsync(CancellationToken stop)
    {
        Hold[]? holds = holder.ListHolds();
        if (holds is null && _connection is null)
            return;
        holds ??= [];
        if (holds.Length == 0 && _isIdle && holder.ReleaseTime == TimeSpan.Zero)
            return;
        _isIdle = false;
        try
        {
            // A runner that is held up answers later. Its checks fail meanwhile, and a move has its own limit.
            _connection ??= await ProgramConnection.OpenAsync(directory, stop);
            ProgramStatus status = await _connection.AskAsync(new(holder.Reload, holds, null), ProgramJson.Default.ProgramStatus, stop);
            holder.Follow(holds, status);
            (_isIdle, _failures) = (holds.Length + status.Unreleased.Length + status.Failures.Count == 0, 0);
        }
        catch (Exception error) when (ProgramConnection.IsFailure(error))
        {
            // The first failure may only show that the runner has restarted.
            if (++_failures == 2)
                Log.LogWarning("{Failure}", Describe(error));
            _connection?.Dispose();
            _connection = null;
        }
    }

    private string Describe(Exception error)
    {
        string reason = error switch
        {
            SocketException { SocketErrorCode: SocketError.AddressNotAvailable } => "it does not exist",
            OperationCanceledException => "timeout",
            _ => error.Message,
        };
        return $"gale-lb --run-programs does not answer at {ProgramConnection.SocketIn(directory)} ({reason}); "
            + ReplicaAdvice.Here.MissingRunner;
    }
}
