namespace GaleLb.State.Nodes;

/// <summary>
/// A UDP service that a node has left: its check there fails, or the node no longer lists it. UDP flows have no end, so without this they
/// would stay with the node for as long as it serves any other service.
/// </summary>
/// <param name="Since">When the node left; null once flow_grace has passed and the flows follow the ring again.</param>
public sealed record ServiceDeparture(string Service, LogTime? Since)
{
    public const uint VersionMin = 7;
}
