using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Connections;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;
using GaleLb.State.Forwarding;

namespace GaleLb.Bpf.Tests;

/// <summary>The records of L2 and L3 flows. <see cref="RecordRig.Play"/> explains the letters.</summary>
public sealed class DirectRecordTests(PacketRig rig) : IClassFixture<PacketRig>
{
    private static readonly TimeSpan BeyondTimeouts = TimeSpan.FromHours(3);

    [RootTheory]
    [InlineData("SSAAFAFAR", ConnectionEnd.Closed, true)]
    [InlineData("SARR", ConnectionEnd.ClientReset, true)]
    [InlineData("SS", ConnectionEnd.HandshakeIncomplete, false)]
    [InlineData("SAA", ConnectionEnd.IdleTimeout, false)]
    [InlineData("D", ConnectionEnd.IdleTimeout, false)]
    [InlineData("DDD", ConnectionEnd.IdleTimeout, false)]
    public void Flow_AtItsEnd_HasOneRecord(string packets, ConnectionEnd end, bool isAtOnce)
    {
        using RecordRig log = new(rig, ForwardingMode.L2);
        log.Play(packets);
        List<ConnectionRecord> atOnce = log.Take();
        log.Advance(BeyondTimeouts);

        ConnectionRecord record = atOnce.Concat(log.Take()).Should().ContainSingle().Which;

        (record.End, record.Node, atOnce.Count > 0).Should().Be((end, "node-0", isAtOnce));
        (record.SourceAddress, record.SourcePort, record.NodePort).Should().Be((record.ClientAddress, record.ClientPort, (ushort)80));
    }

    [RootTheory]
    [InlineData(true, "node-0")]
    [InlineData(false, "node-100")]
    public void Flows_OfAnL3Service_HaveOneRecordEach(bool ipv4, string node)
    {
        using RecordRig log = new(rig, ForwardingMode.L3);
        log.Play("SAFADD", ipv4: ipv4);
        log.Advance(BeyondTimeouts);
        GaleAddress client = GaleAddress.From(World.Client(ipv4, 1).Address);

        log.Take().Select(r => (r.End, r.Node, r.SourceAddress))
            .Should().Equal((ConnectionEnd.Closed, node, client), (ConnectionEnd.IdleTimeout, node, client));
    }

    [RootFact]
    public void Connection_OlderThanTheSetting_HasARecordButAStraySegmentHasNone()
    {
        using RecordRig log = new(rig, ForwardingMode.L2);
        log.ChangeServices(service => service with { Extras = GaleServiceExtra.None });
        log.Play("SA");
        log.Play("SAF", 2);
        log.ChangeServices(service => service with { Extras = GaleServiceExtra.Logs });
        log.Play("FF");
        log.Play("A", 3);
        log.Advance(BeyondTimeouts);

        log.Take().Select(r => r.End).Should().Equal(ConnectionEnd.Closed);
    }

    [RootFact]
    public void Connection_OfANodeThatWasGivenUp_HasOneRecord()
    {
        using RecordRig log = new(rig, ForwardingMode.L2);
        log.Play("SA");
        log.SetTable(log.Table with { Nodes = log.Table.Nodes.SetItem(0, log.Table.Nodes[0] with { Flows = NodeFlows.Refuse }) });
        rig.Map("nodes").Update(0u, new GaleNode { Generation = 1, Flags = GaleNodeFlag.Valid | GaleNodeFlag.Refuse });
        rig.PutRing(0, _ => 1);
        log.Play("AAA");
        log.Advance(BeyondTimeouts);

        log.Take().Select(r => (r.Node, r.Reason)).Should().Equal(("node-0", ConnectionReason.NodeFailed));
    }

    [RootFact]
    public void Connection_ThatAnotherReplicaForwardsNow_HasNoRecordHere()
    {
        using RecordRig log = new(rig, ForwardingMode.L2) { IsElsewhere = true };
        log.Play("SA");
        log.Advance(BeyondTimeouts);

        log.Take().Should().BeEmpty();
    }
}
