using GaleLb.LoadBalancer.FindingModel;

namespace GaleLb.LoadBalancer.Paths;

/// <summary>What the probes of a path show.</summary>
/// <param name="Code">That of the finding; null if there is none.</param>
internal sealed record ProbeOutcome(string? Code, string Message = "")
{
    public static ProbeOutcome Unknown { get; } = new(Code: null);

    public static ProbeOutcome Passed { get; } = new(Code: null) { HasPassed = true, ReachesNode = true };

    /// <summary>Whether it shows that this replica cannot use the node.</summary>
    public bool Fails => StopsAll || ReachesNode == false;

    public bool HasPassed { get; private init; }

    /// <summary>Whether the node answers on the clients' path, or at least on that of checks; null if that is unknown.</summary>
    public bool? ReachesNode { get; init; }

    /// <summary>The MSS for which a padded SYN has passed; 0 if the path drops all padding, and null if none has passed.</summary>
    public ushort? Mss { get; init; }

    /// <summary>Whether no handshake can succeed if the probes are right.</summary>
    public bool StopsAll { get; init; } = Code is not null;

    /// <summary>Whether a client that connects proves it wrong.</summary>
    public bool IsRefutable => StopsAll || Code == FindingCode.NodeUnprepared;

    public bool IsUnknown => Code is null && !HasPassed;
}
