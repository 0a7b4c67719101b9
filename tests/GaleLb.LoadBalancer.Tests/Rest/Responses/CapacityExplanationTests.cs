using System.Net;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.LoadBalancer.Rest.Responses;
using GaleLb.LoadBalancer.Traffic;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Rest.Responses;

public sealed class CapacityExplanationTests
{
    [Theory]
    [InlineData(Protocol.Tcp, 85, false, "drop_ports")]
    [InlineData(Protocol.Tcp, 85, true, null)]
    [InlineData(Protocol.Tcp, 80, false, null)]
    [InlineData(Protocol.Udp, 85, false, null)]
    public void Add_OnePortOfARangeIsExhausted_RefusesOnlyNewConnectionsToIt(Protocol protocol, ushort port, bool isKnown, string? reason)
    {
        NodeRow node = new(new NodeIndex(1), new Generation(1), "n", IPAddress.Parse("10.98.2.21"), 0, default);
        RingRow ring = new(new RingId(1), [node.Index]);
        ServiceRow range = ServiceRows.Tcp(1, "web", null, 80, 80, ring.Id.Value)
            .With(d => d with { Hash = HashPolicy.Source, LastPort = 90 });
        ForwardingTable table = new(LogIndex.Zero, [range], [ring], [node]) { Digest = "" };
        PacketExplanation found = new("forward", "web", node, NodePort: 85, Slot: 0, isKnown, []);
        Capacity capacity = new(1000, 100_000, [new PortUse(node, protocol, port, Used: 1000, Taken: 1000, Ports: 1000)]);

        CapacityExplanation.Add(found, capacity, table).Reason.Should().Be(reason);
    }
}
