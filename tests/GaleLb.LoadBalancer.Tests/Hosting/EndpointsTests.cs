using System.Net;
using System.Net.Sockets;
using GaleLb.Configuration.Options;
using GaleLb.LoadBalancer.Hosting;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.LoadBalancer.Tests.Support;

namespace GaleLb.LoadBalancer.Tests.Hosting;

/// <summary>
/// Tests how a replica finds its own address and the addresses on which it listens, from its configuration and its interface.
/// </summary>
public sealed class EndpointsTests
{
    private static readonly IPAddress ReplicaOne = IPAddress.Parse("10.98.2.1");
    private static readonly LocalInterface PrivateSide = new("priv", [new LocalAddress(ReplicaOne, 24)]);

    [Fact]
    public void Of_TwoInterfaces_ListensOnThePrivateAddressAndRestOnLoopbackToo()
    {
        LoadBalancerOptions options = SampleOptions.Of("priv", "pub");

        Endpoints endpoints = Endpoints.Of(options, PrivateSide, new IPEndPoint(ReplicaOne, 9090));

        endpoints.Node.Should().Equal(new IPEndPoint(ReplicaOne, 7070));
        endpoints.Peer.Should().Equal(new IPEndPoint(ReplicaOne, 9090));
        endpoints.Api.Should().Equal(new IPEndPoint(IPAddress.Loopback, 5555), new IPEndPoint(ReplicaOne, 5555));
        endpoints.ControlPorts.Should().Equal((ushort)5555, (ushort)7070, (ushort)9090);
    }

    [Fact]
    public void Of_OneInterfaceWithoutToken_KeepsRestOnLoopbackAndSaysSo()
    {
        LoadBalancerOptions options = SampleOptions.Of("priv", "priv");

        Endpoints endpoints = Endpoints.Of(options, PrivateSide, new IPEndPoint(ReplicaOne, 9090));

        endpoints.Api.Should().Equal(new IPEndPoint(IPAddress.Loopback, 5555));
        endpoints.Findings.Texts().Should().Contain(w => w.Contains("api_token_file", StringComparison.Ordinal));
    }

    [Fact]
    public void Of_ListEntryWithAnotherPort_ListensOnBothAndSaysSo()
    {
        LoadBalancerOptions options = SampleOptions.Of("priv", "pub");

        Endpoints endpoints = Endpoints.Of(options, PrivateSide, new IPEndPoint(ReplicaOne, 8081));

        endpoints.Peer.Should().Equal(new IPEndPoint(ReplicaOne, 9090), new IPEndPoint(ReplicaOne, 8081));
        endpoints.Findings.Texts().Should().Contain(
            w => w.Contains("8081", StringComparison.Ordinal) && w.Contains("9090", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(7070, "node_port")]
    [InlineData(5555, "api_port")]
    public void Of_ListEntryWithThePortOfAnotherServer_IsRefused(int port, string key)
    {
        Action find = () => Endpoints.Of(SampleOptions.Of("priv", "pub"), PrivateSide, new IPEndPoint(ReplicaOne, port));

        find.Should().Throw<StartException>().WithMessage(
            $"load_balancer_quorum.addresses: 10.98.2.1:{port} is this replica*its {key}*(9090)*");
    }

    [Fact]
    public void Find_ListWithoutThisMachine_NamesTheListAndTheAddressesItHas()
    {
        LoadBalancerOptions options = SampleOptions.Of("priv", "pub");
        LocalInterface stranger = new("priv", [new LocalAddress(IPAddress.Parse("10.98.2.77"), 24)]);

        Action find = () => ReplicaIdentity.Find(options, stranger);

        find.Should().Throw<StartException>().WithMessage("*load_balancer_quorum.addresses*10.98.2.1:9090*10.98.2.77*");
    }

    [Fact]
    public void Find_ListWithThisMachine_KnowsItselfByItsEntry()
    {
        ReplicaIdentity identity = ReplicaIdentity.Find(SampleOptions.Of("priv", "pub"), PrivateSide);

        identity.Address.Should().Be("10.98.2.1:9090");
        identity.Peers.Should().Equal("10.98.2.1:9090", "10.98.2.2:9090", "10.98.2.3:9090");
        identity.ApiAddress.Should().Be("10.98.2.1:5555");
    }

    [Theory]
    [InlineData("10.98.2.1", 24, "10.98.2.0/24")]
    [InlineData("10.98.2.129", 25, "10.98.2.128/25")]
    [InlineData("fd98:2::1", 64, "fd98:2::/64")]
    [InlineData("192.0.2.7", 32, "192.0.2.7/32")]
    public void Subnet_OfAnAddress_HasNoHostBits(string address, int prefix, string subnet) =>
        new LocalAddress(IPAddress.Parse(address), prefix).Subnet.Should().Be(IPNetwork.Parse(subnet));

    [Theory]
    [InlineData(null, 1)]
    [InlineData("ca.pem", 0)]
    public void Of_OneInterfaceWithTokens_ServesRestThereAndWarnsOnlyWithoutCertificates(string? ca, int warnings)
    {
        LoadBalancerOptions options = SampleOptions.Of("priv", "priv") with { Security = new() { ApiTokenFile = "tokens", CaFile = ca } };

        Endpoints endpoints = Endpoints.Of(options, PrivateSide, new IPEndPoint(ReplicaOne, 9090));

        endpoints.Api.Should().Contain(new IPEndPoint(ReplicaOne, 5555));
        endpoints.Findings.Texts().Should().HaveCount(warnings);
    }

    [Fact]
    public void Find_ListWithTwoAddressesOfThisMachine_NamesBoth()
    {
        LocalInterface both = new("priv", [new LocalAddress(ReplicaOne, 24), new LocalAddress(IPAddress.Parse("10.98.2.3"), 24)]);

        Action find = () => ReplicaIdentity.Find(SampleOptions.Of(), both);

        find.Should().Throw<StartException>().WithMessage("*10.98.2.1:9090 and 10.98.2.3:9090 both belong to this machine*");
    }

    [Fact]
    public void Find_EntriesWithOneAddress_TakesTheOneAtLoadBalancerPort()
    {
        LoadBalancerOptions options = SampleOptions.Of();
        options = options with { Quorum = options.Quorum with { Addresses = [new(ReplicaOne, 9091), new(ReplicaOne, 9090)] } };

        ReplicaIdentity.Find(options, PrivateSide).Address.Should().Be("10.98.2.1:9090");
    }

    [Fact]
    public void Check_PortInUse_NamesItsKey()
    {
        using TcpListener other = new(IPAddress.Loopback, 0);
        other.Start();

        Action check = () => ControlPortCheck.Check("node_port", [(IPEndPoint)other.LocalEndpoint]);

        check.Should().Throw<StartException>().WithMessage($"node_port = *: {other.LocalEndpoint} is in use by another process*");
    }
}
