using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Blocks;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Services;
using GaleLb.State.Settings;

namespace GaleLb.State.Tests.Services;

/// <summary>Services that are for some networks of clients only.</summary>
public sealed class AllowTests
{
    private static readonly ServiceDefinition Open = Cluster.Service("db", 25);
    private static readonly ServiceDefinition Restricted = Open with { Allow = [Network("198.51.100.0", 24), Network("2001:db8::", 32)] };

    [Fact]
    public void Encode_Networks_FollowTheirFlag()
    {
        byte[] encoded = CommandCodec.Encode(
            new CommandEnvelope(new AddService(Restricted with { Allow = [Network("198.51.100.0", 24)] })), CommandCodec.LastUntagged);

        Convert.ToHexStringLower(encoded).Should().EndWith("80" + "10" + "01000000" + "04c6336400" + "18");
    }

    [Fact]
    public void Apply_NetworksBeforeTheirStateVersion_AreRefused()
    {
        Cluster.BootstrappedAt(5).Apply(new AddService(Restricted)).Outcome.Should().Be(CommandOutcome.Invalid);

        Restricted.For(5).Should().BeNull("everyone would get through");
        Restricted.For(6).Should().Be(Restricted);
    }

    [Fact]
    public void Derive_Networks_AreInTheTableAndItsDigest()
    {
        Cluster cluster = Cluster.Bootstrapped();
        cluster.Apply(new AddService(Open)).IsOk.Should().BeTrue();
        ForwardingTable before = cluster.Table();

        cluster.Apply(new ReplaceService(Restricted)).IsOk.Should().BeTrue();
        ForwardingTable both = cluster.Table();
        cluster.Apply(new ReplaceService(Restricted with { Allow = [Restricted.Allow[0]] })).IsOk.Should().BeTrue();

        both.Services.Single(s => s.Name == "db").Definition.Allow.Should().Equal(Restricted.Allow);
        new[] { before.Digest, both.Digest, cluster.Table().Digest }.Should().OnlyHaveUniqueItems();
        cluster.State.Events[^1].Cause.ToString().Should().Contain("allow 198.51.100.0/24");
    }

    [Fact]
    public void List_Networks_AreComparedInAnyOrderAndOnlyIfThereAreSome()
    {
        Allowed(Restricted).Should().Equal("198.51.100.0/24,2001:db8::/32");
        Allowed(Restricted with { Allow = [.. Restricted.Allow.Reverse()] }).Should().Equal(Allowed(Restricted));
        Allowed(Open).Should().BeEmpty("earlier releases do not know the key");

        static IEnumerable<string> Allowed(ServiceDefinition service) =>
            SettingsDigest.List(new ClusterSettings(new NodeHealthSettings(), [service]))
                .Where(setting => setting.Key == "services.db.allow").Select(setting => setting.Value);
    }

    [Theory]
    [InlineData("198.51.100.7", 24, "198.51.100.7 has bits set after its prefix length of 24")]
    [InlineData("::ffff:198.51.100.0", 120, "::ffff:198.51.100.0 is an IPv4 address in IPv6 form; give it as IPv4")]
    [InlineData("2001:db8::", 32, "2001:db8::/32 is listed twice")]
    public void Check_BadNetwork_NamesTheFault(string address, byte length, string message) =>
        (Restricted with { Allow = Restricted.Allow.Add(Network(address, length)) }).Check().Should().Be(("allow", message));

    [Fact]
    public void Check_TooManyNetworks_NamesTheLimit()
    {
        ImmutableArray<ClientPrefix> networks = [.. Enumerable.Range(0, ServiceDefinition.AllowMax + 1)
            .Select(n => Network($"10.0.{n}.0", 24))];

        (Restricted with { Allow = networks }).Check().Should().Be(("allow", "a service has at most 128 networks of clients, not 129"));
        (Restricted with { Allow = networks[1..] }).Check().Should().BeNull();
    }

    private static ClientPrefix Network(string address, byte length) => new(IPAddress.Parse(address), length);
}
