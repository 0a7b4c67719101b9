using System.Net;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.State.Forwarding;
using static GaleLb.Bpf.Tests.Support.PacketBuilder;

namespace GaleLb.Bpf.Tests;

/// <summary>Tests round_robin and per_datagram.</summary>
public sealed class TurnTests(PacketRig rig) : IClassFixture<PacketRig>
{
    private readonly ChoiceRig _service = new(rig);

    public static TheoryData<ForwardingMode> Modes => [ForwardingMode.L4, ForwardingMode.L3, ForwardingMode.L2];

    [RootTheory]
    [MemberData(nameof(Modes))]
    public void Flows_WithRepeatedFirstPackets_TakeOneTurnEach(ForwardingMode mode)
    {
        _service.Begin(mode, GaleServiceExtra.Turns);
        IPEndPoint[] pool = [.. Enumerable.Range(0, 6).Select(n => _service.From(1, ipv4: n < 4))];

        pool.Select(client => _service.Send(client, Syn)).Should().Equal(0, 1, 2, 0, 1, 2);
        pool.Reverse().Select(_service.Connect).Should().Equal(2, 1, 0, 2, 1, 0);
        pool.Select(client => _service.Send(client)).Should().Equal(0, 1, 2, 0, 1, 2);
        pool.Reverse().Select(client => _service.Send(client)).Should().Equal(2, 1, 0, 2, 1, 0);
    }

    [RootTheory]
    [MemberData(nameof(Modes))]
    public void Turns_OfANodeWithoutANextHopAndAtTheEndOfTheRing_GoToTheNextSlot(ForwardingMode mode)
    {
        _service.Begin(mode, GaleServiceExtra.Turns);
        rig.Map("next_hops").Update(1u, default(GaleNextHop));
        rig.Map("service_turns").Update(1u, GaleLimit.RingSlots - 1u);

        Enumerable.Range(0, 4).Select(n => _service.Connect(_service.From(n))).Should().Equal(0, 2, 0, 2);
    }

    [RootTheory]
    [MemberData(nameof(Modes))]
    public void Datagrams_OfOneSender_TakeTurnsAndLeaveADrainedNode(ForwardingMode mode)
    {
        _service.Begin(mode, GaleServiceExtra.PerDatagram);
        IPEndPoint sender = _service.From(1);

        Enumerable.Range(0, 300).Select(_ => _service.Send(sender)).Should().Equal(Enumerable.Range(0, 300).Select(n => n % 3));
        _service.SetRing(0, 2);
        Enumerable.Range(0, 4).Select(_ => _service.Send(sender)).Should().Equal(0, 2, 0, 2);
    }

    [RootFact]
    public void HandshakesAndHalfClosedConnections_WhoseWordsOthersHaveTaken_KeepTheirNode()
    {
        _service.Begin(ForwardingMode.L2, GaleServiceExtra.Turns);
        IPEndPoint[] pool = [.. Enumerable.Range(0, 12).Select(n => _service.From(n))];

        foreach (byte flags in new byte[] { Syn, Fin | Ack })
        {
            _service.Age(200);
            int[] nodes = Array.ConvertAll(pool, client => _service.Send(client, flags));
            using (BpfMappedArray words = rig.Map("flow_nodes").MapMemory())
                words.Bytes.Clear();

            pool.Select(client => _service.Send(client, Ack)).Should().Equal(nodes);
        }
    }

    [RootTheory]
    [InlineData(true, GaleConfigFlag.None)]
    [InlineData(false, GaleConfigFlag.None)]
    [InlineData(true, GaleConfigFlag.NoSourceNat)]
    public void Answers_OfAllNodesWithNat_ReturnOverOneFlowEach(bool ipv4, GaleConfigFlag flags)
    {
        _service.Begin(ForwardingMode.L4, GaleServiceExtra.None, flags: flags);
        IPEndPoint sender = _service.From(1, ipv4);
        Exchange().Should().ContainSingle();

        _service.Change(service => service with { Extras = GaleServiceExtra.PerDatagram });

        Exchange().Concat(Exchange()).Distinct().Select(flow => flow.Node).Should().HaveCount(3).And.OnlyHaveUniqueItems();

        HashSet<(IPEndPoint Source, IPEndPoint Node)> Exchange()
        {
            byte[][] sent = [.. Enumerable.Range(0, 30).Select(_ => _service.Send(sender) < 0 ? [] : _service.Sent)];
            sent.Select(frame => _service.Answer(frame, Udp)).Select(answer => (answer.Source, answer.Destination))
                .Distinct().Should().Equal((World.Vip(ipv4), sender));
            return [.. sent.Select(frame => ParsedFrame.From(frame)).Select(frame => (frame.Source, frame.Destination))];
        }
    }

    [RootTheory]
    [MemberData(nameof(Modes))]
    public void Fragments_OfInterleavedDatagrams_FollowTheirFirst(ForwardingMode mode)
    {
        _service.Begin(mode, GaleServiceExtra.PerDatagram);
        byte[] whole = Build(_service.From(1, ipv4: false), World.VipSix, Udp, payload: new byte[56]);

        int[] first = [.. Enumerable.Range(0, 31).Select(id => Send(id, 0))];

        Enumerable.Range(0, 31).Select(id => Send(id, 32)).Should().Equal(first);
        first.Distinct().Order().Should().Equal(0, 1, 2);

        int Send(int id, int offset)
        {
            byte[] fragment = FragmentTests.Cut(whole, 54, offset, 32, more: offset == 0);
            fragment[61] = (byte)id;
            return _service.Send(fragment);
        }
    }
}
