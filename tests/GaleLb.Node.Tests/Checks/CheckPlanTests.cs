using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.Node.Checks;
using GaleLb.Node.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State.Services;

namespace GaleLb.Node.Tests.Checks;

public sealed class CheckPlanTests
{
    private static readonly IPAddress NodeOne = IPAddress.Parse("192.0.2.11");
    private static readonly ServiceConfig[] Services =
    [
        new() { Name = "web", Protocol = "tcp", Port = 80, TargetPort = 8080 },
        new() { Name = "mail", Protocol = "tcp", Port = 25, TargetPort = 2525 },
        new() { Name = "dns", Protocol = "udp", Port = 53, TargetPort = 5353 },
    ];

    [Fact]
    public void Ports_NothingConfigured_AreTheTargetPortsOfTcpServices() =>
        CheckPlan.Ports(TestOptions.Create(), Services, NodeOne).Should().Equal(
            new PortTarget("mail", new IPEndPoint(NodeOne, 2525)), new PortTarget("web", new IPEndPoint(NodeOne, 8080)));

    [Fact]
    public void Ports_ServicesNamed_AreOnlyTheirs() =>
        CheckPlan.Ports(TestOptions.Create(services: ["web", "dns"]), Services, NodeOne)
            .Should().Equal(new PortTarget("web", new IPEndPoint(NodeOne, 8080)));

    [Fact]
    public void Ports_ServicePortGiven_IsThatOne() =>
        CheckPlan.Ports(TestOptions.Create(servicePort: 9000), Services, NodeOne)
            .Should().Equal(new PortTarget("", new IPEndPoint(NodeOne, 9000)));

    /// <summary>
    /// Clients of a service with an explicit target port are sent to that port, independently of the service port in this node's
    /// configuration.
    /// </summary>
    [Fact]
    public void Ports_ServicePortGivenBesideSetTargetPorts_AreThoseWhereClientsAreSent()
    {
        ServiceConfig[] services =
        [
            new() { Name = "db", Protocol = "tcp", Port = 5432, TargetPort = 5432, TargetPortSet = true, Forwarding = "l4" },
            new() { Name = "dns", Protocol = "udp", Port = 53, TargetPort = 5353, TargetPortSet = true, Forwarding = "l4" },
            new() { Name = "web", Protocol = "tcp", Port = 80, TargetPort = 80, Forwarding = "l4" },
        ];

        CheckPlan.Ports(TestOptions.Create(servicePort: 9000), services, NodeOne).Should().Equal(
            new PortTarget("db", new IPEndPoint(NodeOne, 5432)), new PortTarget("web", new IPEndPoint(NodeOne, 9000)));
        CheckPlan.Ports(TestOptions.Create(servicePort: 5432), services, NodeOne)
            .Should().Equal(new PortTarget("", new IPEndPoint(NodeOne, 5432)));
    }

    /// <summary>Some ports of a range may be open only while they are used, for example with passive FTP.</summary>
    [Fact]
    public void Ports_OfARange_AreNotChecked()
    {
        ServiceConfig range = new()
        {
            Name = "ftp-data",
            Protocol = "tcp",
            Port = 10000,
            LastPort = 10999,
            TargetPort = 10000,
            TargetPortSet = true,
            Forwarding = "l4",
        };

        CheckPlan.Ports(TestOptions.Create(), [range, Services[0]], NodeOne)
            .Should().Equal(new PortTarget("web", new IPEndPoint(NodeOne, 8080)));
        CheckPlan.Ports(TestOptions.Create(servicePort: 9000), [range], NodeOne).Should().BeEmpty();
        CheckPlan.IsElsewhere(TestOptions.Create(servicePort: 9000).Node, range).Should().BeFalse();
    }

    [Fact]
    public void LoadPortsAndProxyPorts_OfAList_HaveAllItsPorts()
    {
        ServiceConfig web = new() { Name = "web", Protocol = "tcp", Port = 80, TargetPort = 80, TargetPortSet = true, Forwarding = "l4" };
        ServiceConfig[] services = [new(web) { FurtherPorts = { 443 }, UsesLoad = true, ProxyProtocol = true }];
        NodeOptions node = TestOptions.Create(servicePort: 9000);

        CheckPlan.LoadPorts(node, services).Select(range => range.ToString()).Should().Equal("80-80", "443-443");
        CheckPlan.ProxyPorts(node, services).Should().Equal(CheckPlan.LoadPorts(node, services));
    }

    [Fact]
    public void LoadPorts_OfServicesThatUseIt_AreWhereClientsAreSent()
    {
        ServiceConfig[] services =
        [
            new()
            {
                Name = "db",
                Protocol = "tcp",
                Port = 5432,
                TargetPort = 5433,
                TargetPortSet = true,
                Forwarding = "l4",
                UsesLoad = true,
            },
            new()
            {
                Name = "ftp",
                Protocol = "tcp",
                Port = 10000,
                LastPort = 10999,
                TargetPort = 20000,
                TargetPortSet = true,
                Forwarding = "l4",
                UsesLoad = true,
            },
            new() { Name = "dns", Protocol = "udp", Port = 53, TargetPort = 53, Forwarding = "l4", UsesLoad = true },
            new() { Name = "web", Protocol = "tcp", Port = 80, TargetPort = 80, Forwarding = "l4", UsesLoad = true },
            new() { Name = "mail", Protocol = "tcp", Port = 25, TargetPort = 25, Forwarding = "l4" },
        ];

        CheckPlan.LoadPorts(TestOptions.Create(servicePort: 9000), services).Select(range => range.ToString())
            .Should().Equal("5433-5433", "20000-20999", "9000-9000");
        CheckPlan.LoadPorts(TestOptions.Create(services: ["mail"]), services).Should().BeEmpty();

        NodeOptions reported = TestOptions.Create(services: ["dns"]) with { Load = new NodeLoadOptions { Exec = ["/bin/load"] } };
        CheckPlan.LoadPorts(reported, services).Should().ContainSingle("a reported load does not depend on connections");
    }

    [Fact]
    public void Ports_TcpCheckGiven_WinsOverTheServicePort() =>
        CheckPlan.Ports(TestOptions.Create(servicePort: 9000, tcp: new TcpCheckTarget(IPAddress.Loopback, 9001)), Services, NodeOne)
            .Should().Equal(new PortTarget("", new IPEndPoint(IPAddress.Loopback, 9001)));

    /// <summary>
    /// A server may listen only on this address, for example if its host also has addresses that are not meant for clients.
    /// </summary>
    [Theory]
    [InlineData(NodeForwardingMode.L2, "l2", "203.0.113.10")]
    [InlineData(NodeForwardingMode.L3, "l2", "203.0.113.10")]
    [InlineData(NodeForwardingMode.L3, "l3", "203.0.113.10")]
    [InlineData(NodeForwardingMode.L3, "l4", "192.0.2.11")]
    [InlineData(NodeForwardingMode.L2, "l3", "192.0.2.11")]
    [InlineData(NodeForwardingMode.None, "l2", "192.0.2.11")]
    public void Ports_OfAServiceWhoseAddressTheNodeHolds_AreAtThatAddress(NodeForwardingMode mode, string forwarding, string expected)
    {
        ServiceConfig service = new()
        {
            Name = "web",
            Protocol = "tcp",
            Port = 80,
            TargetPort = 80,
            Forwarding = forwarding,
            Addresses = { "203.0.113.10" },
        };
        NodeOptions options = TestOptions.Create() with { Forwarding = new NodeForwardingOptions { Mode = mode } };

        CheckPlan.Ports(options, [service], NodeOne).Should().Equal(new PortTarget("web", new IPEndPoint(IPAddress.Parse(expected), 80)));
    }

    [Theory]
    [InlineData("udp", false)]
    [InlineData("tcp", true)]
    public void Ports_ExtendedCheck_ReplacesItsSubstitute(string protocol, bool asksByTcp)
    {
        ServiceConfig service = new()
        {
            Name = "dns",
            Protocol = protocol,
            TargetPort = 53,
            Forwarding = "l4",
            Check = new CheckConfig { Type = "tcp", Port = 80 },
            ExtendedCheck = new CheckConfig { Type = "dns", Query = "a.test", QueryType = 6 },
        };

        PortTarget target = CheckPlan.Ports(TestOptions.Create(servicePort: 5353), [service], NodeOne).Single();

        (target.EndPoint.Port, target.AsksByTcp, target.Check.Type, target.Check.Query, target.Check.QueryTypeName)
            .Should().Be((5353, asksByTcp, CheckType.Dns, "a.test", "SOA"));
        service.ExtendedCheck.Type = "of a later release";
        CheckPlan.Ports(TestOptions.Create(), [service], NodeOne).Single().EndPoint.Port.Should().Be(80);
    }

    [Fact]
    public void Ports_GrpcCheck_HasItsServiceAndTls()
    {
        ServiceConfig service = new(Services[0]) { ExtendedCheck = new CheckConfig { Type = "grpc", Service = "shop", Tls = true } };

        ServiceCheck check = CheckPlan.Ports(TestOptions.Create(), [service], NodeOne).Single().Check;

        (check.Type, check.Service, check.BeginsWithTls).Should().Be((CheckType.Grpc, "shop", true));
    }

    [Fact]
    public void Ports_UdpAlone_AreNone() => CheckPlan.Ports(TestOptions.Create(services: ["dns"]), Services, NodeOne).Should().BeEmpty();

    [Fact]
    public void Ports_UdpAloneAtTheServicePort_AreNone() =>
        CheckPlan.Ports(TestOptions.Create(servicePort: 5353, services: ["dns"]), Services, NodeOne).Should().BeEmpty();

    [Fact]
    public void Ports_ServicePortOfServicesNotKnownYet_IsThatOne() =>
        CheckPlan.Ports(TestOptions.Create(servicePort: 9000, services: ["later"]), Services, NodeOne).Should().ContainSingle();

    [Theory]
    [InlineData("send", CheckType.Https, "HEAD")]
    [InlineData("of a later release", CheckType.Tcp, "GET")]
    public void Ports_StepOfAnExtendedCheck_MustBeKnown(string kind, CheckType type, string method)
    {
        ServiceConfig service = new(Services[0]) { ExtendedCheck = new CheckConfig { Type = "https", Method = "HEAD" } };
        service.ExtendedCheck.Steps.Add(item: new() { Kind = kind });

        ServiceCheck check = CheckPlan.Ports(TestOptions.Create(), [service], NodeOne).Single().Check;

        (check.Type, check.Method).Should().Be((type, method));
    }

    [Theory]
    [InlineData(0u)]
    [InlineData(65_536u)]
    public void Ports_ImpossibleTargetPort_IsLeftOut(uint port)
    {
        ServiceConfig service = new(Services[0]) { TargetPort = port, ProxyProtocol = true };

        CheckPlan.Ports(TestOptions.Create(), [service], NodeOne).Should().BeEmpty();
        CheckPlan.ProxyPorts(TestOptions.Create(), [service]).Should().BeEmpty();
    }

    [Fact]
    public void Ports_L4ServiceAtAnAddressThatTheNodeHolds_IsCheckedAtTheNodesOwn()
    {
        ServiceConfig l4 = new(Services[0]) { Forwarding = "l4", Addresses = { "203.0.113.10" } };
        NodeOptions options = TestOptions.Create() with { Forwarding = new NodeForwardingOptions { Mode = NodeForwardingMode.L2 } };

        CheckPlan.Ports(options, [l4, new(l4) { Name = "direct", Forwarding = "l2" }], NodeOne).Select(port => $"{port.EndPoint}")
            .Should().Equal("203.0.113.10:8080", "192.0.2.11:8080");
    }

    [Fact]
    public void IsElsewhere_NodeWithoutAServicePort_IsFalse() =>
        CheckPlan.IsElsewhere(TestOptions.Create().Node, new(Services[0]) { Forwarding = "l4", TargetPortSet = true }).Should().BeFalse();
}
