namespace GaleLb.LoadBalancer.Paths;

/// <summary>What a replica knows about its path to a node. The values are part of the protocol between replicas.</summary>
internal enum PathState
{
    /// <summary>Nothing speaks against a node that the service bypasses.</summary>
    Works = 1,

    /// <summary>The probe fails.</summary>
    Fails = 2,

    /// <summary>The probe fails, clients or gale-node confirm that, and another node of the service works.</summary>
    Confirmed = 3,

    /// <summary>The probe fails, but clients succeed on the same path.</summary>
    Refuted = 4,

    /// <summary>A probe has just failed, so the other replicas probe the path too. This is no vote.</summary>
    Suspect = 5,
}

/// <summary>A replica reports these for the nodes whose probes fail, and for those that a service bypasses.</summary>
internal readonly record struct PathVerdict(string Service, string Node, PathState State);
