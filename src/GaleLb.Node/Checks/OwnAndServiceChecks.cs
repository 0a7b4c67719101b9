using System.Collections.Immutable;
using GaleLb.Node.Heartbeats;
using GaleLb.Rpc.V1;

namespace GaleLb.Node.Checks;

/// <summary>Runs the node's own check beside those that its services name. The report lists the own one under the empty name.</summary>
/// <param name="services">The names of the services in <paramref name="named"/>.</param>
internal sealed class OwnAndServiceChecks(IServiceCheck own, IServiceCheck named, ImmutableArray<string> services) : IServiceCheck
{
    public async Task<ServiceReport> CheckAsync(CancellationToken cancellationToken)
    {
        ServiceReport[] reports = await Task.WhenAll(own.CheckAsync(cancellationToken), named.CheckAsync(cancellationToken));
        (ServiceReport ofNode, ServiceReport ofServices) = (reports[0], reports[1]);
        ImmutableArray<string> failing = ofServices.Status == ServingStatus.Serving ? ofServices.NotServing : services;
        return ofServices with
        {
            Status = ServingStatus.Serving,
            NotServing = ofNode.Status == ServingStatus.Serving ? failing : ["", .. failing],
            Detail = string.Join("; ", reports.Select(report => report.Detail).Except([""])),
            MayBeOtherRole = ofNode.MayBeOtherRole || ofServices.MayBeOtherRole,
            HasWrongAnswer = ofNode.HasWrongAnswer || ofServices.HasWrongAnswer,
        };
    }
}
