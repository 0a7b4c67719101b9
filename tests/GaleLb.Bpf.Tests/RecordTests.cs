using System.Net;
using System.Runtime.InteropServices;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Connections;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.State.Forwarding;

namespace GaleLb.Bpf.Tests;

public sealed class RecordTestsInXdp(PacketRig rig) : RecordTests(rig), IClassFixture<PacketRig>;

public sealed class RecordTestsInTc(TcPacketRig rig) : RecordTests(rig), IClassFixture<TcPacketRig>;

/// <summary>The records of L4 flows and of refusals. <see cref="RecordRig.Play"/> explains the letters.</summary>
public abstract class RecordTests(PacketRig rig)
{
    [RootFact]
    public void Flow_EndedByAPacket_HasOneRecordAtOnce()
    {
        using RecordRig log = new(rig);
        foreach ((string packets, ConnectionEnd end) in ((string, ConnectionEnd)[])
            [
                ("SSsAFFfAfR", ConnectionEnd.ClientClosed), ("SsAfFaF", ConnectionEnd.NodeClosed), ("SsARRr", ConnectionEnd.ClientReset),
                ("SsAFrrR", ConnectionEnd.NodeReset), ("Sr", ConnectionEnd.NodeRefused), ("SsR", ConnectionEnd.ClientReset),
            ])
        {
            log.Play(packets);
            log.Take().Select(record => record.End).Should().Equal([end], packets);
            log.Expire();
            log.Take().Should().BeEmpty(packets);
        }
    }

    [RootFact]
    public void Flow_ThatExpires_HasOneRecordThen()
    {
        using RecordRig log = new(rig);
        foreach ((string packets, ConnectionEnd end) in ((string, ConnectionEnd)[])
            [
                ("SS", ConnectionEnd.NodeSilent), ("Ss", ConnectionEnd.HandshakeIncomplete), ("SsA", ConnectionEnd.IdleTimeout),
                ("SsAF", ConnectionEnd.IdleTimeout), ("DD", ConnectionEnd.NodeSilent), ("Dd", ConnectionEnd.IdleTimeout),
                ("DdDdDdDd", ConnectionEnd.IdleTimeout),
            ])
        {
            log.Play(packets);
            log.Take().Should().BeEmpty(packets);
            log.Expire();
            log.Take().Select(record => record.End).Should().Equal([end], packets);
        }
    }

    [RootTheory]
    [InlineData(true, "node-0")]
    [InlineData(false, "node-100")]
    public void Record_OfAConnection_HasItsEndsAndItsStart(bool ipv4, string node)
    {
        using RecordRig log = new(rig);
        ParsedFrame atNode = log.Play("SsA", ipv4: ipv4)!;
        rig.Age(1_800_000);
        log.Play("RSsAFf", ipv4: ipv4);

        List<ConnectionRecord> records = log.Take();

        records.Select(r => r.Duration > TimeSpan.FromMinutes(29)).Should().Equal([true, false], "the client has used its port again");
        ConnectionRecord record = records[0];
        (record.Service, record.Node, record.Protocol).Should().Be(("web", node, Protocol.Tcp));
        EndsOf(record).Should().Equal(World.Client(ipv4, 1), World.Vip(ipv4), atNode.Source, atNode.Destination);
        record.Start.Should().BeCloseTo(DateTimeOffset.UtcNow.AddMinutes(-30), TimeSpan.FromMinutes(10));
    }

    [RootFact]
    public void Connection_EndedAtItsIdleTimeout_SaysSo()
    {
        using RecordRig log = new(rig);
        log.Play("SsA");
        rig.Age(7_200_000);
        (int set, int slot) = Enumerable.Range(0, rig.Table.Sets * GaleLimit.FlowSlots).Select(n => Math.DivRem(n, GaleLimit.FlowSlots))
            .Single(at => rig.Table.CopiedIn(at.Quotient, at.Remainder) is not null);
        GaleEndRequest request = new() { OnlyIdle = 1, IdleMs = uint.MaxValue, KnownMs = uint.MaxValue };
        byte[] frame = new byte[64];
        MemoryMarshal.Write(
            frame.AsSpan(14), request with { Slot = (uint)((set * 32) + slot), Version = rig.FlowSet(set).Slot[slot].Version });

        rig.Run(GaleObject.End, frame);
        log.Play("Aa");

        log.Take().Select(r => (r.End, r.Node)).Should().Equal((ConnectionEnd.IdleTimeout, "node-0"));
    }

    [RootFact]
    public void Flows_OfANodeThatWasGivenUp_AreEndedByTheirNextPacket()
    {
        using RecordRig log = new(rig);
        log.Play("SsADdDdDdDd");
        log.SetTable(log.Table with { Nodes = log.Table.Nodes.SetItem(0, log.Table.Nodes[0] with { Flows = NodeFlows.Refuse }) });
        rig.Map("nodes").Update(0u, new GaleNode { Generation = 1, Flags = GaleNodeFlag.Valid | GaleNodeFlag.Refuse });
        rig.PutRing(0, _ => 1);

        log.Play("AaADd");
        log.Expire();

        log.Take().Select(r => (r.Protocol, r.Node, r.Reason)).Should().Equal(
            (Protocol.Tcp, "node-0", ConnectionReason.NodeFailed), (Protocol.Udp, "node-0", ConnectionReason.NodeFailed),
            (Protocol.Udp, "node-1", ConnectionReason.None));
    }

    [RootFact]
    public void Connection_OfABannedNode_SaysSo()
    {
        using RecordRig log = new(rig);
        log.Play("SsA");
        log.SetTable(log.Table with { Nodes = [log.Table.Nodes[0] with { Flows = NodeFlows.Refuse, IsBanned = true }] });
        rig.Map("nodes").Update(0u, new GaleNode { Generation = 1, Flags = GaleNodeFlag.Valid | GaleNodeFlag.Refuse });

        log.Play("A");

        log.Take().Select(r => (r.Node, r.Reason)).Should().Equal(("node-0", ConnectionReason.NodeBanned));
    }

    [RootFact]
    public void Flows_EvictedByThoseOfTheOtherFamily_HaveOneRecordEach()
    {
        using RecordRig log = new(rig);
        rig.Map("config").TryLookUp(0u, out GaleConfig config);
        rig.Map("config").Update(0u, config with { FlowSets = 1 });
        List<string> expected = [];
        for (int number = 0; number < 100; number++)
        {
            bool ipv4 = number % 2 == 0;
            ParsedFrame atNode = log.Play("D", number, ipv4)!;
            expected.Add($"{World.Client(ipv4, number)} {World.Vip(ipv4)} {atNode.Source} {atNode.Destination}");
        }

        List<ConnectionRecord> evicted = log.Take();
        log.Expire();

        evicted.Should().HaveCount(100 - GaleLimit.FlowSlots).And.OnlyContain(r => r.End == ConnectionEnd.Evicted);
        evicted.Concat(log.Take()).Select(r => string.Join(' ', EndsOf(r).AsEnumerable())).Order().Should().Equal(expected.Order());
    }

    [RootFact]
    public void Refusal_OfARepeatedSyn_HasOneRecord()
    {
        using RecordRig log = new(rig);
        log.ChangeServices(service => service with { Ring = GaleLimit.RingNone });
        log.Play("SSA");
        log.ChangeServices(service => service with { Flags = GaleServiceFlag.Allow });
        log.Play("SSADD", sequence: 2);

        List<ConnectionRecord> records = log.Take();

        records.Select(r => r.Reason).Should().Equal(
            ConnectionReason.NoNodes, ConnectionReason.ClientNotAllowed, ConnectionReason.ClientNotAllowed);
        records.Should().OnlyContain(r => r.End == ConnectionEnd.Refused && r.Node == null && r.Service == "web");
    }

    [RootFact]
    public void Service_ThatNoLongerLogs_HasNoRecords()
    {
        using RecordRig log = new(rig);
        using BpfMappedArray state = rig.Map("log_state").MapMemory();
        log.SetTable(log.Table with { Services = [.. log.Table.Services.Select(row => row.With(d => d with { LogConnections = false }))] });
        log.Play("SsAFf");
        log.Advance(TimeSpan.FromMinutes(1));
        log.Records.Expire();

        log.Take().Should().BeEmpty();
        state.Bytes[1].Should().Be(0, "the programs need not write records any more");
    }

    [RootFact]
    public void Connection_OfAServiceThatHasAnotherIdNow_HasItsRecord()
    {
        using RecordRig log = new(rig);
        log.Play("SsA");
        ForwardingTable renamed = log.Table.With(d => d with { Name = "www" });
        log.SetTable(renamed with { Services = [.. renamed.Services.Select(row => row with { Id = new ServiceId(2) })] });
        log.Advance(TimeSpan.FromMinutes(1));
        log.Records.Expire();

        log.Play("Ff");

        log.Take().Select(r => r.Service).Should().Equal("www");
    }

    private static IPEndPoint[] EndsOf(ConnectionRecord r) =>
    [
        new(r.ClientAddress.ToIPAddress(), r.ClientPort), new(r.ServiceAddress.ToIPAddress(), r.ServicePort),
        new(r.SourceAddress.ToIPAddress(), r.SourcePort), new(r.NodeAddress.ToIPAddress(), r.NodePort),
    ];
}
