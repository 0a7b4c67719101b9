using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Services;
using GaleLb.State.Settings;

namespace GaleLb.State.Tests.Services;

/// <summary>Services whose nodes get a PROXY protocol header.</summary>
public sealed class ProxyProtocolTests
{
    private static readonly ServiceDefinition Mail = Cluster.Service("mail", 25) with { ProxyProtocol = true };

    [Fact]
    public void Encode_Header_IsAFlag()
    {
        byte[] encoded = CommandCodec.Encode(new CommandEnvelope(new AddService(Mail)), CommandCodec.LastUntagged);

        Convert.ToHexStringLower(encoded).Should().EndWith("1900" + "060000" + "1900" + "80" + "04");
    }

    [Fact]
    public void Apply_HeaderBeforeItsStateVersion_IsRefused()
    {
        Cluster cluster = Cluster.BootstrappedAt(StateVersions.ProxyProtocol - 1);

        cluster.Apply(new AddService(Mail)).Outcome.Should().Be(CommandOutcome.Invalid);

        Mail.For(5).Should().BeNull("without a header, servers refuse the connections");
        Mail.For(6).Should().Be(Mail);
    }

    [Fact]
    public void Derive_Header_IsInTheTableAndItsDigest()
    {
        Cluster cluster = Cluster.Bootstrapped();
        cluster.Apply(new AddService(Mail with { ProxyProtocol = false })).IsOk.Should().BeTrue();
        ForwardingTable before = cluster.Table();

        cluster.Apply(new ReplaceService(Mail)).IsOk.Should().BeTrue();

        cluster.Table().Services.Single(s => s.Name == "mail").Definition.ProxyProtocol.Should().BeTrue();
        cluster.Table().Digest.Should().NotBe(before.Digest);
        cluster.State.Events[^1].Cause.ToString().Should().Contain("proxy_protocol");
    }

    [Fact]
    public void List_SettingsWithoutHeader_AreThoseOfEarlierReleases()
    {
        SettingsDigest.List(new ClusterSettings(new NodeHealthSettings(), [Mail]))
            .Should().Contain(new Setting("services.mail.proxy_protocol", "true"));
        SettingsDigest.List(new ClusterSettings(new NodeHealthSettings(), [Mail with { ProxyProtocol = false }]))
            .Should().NotContain(setting => setting.Key == "services.mail.proxy_protocol");
    }

    [Fact]
    public void Check_HeaderWithUdpOrDirectReturn_NamesTheField()
    {
        (Mail with { Protocol = Protocol.Udp }).Check()!.Value.Field.Should().Be("proxy_protocol");
        (Cluster.Service("mail", 25, "192.0.2.1") with { ProxyProtocol = true, Forwarding = ForwardingMode.L3 })
            .Check()!.Value.Field.Should().Be("proxy_protocol");
        Mail.Check().Should().BeNull();
    }
}
