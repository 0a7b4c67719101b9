using System.Net;
using GaleLb.Checks;
using GaleLb.DataPlane.Probes;
using GaleLb.LoadBalancer.Nodes.Checks;
using GaleLb.LoadBalancer.Runtime;

namespace GaleLb.LoadBalancer.Tests.Support;

/// <summary>Runs real checks until a test sets their results. It hears no signs of life unless a test sets them.</summary>
internal sealed class ScriptedChecks(CheckEnvironment real) : ICheckEnvironment
{
    private readonly CheckEnvironment _real = real;
    private bool? _reachesQuorum;

    public CheckSecrets Secrets => _real.Secrets;

    public double Turn => _real.Turn;

    public bool ReachesQuorum
    {
        get => _reachesQuorum ?? _real.ReachesQuorum;
        set => _reachesQuorum = value;
    }

    public WorkDelay? OwnDelay { get; set; }

    public Func<IPAddress, bool> OwnAddresses { get; set; } = real.IsOwn;

    public Func<CheckTarget, CancellationToken, Task<CheckResult>> Run { get; set; } = real.RunAsync;

    public Func<IPAddress, bool, Task, Task<MachineSigns>> Listen { get; set; } = (_, _, _) => Task.FromResult(default(MachineSigns));

    public bool IsOwn(IPAddress address) => OwnAddresses(address);

    public Task<CheckResult> RunAsync(CheckTarget target, CancellationToken timeout) => Run(target, timeout);

    public Task<MachineSigns> ListenAsync(IPAddress address, bool confirms, Task check) => Listen(address, confirms, check);
}
