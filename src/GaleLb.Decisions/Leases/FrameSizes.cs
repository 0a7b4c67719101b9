namespace GaleLb.Decisions.Leases;

/// <summary>The sizes of frames in which a replica measures a link. The values are part of the protocol between replicas.</summary>
[Flags]
public enum FrameSizes : byte
{
    None = 0,
    Small = 1,

    /// <summary>As large as the packets of clients can be.</summary>
    Large = 2,
    All = Small | Large,
}
