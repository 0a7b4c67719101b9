namespace GaleLb.DataPlane.Probes;

/// <summary>What shows that a machine runs.</summary>
[Flags]
public enum LifeSigns
{
    None = 0,

    /// <summary>It answers ARP or neighbour discovery, or is this machine.</summary>
    Neighbour = 1,

    /// <summary>It answers an ICMP echo request.</summary>
    Echo = 2,

    /// <summary>Its server answers the check.</summary>
    Answer = 4,
}

/// <summary>The signs of life of one machine.</summary>
public readonly record struct MachineSigns(LifeSigns Given)
{
    /// <summary>Whether the kernel asks in vain for its MAC address, so that no packet reaches it.</summary>
    public bool IsUnresolved { get; init; }

    /// <summary>Whether it is this machine. Its answers then say nothing about the network and its firewalls.</summary>
    public bool IsLocal { get; init; }
}
