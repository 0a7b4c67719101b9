namespace GaleLb.State.Services;

/// <summary>
/// Says how a service forwards until its nodes have been checked for its present definition. <see cref="Commands.ServiceChecked"/> ends
/// that time.
/// </summary>
/// <param name="IsNew">Whether the service has no nodes meanwhile. Otherwise it keeps its nodes and its former target port.</param>
/// <param name="TargetPort">The former target port, or the new one if a changed forwarding needs that; 0 for a new service.</param>
/// <param name="ProxyProtocol">Whether the servers at that port expect a PROXY protocol header.</param>
public sealed record PendingCheck(bool IsNew, ushort TargetPort, bool TargetPortSet, bool ProxyProtocol)
{
    public static readonly PendingCheck New = new(IsNew: true, 0, TargetPortSet: false, ProxyProtocol: false);

    /// <summary>Null if the change takes effect even if no node passes.</summary>
    public FormerCheck? Former { get; init; }

    /// <summary>The list of the nodes that get connections meanwhile; null for that of the definition.</summary>
    public NodeList? FormerNodes { get; init; }

    /// <summary>Returns a definition with the former target port, and with the former check and list if these are kept.</summary>
    internal ServiceDefinition ApplyTo(ServiceDefinition definition)
    {
        if (IsNew)
            return definition;
        definition = definition with { TargetPort = TargetPort, TargetPortSet = TargetPortSet, ProxyProtocol = ProxyProtocol };
        if (FormerNodes is not null)
            definition = definition with { Nodes = FormerNodes };
        return Former is null ? definition : definition with { HealthCheck = Former.Check };
    }
}
