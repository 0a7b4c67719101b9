using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Layout;
using static GaleLb.Bpf.Tests.Support.PacketBuilder;
using static GaleLb.DataPlane.Layout.GaleFlowState;

namespace GaleLb.Bpf.Tests.Conversations;

/// <summary>With the PROXY protocol, a client's data passes after its reset only once the node has shown that it has the header.</summary>
[Collection(nameof(ReplicaPair))]
public sealed class ProxyResetTests(ReplicaPair pair)
{
    /// <summary>The sequence numbers that follow the SYNs of the first and the second connection, the same for both ends.</summary>
    private const uint First = 1_000, Second = 0x4000_0000;
    private const int HeaderLength = 28, DataLength = 10;

    private Cluster _cluster = null!;
    private Route _route = null!;

    /// <summary>Without a pause, the report of the reset crosses that of the SYN/ACK.</summary>
    [RootTheory]
    [InlineData(0)]
    [InlineData(500)]
    public void Reconnect_TheClientsAckComesBeforeTheOwnersReport_TheNodeGetsHeaderAndData(int pauseMs)
    {
        Connect();
        _cluster.Move();
        _cluster.Time.Pass(5_000);
        Send(Side.Client, new Segment(Rst, First));
        _cluster.Time.Pass(pauseMs);

        Send(Side.Client, new Segment(Syn, Second - 1));
        Send(Side.Node, new Segment(Syn | Ack, Second - 1, Second));
        Send(Side.Client, new Segment(Ack, Second, Second));

        _cluster.Time.Pass(500);
        SendData(Second).Should().HaveCount(HeaderLength).And.StartWith("\r\n\r\n\0\r\nQUIT\n"u8.ToArray());
        AcknowledgeHeader(Second);
        ShouldBe(Established);
        SendData(Second).Should().Equal(new byte[DataLength]);
    }

    [RootFact]
    public void StrayReset_BothDirectionsPassOneReplica_IsTakenBackAfterTheNodesAnswer()
    {
        Connect();
        Send(Side.Client, new Segment(Rst, Second));
        ShouldBe(Closed);

        SendData(First).Should().BeEmpty();
        AcknowledgeHeader(First);

        SendData(First).Should().Equal(new byte[DataLength]);
        ShouldBe(Established);
    }

    private void Connect()
    {
        _cluster = new Cluster(pair);
        GaleServiceKey key = new() { Address = GaleAddress.From(World.VipFour.Address), Port = new Be16(80), Protocol = Tcp };
        foreach (Replica replica in _cluster.Replicas)
        {
            replica.Rig.Map("services").TryLookUp(key, out GaleService service).Should().BeTrue();
            replica.Rig.Map("services").Update(key, service with { Flags = GaleServiceFlag.Proxy });
        }

        _route = _cluster.FromClient(World.Client(ipv4: true, 1), Tcp, new Segment(Syn, First - 1))!;
        Send(Side.Node, new Segment(Syn | Ack, First - 1, First));
        Send(Side.Client, new Segment(Ack, First, First));
        AcknowledgeHeader(First);
        _cluster.Time.Pass(5_000);
    }

    private void Send(Side side, Segment segment) => _cluster.Send(_route, side, segment).Should().BeTrue();

    private void AcknowledgeHeader(uint start) => Send(Side.Node, new Segment(Ack, start, start + HeaderLength));

    /// <summary>Sends the first data of the client, and returns the payload that the node gets.</summary>
    private byte[] SendData(uint start) => _cluster.ToNode(_route.Client, Tcp, new Segment(Ack, start, start, DataLength))!.Payload;

    private void ShouldBe(GaleFlowState state) => _cluster.StatesAfterReports(_route).Should().Equal(state, state);
}
