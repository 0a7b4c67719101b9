using System.Net;
using GaleLb.LoadBalancer.Rest.Guards;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Tests.Rest.Guards;

public sealed class ReservedPortsTests
{
    private const string Own = "10.98.1.1", OfMember = "10.98.2.2";

    [Theory]
    [InlineData(null, 22, "port 22 is protected (data_plane.protected_ports); expected another port, or addresses that are no replica's")]
    [InlineData(Own, 5555, "gale-lb itself listens on port 5555, and 10.98.1.1 is a replica's own address")]
    [InlineData(OfMember, 5555, "gale-lb itself listens on port 5555, and 10.98.2.2 is a replica's own address")]
    [InlineData("203.0.113.10", 5555, null)]
    [InlineData(Own, 5554, null)]
    [InlineData(Own, 5556, null)]
    public void Refusal_OfAReservedPort_AppliesOnlyAtAddressesOfReplicas(string? address, ushort port, string? expected)
    {
        ReservedPorts ports = new([5555], [22], IPAddress.Parse(Own).Equals);
        Membership members = new(
            [new Member(new MemberId(1), "no-endpoint", MemberRole.Voter), new Member(new(2), $"{OfMember}:9090", MemberRole.Voter)]);
        ServiceDefinition service = new(
            "web", address is null ? [] : [IPAddress.Parse(address)], port, Protocol.Tcp, ForwardingMode.L4, HashPolicy.FiveTuple, port);

        (ports.Refusal(service, members) ?? "accepted").Should().StartWith(expected ?? "accepted");
    }
}
