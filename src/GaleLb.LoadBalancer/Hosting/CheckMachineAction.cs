using System.CommandLine;
using System.CommandLine.Invocation;
using GaleLb.DataPlane.Programs;

namespace GaleLb.LoadBalancer.Hosting;

/// <summary>Runs <c>gale-lb --check-machine</c>, which needs no configuration.</summary>
internal sealed class CheckMachineAction : SynchronousCommandLineAction
{
    public override bool ClearsParseErrors => true;

    public static Option CreateOption() => new Option<bool>("--check-machine")
    {
        Description = "Try whether this machine can forward packets, and exit: 0 if it can, 1 if not. Needs root, but no --config",
        Arity = ArgumentArity.Zero,
        Action = new CheckMachineAction(),
    };

    public override int Invoke(ParseResult parseResult) =>
        HostRequirements.Report(parseResult.InvocationConfiguration.Output, parseResult.InvocationConfiguration.Error);
}
