namespace GaleLb.DataPlane.Planning;

/// <summary>The index in the map block_pages where packets of a blocked range are counted.</summary>
public readonly record struct BlockIndex(int Value);
