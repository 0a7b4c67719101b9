namespace GaleLb.DataPlane;

public enum WarningKind
{
    /// <summary>Nothing needs to be done.</summary>
    Remark,

    /// <summary>The kernel refuses a step.</summary>
    Failure,

    /// <summary>An interface is down, or has a harmful setting.</summary>
    Interface,

    /// <summary>The same, but it was only checked at the start.</summary>
    InterfaceAtStart,

    /// <summary>A part of a service is not served here.</summary>
    ServiceLeftOut,

    /// <summary>L2 cannot reach some nodes of a service.</summary>
    SomeBeyondL2,

    /// <summary>L2 reaches no node of a service.</summary>
    AllBeyondL2,

    /// <summary>Clients use ports that the end of an upgrade closes.</summary>
    PortsWillClose,

    /// <summary>Another program in TC sees packets first.</summary>
    ProgramAhead,
}

/// <summary>A sentence for operators.</summary>
/// <param name="Service">Empty if it is not about one service.</param>
public sealed record DataPlaneWarning(WarningKind Kind, string Text, string Service = "")
{
    /// <summary>Returns a warning for each text that is not null.</summary>
    internal static IEnumerable<DataPlaneWarning> Each(WarningKind kind, params IEnumerable<string?> texts) =>
        texts.OfType<string>().Select(text => new DataPlaneWarning(kind, text));
}
