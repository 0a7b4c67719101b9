using System.Security.Cryptography;
using GaleLb.State.Commands;
using GaleLb.State.Settings;
using GaleLb.State.Snapshots;
using static GaleLb.State.Tests.Pools.PoolCluster;

namespace GaleLb.State.Tests.Pools;

/// <summary>The code of release b167706e has computed the expected values.</summary>
public sealed class PoolFormatTests
{
    private static readonly ClusterSettings Sample = new(new(), [])
    {
        Pools =
        [
            Pool("a", "192.0.2.0/28", "2001:db8::1"),
            Pool("b", "198.51.100.1-198.51.100.3") with { AutoAssign = false, Namespaces = ["shop", "mail"] },
        ],
    };

    [Fact]
    public void Encode_CommandWithPools_HasTheReleasedBytes()
    {
        byte[] released = Convert.FromHexString(
            "020000000000000000000000000000000006006c656164657200000405020000000100610200000004c0000200"
            + "04c000020f010620010db80000000000000000000000010620010db80000000000000000000000010000000101"
            + "0062020100000004c633640104c63364030003000402000000040073686f7004006d61696c0000");

        CommandCodec.Encode(new(new StageSettings(Sample)), StateVersions.ReservedPools).Should().Equal(released);
        ((StageSettings)CommandCodec.Decode(released).Command).Settings.Pools.Should().Equal(Sample.Pools);
    }

    [Fact]
    public void Encode_SnapshotWithPools_HasTheReleasedBytes()
    {
        ClusterState state = ClusterState.Empty with
        {
            StateVersion = StateVersions.ReservedPools,
            Baseline = Sample,
            Pools = new() { Defined = Sample.Pools },
        };

        Convert.ToHexStringLower(SHA256.HashData(StateSnapshotCodec.Encode(state))).Should()
            .Be("b612fb422b0b3837deeef58ce191fe738755eb2acf4af6be76a863652717342a");
    }

    [Fact]
    public void Digest_SettingsWithPools_IsTheReleasedOne() =>
        SettingsDigest.Of(Sample).Should().Be("8ef4091343735a9bdac6583e9fdfc4645aa09ca3dbd8c8d519b560e0b25f5897");
}
