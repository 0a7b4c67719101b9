using System.Net;
using GaleLb.LoadBalancer.Addresses;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Services;
using Google.Protobuf;

namespace GaleLb.LoadBalancer.Tests.Addresses;

public sealed class MachineAddressesTests
{
    /// <summary>This replica has 10.98.1.1 and the gateway 10.98.1.254. Another one has 10.98.1.2 and the gateway 10.98.1.253.</summary>
    internal static MachineAddresses Of(ApiHarness api, bool movesAddresses)
    {
        Introduction other = new() { OwnAddresses = { ByteString.CopyFrom(10, 98, 1, 2), ByteString.CopyFrom(1) } };
        other.Gateways.Add(ByteString.CopyFrom(10, 98, 1, 253));
        api.Directory.Update("10.98.2.2:9090", record => record with { Introduction = other });
        return new MachineAddresses(
            new ReplicaIdentity(IPEndPoint.Parse("10.98.2.1:9090"), [], "10.98.2.1:5555", "1.0"), api.Replica,
            Given.Machine(() => new MachineView([IPAddress.Parse("10.98.1.1")], [IPAddress.Parse("10.98.1.254")])), api.Directory,
            movesAddresses);
    }

    [Theory]
    [InlineData("10.98.2.101", "the address of node 'node-1'", true)]
    [InlineData("10.98.1.254", "a gateway of replica 10.98.2.1:9090", true)]
    [InlineData("10.98.1.253", "a gateway of replica 10.98.2.2:9090", true)]
    [InlineData("10.98.1.1", "an address of replica 10.98.2.1:9090", false)]
    [InlineData("10.98.1.2", "an address of replica 10.98.2.2:9090", false)]
    public async Task Service_AtAMachinesAddress_IsRefusedWithFailoverUnlessItHasIt(string address, string machine, bool isAlwaysWrong)
    {
        await using ApiHarness api = (await ApiHarness.StartAsync()).WithRoutable(1);
        MachineAddresses with = Of(api, movesAddresses: true), without = Of(api, movesAddresses: false);
        ServiceDefinition service = new("web", [IPAddress.Parse(address)], 80, Protocol.Tcp, ForwardingMode.L4, HashPolicy.FiveTuple, 80);
        string warning = $"service 'web' is at {address}, which is {machine}";

        with.FindObstacle(api.State, service).Should().StartWith($"{address} is {machine}, and with failover");
        without.FindObstacle(api.State, service).Should().BeNull();
        api.Replica.Apply(new AddService(service)).IsOk.Should().BeTrue();

        with.FindObstacle(api.State, service).Should().BeNull();
        with.FindObstacle(api.State, service with { Name = "another", Port = 443 }).Should().BeNull();
        with.Findings(api.State).Texts().Should().Equal(warning);
        without.Findings(api.State).Texts().Should().Equal(isAlwaysWrong ? [warning] : []);
    }
}
