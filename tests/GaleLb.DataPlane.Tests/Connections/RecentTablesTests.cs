using System.Net;
using GaleLb.DataPlane.Connections;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Planning;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.Connections;

public sealed class RecentTablesTests
{
    [Theory]
    [InlineData("192.0.2.2", "10.0.0.52", "own", ConnectionReason.NodeRemoved)]
    [InlineData("192.0.2.2", "10.0.0.51", null, ConnectionReason.ServiceRemoved)]
    [InlineData("192.0.2.80", "10.0.0.52", "removed", ConnectionReason.ServiceRemoved)]
    public void Record_WithAnAddressThatThisReplicaLacks_HasTheServiceWithoutAddressesOnlyAsACopy(
        string destination, string source, string? service, ConnectionReason reason)
    {
        ServiceRow own = Tables.Service(0, null, Lab.ServicePort, 0).With(d => d with { Name = "own" });
        ServiceRow removed = own.With(d => d with { Name = "removed" }) with { Address = IPAddress.Parse("192.0.2.80") };
        LocalBinding binding = new([IPAddress.Parse("192.0.2.1")]) { MovingSources = [IPAddress.Parse("10.0.0.51")] };
        RecentTables tables = new();
        tables.Add(Tables.TwoNodes() with { Services = [own, removed] }, binding, 0);
        tables.Add(Tables.TwoNodes() with { Services = [own], Nodes = [] }, binding, 1000);
        GaleFlowKey key = new()
        {
            Destination = GaleAddress.From(IPAddress.Parse(destination)),
            DestinationPort = new Be16(Lab.ServicePort),
            Protocol = (byte)Protocol.Tcp,
        };
        GaleLogRecord record = new() { Key = key, EndedMs = 2000, Flow = new() { Source = GaleAddress.From(IPAddress.Parse(source)) } };

        (tables.ServiceOf(record)?.Name, tables.ServiceAt(record, 0)?.Name, tables.ReasonOf(record))
            .Should().Be((service, service, reason));
    }
}
