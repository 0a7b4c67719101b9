using System.Net;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Copies;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.State.Forwarding;

namespace GaleLb.Bpf.Tests;

/// <summary>A planned move copies the nodes that turns and persistence have chosen for handshakes.</summary>
public sealed class HandshakeCopyTests(PacketRig rig) : IClassFixture<PacketRig>
{
    private readonly ChoiceRig _service = new(rig);

    [RootTheory]
    [InlineData(ForwardingMode.L2, false)]
    [InlineData(ForwardingMode.L2, true)]
    [InlineData(ForwardingMode.L3, false)]
    [InlineData(ForwardingMode.L3, true)]
    public void Handshakes_EndAtTheNextHolder_KeepTheirNodes(ForwardingMode mode, bool isPersistent)
    {
        GaleServiceExtra extras = isPersistent ? GaleServiceExtra.Turns | GaleServiceExtra.Persistence : GaleServiceExtra.Turns;
        _service.Begin(mode, extras);
        using ClientTable table = new(rig.Map(ClientTable.Map).MapMemory(), TimeProvider.System);
        IPEndPoint[] clients = [.. Enumerable.Range(0, 30).Select(n => _service.From(n))];
        int[] nodes = Send(clients, PacketBuilder.Syn);
        List<DirectFlow> copies = ReadForMove(table);
        _service.Begin(mode, extras);
        Send(clients, PacketBuilder.Ack).Should().NotEqual(nodes, "a replica without the copies goes by the hash");

        _service.Begin(mode, extras);
        copies.ForEach(table.Insert);

        Send(clients, PacketBuilder.Ack).Should().Equal(nodes);
        Send(clients, PacketBuilder.Ack).Should().Equal(nodes, "the request follows the acknowledgement");
    }

    [RootFact]
    public void Flood_DuringAMove_IsCopiedOnlyUpToTheBudget()
    {
        const ulong Unconfirmed = (1ul << 40) | (100ul << 15);
        _service.Begin(ForwardingMode.L2, GaleServiceExtra.Turns);
        ManualTime time = new();
        using ClientTable table = new(rig.Map(ClientTable.Map).MapMemory(), time);
        for (int set = 0; set < ClientTable.Sets; set++)
            table.Insert(new DirectFlow(DirectFlow.Sets + set, Unconfirmed, ChangedAt: 0));

        int[] copied = [Flood(), Flood(), Flood()];

        copied.Should().Equal(ClientTable.HandshakesMax, ClientTable.HandshakesMax, 0);
        time.Advance(TimeSpan.FromSeconds(2));
        Flood().Should().Be(ClientTable.HandshakesMax);

        // Marks the first word of each bucket as changed.
        int Flood()
        {
            using BpfMappedArray memory = rig.Map(ClientTable.Map).MapMemory();
            memory.Bytes.Slice(ClientTable.Sets * DirectMaps.Ways * sizeof(ulong), ClientTable.Sets).Fill(1);
            return ReadForMove(table).Count;
        }
    }

    private static List<DirectFlow> ReadForMove(ClientTable table)
    {
        List<DirectFlow> found = [];
        table.ReadChanged(changedAt: 1, DirectCopier.ChangesMax, found);
        found.Should().BeEmpty("a SYN is no change");
        table.ReadHandshakes(found);
        return found;
    }

    private int[] Send(IPEndPoint[] clients, byte flags) => [.. clients.Select(client => _service.Send(client, flags))];
}
