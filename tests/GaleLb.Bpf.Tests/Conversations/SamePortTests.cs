using GaleLb.Bpf.Tests.Support;
using static GaleLb.Bpf.Tests.Support.PacketBuilder;

namespace GaleLb.Bpf.Tests.Conversations;

/// <summary>A SYN comes from the port of an earlier connection, whose client may or may not have left it.</summary>
[Collection(nameof(ReplicaPair))]
public sealed class SamePortTests(ReplicaPair pair)
{
    private const uint Next = 1_000, Again = 0x4000_0000;

    private Cluster _cluster = null!;
    private Route _route = null!;

    [RootTheory]
    [InlineData(Ack, false)]
    [InlineData(Ack, true)]
    [InlineData(Fin | Ack, false)]
    [InlineData(Fin | Ack, true)]
    public void Syn_NodeHasLeftTheRing_IsChallengedAndTheNextOneGetsAnotherNode(byte last, bool moves)
    {
        Connect(moves);
        _cluster.Send(_route, Side.Client, new Segment(last, Next));
        _cluster.Drain(Cluster.NumberOf(_route.Node));

        SendSyn().Should().BeNull();
        _cluster.ChallengeFor(_route).Should().Be(new Segment(Ack, 0, Again));
        _cluster.Send(_route, Side.Client, new Segment(Rst, Again));

        SendSyn()!.Node.Should().NotBe(_route.Node);
    }

    [RootTheory]
    [InlineData(false)]
    [InlineData(true)]
    public void ForgedSyns_NodeHasLeftTheRingAndAnswersNone_EndNoConnection(bool moves)
    {
        Connect(moves);
        _cluster.Drain(Cluster.NumberOf(_route.Node));

        for (int sent = 0; sent < 30; sent++)
        {
            SendSyn();
            _cluster.Time.Pass(1_000);
        }

        _cluster.Send(_route, Side.Client, new Segment(Ack, Next, Length: 10)).Should().BeTrue();
        _cluster.Send(_route, Side.Node, new Segment(Ack, Next, Length: 10)).Should().BeTrue();
    }

    /// <summary>The holder of the flow's source address sees none of these SYNs, and removes the flow.</summary>
    [RootFact]
    public void Syns_AfterAResetAndAMove_NeverUseAFlowThatItsOwnerHasRemoved()
    {
        Connect(moves: false);
        _cluster.Send(_route, Side.Client, new Segment(Rst, Next));
        _cluster.Move();

        for (int sent = 0; sent < 20; sent++)
        {
            _cluster.Time.Pass(1_000);
            if (SendSyn() == _route)
                _cluster.Other.Find(_route).Should().NotBeNull();
        }
    }

    private Route? SendSyn() => _cluster.FromClient(_route.Client, Tcp, new Segment(Syn, Again));

    private void Connect(bool moves)
    {
        _cluster = new Cluster(pair);
        _route = _cluster.FromClient(World.Client(ipv4: moves, 1), Tcp, new Segment(Syn, Next - 1))!;
        _cluster.Send(_route, Side.Node, new Segment(Syn | Ack, Next - 1, Next));
        _cluster.Send(_route, Side.Client, new Segment(Ack, Next, Next));
        _cluster.Time.Pass(5_000);
        if (moves)
            _cluster.Move();
    }
}
