using GaleLb.State.Keys;
using GaleLb.State.Nodes;

namespace GaleLb.State.Snapshots;

// The tagged fields about silent nodes. They are added on first use, because the files of a class are initialized in no fixed order.
public static partial class StateSnapshotCodec
{
    private static readonly Lazy<KeyTable<NodeRecord>> AllNodeFields = new(WithSpared);

    private static readonly Lazy<KeyTable<ClusterState>> AllClusterFields = new(WithForgottenDrains);

    private static KeyTable<NodeRecord> WithSpared() =>
        NodeFields.Field(tag: 7, KeyKinds.Flag, n => n.IsSpared, (n, v) => n with { IsSpared = v });

    private static KeyTable<ClusterState> WithForgottenDrains() =>
        ClusterFields.Field(tag: 12, ForgottenDrain.List, s => s.ForgottenDrains, (s, v) => s with { ForgottenDrains = v });
}
