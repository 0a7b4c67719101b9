namespace GaleLb.Simulation.Tests.Serving;

/// <summary>Where the clients of a scenario are.</summary>
internal enum Clients
{
    /// <summary>Behind the gateway.</summary>
    Routed,

    /// <summary>In the subnet of the replicas.</summary>
    Near,

    /// <summary>Behind the gateway, beside a monitor in the subnet that never pauses.</summary>
    Both,
}
