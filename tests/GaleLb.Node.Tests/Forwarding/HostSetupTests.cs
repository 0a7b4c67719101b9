using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.Node.Forwarding;
using GaleLb.Node.Hosting;
using GaleLb.Node.Tests.Support;
using GaleLb.Rpc.V1;

namespace GaleLb.Node.Tests.Forwarding;

public sealed class HostSetupTests
{
    [Fact]
    public void Hold_HostCannotDecapsulate_NamesOnlyTheServicesOfThisNode()
    {
        NodeOptions options = TestOptions.Create(services: ["web"]) with { Forwarding = new() { Mode = NodeForwardingMode.L3 } };
        FakeHostNetwork network = new();
        NodeLog log = new(TextWriter.Null, new ManualTime());
        using NodeServiceAddresses addresses = new(options, network, log, new ManualTime());
        using TunnelDecapsulation tunnel = new(options.Forwarding, network, new FakeTunnelHost(), log);
        ServiceConfig[] services =
        [
            new() { Name = "web", Forwarding = "l3", Addresses = { "no address", "203.0.113.10" } },
            new() { Name = "mail", Forwarding = "l3", Addresses = { "203.0.113.20" } },
        ];

        new HostSetup(options, addresses, tunnel, log).Hold(IPAddress.Loopback, services).Should().Equal("web");
    }
}
