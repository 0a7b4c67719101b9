using System.Net;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Planning;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.Flows;

public sealed class UnservedFlowsTests
{
    /// <summary>A replica that had deleted such a copy would end the connection when it stands in for the source address.</summary>
    [Theory]
    [InlineData("10.0.0.52", true, Lab.ServicePort, false)]
    [InlineData("10.0.0.52", true, 9, true)]
    [InlineData("10.0.0.51", true, Lab.ServicePort, true)]
    [InlineData("10.0.0.52", false, Lab.ServicePort, true)]
    public void Contains_FlowToAnAddressThatThisReplicaLacks_SparesOnlyCopiesOfAServiceWithoutAddresses(
        string source, bool copiesFlows, int port, bool ends)
    {
        LocalBinding binding = new([IPAddress.Parse("192.0.2.1")]) { MovingSources = copiesFlows ? [IPAddress.Parse("10.0.0.51")] : [] };
        GaleFlowKey key = new()
        {
            Destination = GaleAddress.From(IPAddress.Parse("192.0.2.2")),
            DestinationPort = new Be16((ushort)port),
            Protocol = (byte)Protocol.Tcp,
        };
        GaleFlow flow = new() { Source = GaleAddress.From(IPAddress.Parse(source)), NodeGeneration = 1 };

        new UnservedFlows(Tables.TwoNodes(), binding).Contains(key, flow).Should().Be(ends);
    }
}
