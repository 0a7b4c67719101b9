namespace GaleLb.Simulation.Tests.Serving;

/// <summary>
/// What 0.4.0 or 0.5.0 did not observe. These bugs show whether the simulator finds their outages. They are planted in the inputs of
/// the production code, never in it.
/// </summary>
internal enum ServingBug
{
    None,

    /// <summary>No replica passes on the reports of another one, so a leader does not notice that it misses a balancer.</summary>
    NoRelay,

    /// <summary>An address on lo counts as announced.</summary>
    IgnoreSessions,

    /// <summary>Silence at the second address of a node counts like a wrong answer.</summary>
    CountSilence,

    /// <summary>A link counts as perfect while any small frame passes.</summary>
    MeasureNoLink,

    /// <summary>A client that succeeds stays unknown, so one in the subnet seems to have used the gateway.</summary>
    NameNoClient,
}
