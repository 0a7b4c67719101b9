using System.Buffers.Binary;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Connections;
using GaleLb.DataPlane.Layout;

namespace GaleLb.Bpf.Tests;

/// <summary>More records than the budget or the buffer allows.</summary>
public sealed class RecordFloodTests(TcPacketRig rig) : IClassFixture<TcPacketRig>
{
    private const int SequenceAt = 38;

    [RootFact]
    public void Refusals_BeyondTheBudget_AreCountedAndCostNoConnectionItsRecord()
    {
        using RecordRig log = new(rig);
        log.Play("SsA");
        log.ChangeServices(service => service with { Ring = GaleLimit.RingNone });
        byte[] syn = PacketBuilder.Build(World.Client(ipv4: true, 2), World.VipFour, PacketBuilder.Tcp, PacketBuilder.Syn);
        int sent = 0;
        while (log.Records.Lost.Flood < 100 && sent < 60_000)
        {
            BinaryPrimitives.WriteInt32BigEndian(syn.AsSpan(SequenceAt), ++sent);
            rig.Run(GaleObject.XdpPublic, syn);
        }

        log.Play("Ff");

        List<ConnectionRecord> records = log.Take();
        (records.Count, records[^1].End).Should().Be((sent - 100 + 1, ConnectionEnd.ClientClosed));
    }

    [RootFact]
    public void Buffer_Full_CountsRecordsAndForwardingGoesOn()
    {
        const int Connections = 140_000;
        using RecordRig log = new(rig);
        ParsedFrame atNode = log.Play("SsAR")!;
        log.Take().Should().ContainSingle();
        byte[] reopen = PacketBuilder.Build(atNode.Destination, atNode.Source, PacketBuilder.Tcp, PacketBuilder.Syn | PacketBuilder.Ack);
        byte[] reset = PacketBuilder.Build(World.Client(ipv4: true, 1), World.VipFour, PacketBuilder.Tcp, PacketBuilder.Rst);
        for (int i = 0; i < Connections; i++)
        {
            rig.Run(GaleObject.TcPrivate, reopen);
            rig.Run(GaleObject.XdpPublic, reset);
            // A handshake gets no room in the second half.
            if (i == Connections * 3 / 4)
                log.Play("Sr", 3);
        }

        new Dialogue(rig).Establish(2);

        ConnectionRecord[] batch = new ConnectionRecord[1000];
        long resets = 0, before = GC.GetAllocatedBytesForCurrentThread();
        while (log.Records.Read(batch) is > 0 and int count)
        {
            for (int i = 0; i < count; i++)
                resets += batch[i] is { End: ConnectionEnd.ClientReset, Node: "node-0" } ? 1 : 0;
        }

        (GC.GetAllocatedBytesForCurrentThread() - before).Should().BeLessThan(Connections, "a record needs no allocation");
        log.Records.Lost.BufferFull.Should().BeGreaterThan(1).And.Be((ulong)(Connections + 1 - resets));
    }
}
