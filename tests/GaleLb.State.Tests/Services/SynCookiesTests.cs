using System.Net;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Services;

namespace GaleLb.State.Tests.Services;

/// <summary>Tests which rows of the table may defend themselves against floods.</summary>
public sealed class SynCookiesTests
{
    private static readonly ServiceDefinition Db = Cluster.Service("db", 5432, "203.0.113.10");

    [Theory]
    [InlineData(null, false, true)]
    [InlineData(null, true, false)]
    [InlineData(true, true, true)]
    [InlineData(true, false, true)]
    [InlineData(false, false, false)]
    [InlineData(false, true, false)]
    public void Table_TcpWithL4_FollowsTheKeyOrElseAllow(bool? key, bool hasAllow, bool expected)
    {
        ServiceDefinition service = Db with { SynCookies = key, Allow = hasAllow ? [new(IPAddress.Parse("10.0.0.0"), 8)] : [] };

        RowOf(service with { Forwarding = ForwardingMode.L4 }).SynCookies.Should().Be(expected);
    }

    [Theory]
    [InlineData(ForwardingMode.L2)]
    [InlineData(ForwardingMode.L3)]
    public void Table_DirectReturn_HasNoCookiesAndRefusesTheKey(ForwardingMode forwarding)
    {
        RowOf(Db with { Forwarding = forwarding }).SynCookies.Should().BeFalse();

        ((Db with { Forwarding = forwarding, SynCookies = true }).CheckPolicy()?.Field).Should().Be("syn_cookies");
    }

    [Theory]
    [InlineData(null)]
    [InlineData(false)]
    public void Table_Udp_HasNoCookies(bool? key) =>
        RowOf(Db with { Protocol = Protocol.Udp, SynCookies = key }).SynCookies.Should().BeFalse();

    [Fact]
    public void Next_StateVersionIsRaised_TurnsCookiesOnWithAnotherDigest()
    {
        Cluster cluster = Cluster.BootstrappedAt(StateVersions.SynCookies - 1);
        ForwardingTableBuilder builder = new();
        ForwardingTable before = builder.Next(cluster.State);

        cluster.Apply(new RaiseStateVersion(StateVersions.SynCookies)).IsOk.Should().BeTrue();

        ForwardingTable after = builder.Next(cluster.State);
        before.Services.Should().ContainSingle().Which.SynCookies.Should().BeFalse();
        after.Services.Should().ContainSingle().Which.SynCookies.Should().BeTrue();
        after.Digest.Should().NotBe(before.Digest);
    }

    /// <summary>A new cluster begins with an earlier version. Without its key, the service would have cookies for a moment.</summary>
    [Fact]
    public void For_EarlierStateVersion_LeavesOutAServiceThatRefusesCookies() =>
        (Db with { SynCookies = false }).For(StateVersions.SynCookies - 1).Should().BeNull();

    private static ServiceRow RowOf(ServiceDefinition service)
    {
        Cluster cluster = Cluster.Bootstrapped();
        cluster.Apply(new AddService(service)).IsOk.Should().BeTrue();
        return cluster.Table().Services.Single(row => row.Name == service.Name);
    }
}
