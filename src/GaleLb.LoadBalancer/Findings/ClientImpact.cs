using System.Net;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.State;
using GaleLb.State.Log;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Findings;

/// <summary>Lowers an outage to a risk while no clients take the broken path.</summary>
/// <param name="served">The addresses that this replica holds or announces; null without failover.</param>
internal sealed class ClientImpact(ClusterState state, MemberId self, bool forwards, IReadOnlySet<IPAddress>? served)
{
    public Finding Weigh(Finding finding) =>
        finding.Severity == Severity.Outage && !HitsClients(finding) ? finding with { Severity = Severity.Risk } : finding;

    private bool HitsClients(Finding finding)
    {
        if (finding.Code == FindingCode.FloatingHolderFails)
            return true;
        bool isOfAddress = finding.Code == FindingCode.AddressConflict || finding.Code == FindingCode.AddressOnOtherInterface;
        if (isOfAddress && finding.Service.Length == 0 && served?.Overlaps(State.Addresses.ServiceAddresses.Floating(state)) == true)
            return true;
        if (state.FindService(finding.Service) is not { } service)
            return finding.IsOfCluster || state.Services.Values.Any(one => GetsClients(one, finding));
        bool isUnused = state.FindNode(finding.Node) is { } node && !service.HasInRing(node);
        return !isUnused && (finding.IsOfCluster || GetsClients(service, finding));
    }

    /// <summary>Without failover, and at its own address, only a drain says that no clients are sent to a replica.</summary>
    private bool GetsClients(ServiceRecord service, Finding finding)
    {
        if (served is null || service.Definition.Addresses.IsEmpty)
            return forwards && !state.DrainedMembers.Contains(self);
        // The addresses of one service can have different holders. On the path to a node, one address may stand for several.
        IPAddress? named = service.Definition.Addresses.FirstOrDefault(address => address.ToString() == finding.Subject);
        return named is not null && finding.Node.Length == 0 ? served.Contains(named) : service.Definition.Addresses.Any(served.Contains);
    }
}
