namespace GaleLb.DataPlane.Layout;

public partial record struct GaleFlow
{
    /// <summary>
    /// The state for users. A UDP flow with a response is shown as <see cref="GaleFlowState.Udp"/>, although its port can be reused until
    /// the next packet.
    /// </summary>
    public readonly GaleFlowState ShownState => State == GaleFlowState.UdpOneWay && FinNode != 0 ? GaleFlowState.Udp : State;

    /// <summary>Whether the flow counts as an open connection.</summary>
    public readonly bool IsOpen => State is GaleFlowState.Established or GaleFlowState.Fin or GaleFlowState.Udp;
}
