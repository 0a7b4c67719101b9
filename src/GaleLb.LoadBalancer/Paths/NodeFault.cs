namespace GaleLb.LoadBalancer.Paths;

internal enum NodeFaultKind
{
    /// <summary>The host lacks the service address, or nothing decapsulates its packets.</summary>
    Unprepared,

    /// <summary>A UDP server answers from another address than the one that was asked.</summary>
    WrongAnswerAddress,

    /// <summary>The node passes a service although it has never reached its check.</summary>
    CheckUnreached,
}

/// <summary>A reason that gale-node knows why its host cannot serve the clients of an L2 or L3 service, or check a service.</summary>
/// <param name="Detail">The cause and the remedy.</param>
internal sealed record NodeFault(string Node, string Service, NodeFaultKind Kind, string Detail);
