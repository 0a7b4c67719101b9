namespace GaleLb.DataPlane.Layout;

public partial record struct GaleFlow
{
    private const ushort DnsPort = 53;

    /// <summary>
    /// The state for users. A UDP flow with a response is shown as <see cref="GaleFlowState.Udp"/>, although its port can be reused until
    /// the next packet.
    /// </summary>
    public readonly GaleFlowState ShownState => State == GaleFlowState.UdpOneWay && FinNode != 0 ? GaleFlowState.Udp : State;

    /// <summary>Whether the flow is confirmed and has not ended. It keeps its slot and its port, and other replicas get a copy.</summary>
    public readonly bool IsOpen => State is GaleFlowState.Established or GaleFlowState.Fin or GaleFlowState.Udp;

    /// <summary>
    /// Whether the client's packets would go on to a drained node, as has_successor in bpf/flows/flow_half_open.h decides. Exactly these
    /// flows count as open connections for users, so that a drain waits for them.
    /// </summary>
    /// <param name="key">That of the client's packets.</param>
    public readonly bool StaysWithNode(in GaleFlowKey key) =>
        IsOpen || (ShownState == GaleFlowState.Udp && key.DestinationPort.Host != DnsPort);
}
