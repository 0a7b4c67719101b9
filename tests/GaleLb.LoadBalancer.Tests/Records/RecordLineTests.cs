using System.Text;
using GaleLb.Configuration.Options;
using GaleLb.DataPlane.Connections;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;
using GaleLb.LoadBalancer.Records;
using GaleLb.State;
using GaleLb.State.Forwarding;
using static GaleLb.LoadBalancer.Tests.Support.SampleRecords;

namespace GaleLb.LoadBalancer.Tests.Records;

/// <summary>Users parse these lines, so their form must stay.</summary>
public sealed class RecordLineTests
{
    [Fact]
    public void Write_Text_HasEveryKey() => LineOf(Closed, RecordFormat.Text).Should().Be(
        "start=2030-01-02T03:04:05.067Z duration_ms=1500 protocol=tcp client=203.0.113.9:51000 service=web service_address=192.0.2.1:443 "
        + "node=web-1 node_address=10.0.0.11:8443 source=10.0.0.1:20000 end=client_closed reason=-\n");

    [Fact]
    public void Write_RefusalAsJson_HasAReasonAndNoNode()
    {
        ConnectionRecord refused = Closed with
        {
            Protocol = Protocol.Udp,
            ClientAddress = Address("2001:db8::9"),
            Node = null,
            NodeAddress = default,
            SourceAddress = default,
            End = ConnectionEnd.Refused,
            Reason = ConnectionReason.NoNodes,
        };

        LineOf(refused, RecordFormat.Json).Should().Be("""
            {"start":"2030-01-02T03:04:05.067Z","duration_ms":1500,"protocol":"udp","client":"[2001:db8::9]:51000","service":"web",
            "service_address":"192.0.2.1:443","node":null,"node_address":null,"source":null,"end":"refused","reason":"no_nodes"}
            """.ReplaceLineEndings("") + "\n");
    }

    [Fact]
    public void Write_LongestValuesAndAnUnknownReason_Fit()
    {
        GaleAddress address = Address("2001:1db8:1111:2222:3333:4444:5555:6666");
        ConnectionRecord record = Closed with
        {
            Duration = TimeSpan.MaxValue,
            Service = new string('s', NameRules.ServiceNameMax),
            Node = new string('n', NameRules.NodeNameMax),
            ClientAddress = address,
            ServiceAddress = address,
            NodeAddress = address,
            SourceAddress = address,
            Reason = (ConnectionReason)200,
        };

        LineOf(record, RecordFormat.Json).Should().EndWith("\"reason\":\"200\"}\n");
    }

    private static string LineOf(ConnectionRecord record, RecordFormat format)
    {
        byte[] line = new byte[RecordLine.BytesMax];
        return Encoding.UTF8.GetString(line, 0, RecordLine.Write(record, format, line));
    }
}
