using GaleLb.Decisions.Pools;
using GaleLb.State.Backups;
using GaleLb.State.Commands;
using GaleLb.State.Pools;
using GaleLb.State.Settings;
using static GaleLb.State.Tests.Pools.PoolCluster;

namespace GaleLb.State.Tests.Pools;

public sealed class ReservedPoolTests
{
    private const string NotNamed = "pool 'b' is used only if it or one of its addresses is named";
    private const string OtherNamespace = "pool 'b' is reserved for other namespaces";

    private static readonly AddressPool Open = Pool("b", "198.51.100.1-198.51.100.3");
    private static readonly AddressPool Reserved = Open with { AutoAssign = false, Namespaces = ["mail", "shop"] };

    private readonly PoolCluster _pools = new() { From = ["b"] };

    [Theory]
    [InlineData(false, "shop/web", "", NotNamed)]
    [InlineData(false, "shop/web", "@b", "198.51.100.1")]
    [InlineData(false, "shop/web", "=198.51.100.2", "198.51.100.2")]
    [InlineData(false, "shop/web", "~203.0.113.1", NotNamed)]
    [InlineData(false, "db/web", "~198.51.100.2", "198.51.100.2")]
    [InlineData(true, "shop/share:a/b", "", "198.51.100.1")]
    [InlineData(true, "db/web", "", OtherNamespace)]
    [InlineData(true, "db/web", "@b", OtherNamespace)]
    [InlineData(true, "db/web", "=198.51.100.2", OtherNamespace)]
    [InlineData(true, "shop2/web", "", OtherNamespace)]
    [InlineData(true, "shop", "", OtherNamespace)]
    public void Plan_ReservedPool_ServesOnlyItsClaims(bool autoAssign, string key, string wish, string result)
    {
        _pools.Define(Reserved with { AutoAssign = autoAssign });

        Plan(Read(wish) with { Key = key }).Should().Be(result);
    }

    [Fact]
    public void Plan_NamedAddressThatIsAlsoPreferred_IsAdoptedOnlyWithoutAnother()
    {
        AddressClaim claim = Read("db=198.51.100.2") with { Preferred = Ip("198.51.100.2") };
        _pools.Define(Reserved);
        Plan(claim).Should().Be("198.51.100.2");

        _pools.Claim("prod", "db~198.51.100.1");

        Plan(claim).Should().Be(OtherNamespace);
    }

    [Fact]
    public void Plan_OpenPoolIsFull_DoesNotOverflow()
    {
        _pools.Define(Pool("a", "192.0.2.1"), Open with { AutoAssign = false });
        _pools.From = ["b", "a"];

        _pools.Claim("prod", "one", "two", "web@b").Should()
            .Equal("192.0.2.1", $"no IPv4 address is free in pool 'a'; {NotNamed}", "198.51.100.1");
    }

    [Fact]
    public void Plan_PoolIsReservedLater_KeepsAssignedButNotFormerAddresses()
    {
        _pools.Define(Open);
        _pools.Claim("prod", "kept", "gone");
        _pools.Define(Reserved);
        _pools.Claim("prod", "kept");

        _pools.Claim("prod", "kept@b", "gone").Should().Equal("198.51.100.1", OtherNamespace);
    }

    [Fact]
    public void Digest_Reservation_IsListedOnlyIfSet() => SettingsDigest.Differences(With(Open), With(Reserved)).Should().Equal(
        new SettingDifference("pools.b.auto_assign", null, "false"), new SettingDifference("pools.b.namespaces", null, "mail,shop"));

    [Fact]
    public void Restore_ReservedPool_StaysReserved()
    {
        _pools.Define(Reserved);
        PoolCluster next = new();

        next.Cluster.Apply(RestoreState.Of(Backup.Decode(new Backup(_pools.State, 0).Encode()).State, force: true));

        next.State.Pools.Defined.Should().ContainSingle().Which.Should().Be(Reserved)
            .And.NotBe(Reserved with { AutoAssign = true }).And.NotBe(Reserved with { Namespaces = [] });
    }

    [Fact]
    public void Settings_InTheFormerStateVersion_CannotHaveAReservedPool()
    {
        const uint former = StateVersions.ReservedPools - 1;
        AddressPool[] pools = [Open, Open with { AutoAssign = false }, Open with { Namespaces = ["shop"] }];

        pools.Select(pool => CommandCodec.FindLaterKey(new StageSettings(With(pool)), former)).Should()
            .Equal(null, "auto_assign", "namespaces");
        pools.Select(pool => With(pool).For(former).Pools.Length).Should().Equal(1, 0, 0);
    }

    [Theory]
    [InlineData("b", "", "pools.b.namespaces")]
    [InlineData("b", "Shop", "pools.b.namespaces")]
    [InlineData("b", "shop-", "pools.b.namespaces")]
    [InlineData("", null, "pools..name")]
    public void Settings_WithAWrongName_AreRefused(string name, string? space, string field) =>
        _pools.Define(Open with { Name = name, Namespaces = space is null ? [] : [space] }).Field.Should().Be(field);

    private ClusterSettings With(AddressPool pool) => _pools.State.Baseline with { Pools = [pool] };

    private string Plan(AddressClaim claim)
    {
        ClaimResult result = ClaimPlanner.Plan(_pools.State, new(_pools.State, _pools.Machines), "prod", _pools.From, [claim]).Results[0];
        return result.Refusal ?? $"{result.Assignment!.Address.ToAddress()}";
    }
}
