using System.Collections.Immutable;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Flows;

/// <summary>A number of flows of one node.</summary>
/// <param name="Places">The indexes of the node's addresses.</param>
public sealed record FlowQuota(ImmutableArray<NodeIndex> Places, long Count);
