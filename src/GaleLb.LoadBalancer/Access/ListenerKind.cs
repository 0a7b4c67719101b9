namespace GaleLb.LoadBalancer.Access;

/// <summary>The ports that are a replica's own.</summary>
internal enum ListenerKind
{
    Node,
    Peer,
    Api,
}
