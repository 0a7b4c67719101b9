using System.Net;
using GaleLb.LoadBalancer.Paths;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Tests.Paths;

/// <summary>Answers probes as a test says.</summary>
internal sealed class ScriptedPorts : IPortProber
{
    /// <summary>Gets the names of the service and of the node.</summary>
    public Func<string, string, PortState> Finds { get; set; } = (_, _) => PortState.Unknown;

    public IPAddress? Local { get; set; }

    /// <summary>The node of each probe.</summary>
    public List<string> Probed { get; } = [];

    public FailedNodeDiagnosis DiagnosisOf(NodeSide side, SuspectTraffic? clients = null) =>
        new(Given.Table(() => ForwardingTableBuilder.Derive(side.State)), Given.State(() => side.State), this, clients);

    public bool IsLocal(IPAddress address) => address.Equals(Local);

    public Task<PortState> ProbeAsync(ServiceRow service, NodeRecord node, CancellationToken stop)
    {
        Probed.Add(node.Name);
        return Task.FromResult(Finds(service.Name, node.Name));
    }
}
