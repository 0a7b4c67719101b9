using GaleLb.Checks;
using GaleLb.Configuration.Options;
using GaleLb.Node.Heartbeats;
using GaleLb.Rpc.V1;

namespace GaleLb.Node.Checks;

/// <summary>Checks a unit or a process of this machine, or runs a program.</summary>
internal sealed class MachineServiceCheck(HealthCheckOptions options, MachineCheckRunner runner) : IServiceCheck
{
    /// <summary>systemd can be silent on all machines, as during a daemon-reload. An active unit stays so for these checks.</summary>
    private const int SilentChecksMax = 10;

    private int _silentChecksLeft;

    public async Task<ServiceReport> CheckAsync(CancellationToken cancellationToken)
    {
        CheckResult result = options switch
        {
            { Unit: not "" } => await CheckUnitAsync(cancellationToken),
            { Process: not "" } => runner.FindProcess(options.Process),
            _ => await MachineCheckRunner.ExecAsync(options.Exec, cancellationToken),
        };
        if (result.Outcome == CheckOutcome.Passed)
            return ServiceReport.Serving;
        bool sendsSignal = options.Exec.SelectMany(word => word.Split(' ', '/')).Any(word => word is "kill" or "killall" or "pkill");
        string advice = sendsSignal ? "; only root may signal the processes of other users, so use process or unit in place of exec" : "";
        return new ServiceReport(ServingStatus.NotServing, [], result.Detail + advice) { HasWrongAnswer = result.HasWrongAnswer };
    }

    private async Task<CheckResult> CheckUnitAsync(CancellationToken timeout)
    {
        try
        {
            CheckResult result = await runner.UnitAsync(options.Unit, timeout);
            if (result.Outcome != CheckOutcome.Unreached || _silentChecksLeft == 0)
            {
                _silentChecksLeft = result.Outcome == CheckOutcome.Passed ? SilentChecksMax : 0;
                return result;
            }
        }
        catch (OperationCanceledException) when (_silentChecksLeft > 0)
        {
            // A late answer is silence too.
        }

        _silentChecksLeft--;
        return CheckResult.Passed;
    }
}
