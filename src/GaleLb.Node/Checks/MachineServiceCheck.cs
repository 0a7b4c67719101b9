using GaleLb.Checks;
using GaleLb.Configuration.Options;
using GaleLb.Node.Heartbeats;
using GaleLb.Rpc.V1;

namespace GaleLb.Node.Checks;

/// <summary>Checks a unit or a process of this machine, or runs a program.</summary>
internal sealed class MachineServiceCheck(HealthCheckOptions options) : IServiceCheck
{
    private readonly MachineProbe _probe = new();

    public async Task<ServiceReport> CheckAsync(CancellationToken cancellationToken)
    {
        CheckResult result = options switch
        {
            { Unit: not "" } => await _probe.UnitAsync(options.Unit, cancellationToken),
            { Process: not "" } => _probe.FindProcess(options.Process),
            _ => await MachineProbe.ExecAsync(options.Exec, cancellationToken),
        };
        if (result.Outcome == CheckOutcome.Passed)
            return ServiceReport.Serving;
        bool sendsSignal = options.Exec.SelectMany(word => word.Split(' ', '/')).Any(word => word is "kill" or "killall" or "pkill");
        string advice = sendsSignal ? "; only root may signal the processes of other users, so use process or unit in place of exec" : "";
        return new ServiceReport(ServingStatus.NotServing, [], result.Detail + advice);
    }
}
