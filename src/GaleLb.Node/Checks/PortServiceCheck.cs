using System.Collections.Immutable;
using GaleLb.Checks;
using GaleLb.DataPlane;
using GaleLb.Node.Heartbeats;
using GaleLb.Rpc.V1;

namespace GaleLb.Node.Checks;

/// <summary>Passes if the checks of all ports do. If only some do, the report names the services of the others.</summary>
/// <param name="proxyPorts">Ports whose servers expect a PROXY protocol header.</param>
internal sealed class PortServiceCheck(ImmutableArray<PortTarget> targets, ServiceProbe probe, ImmutableArray<PortRange> proxyPorts)
    : IServiceCheck
{
    public async Task<ServiceReport> CheckAsync(CancellationToken cancellationToken)
    {
        // Several services may use the same port in the same way.
        PortTarget[] places = [.. targets.Select(Place).Distinct()];
        CheckResult[] results = await Task.WhenAll(places.Select(place => probe.RunAsync(ProbeOf(place), cancellationToken)));
        HashSet<PortTarget> failed = [.. places.Where((_, i) => results[i].Outcome != CheckOutcome.Passed)];
        HashSet<PortTarget> draining = [.. places.Where((_, i) => results[i].Outcome == CheckOutcome.Draining)];
        if (failed.Count == 0)
            return ServiceReport.Serving;
        string detail = string.Join("; ", results.Where(result => result.Outcome != CheckOutcome.Passed).Select(result => result.Detail));
        return failed.Count - draining.Count == places.Length
            ? new ServiceReport(ServingStatus.NotServing, [], detail)
            : new ServiceReport(ServingStatus.Serving, ServicesAt(failed), detail) { Draining = ServicesAt(draining) };
    }

    private ProbeTarget ProbeOf(PortTarget place) => new(place.Check, place.EndPoint)
    {
        ExpectsHeader = proxyPorts.Any(ports => ports.Contains(place.EndPoint.Port)),
        AsksByTcp = place.AsksByTcp,
    };

    private ImmutableArray<string> ServicesAt(HashSet<PortTarget> places) =>
        [.. targets.Where(target => places.Contains(Place(target))).Select(target => target.Service)];

    private static PortTarget Place(PortTarget target) => target with { Service = "" };
}
