namespace GaleLb.DataPlane.Planning;

/// <summary>The index in the map block_stats where packets of a blocked range are counted.</summary>
public readonly record struct BlockIndex(int Value);
