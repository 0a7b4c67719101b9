using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Layout;
using static GaleLb.Bpf.Tests.Support.PacketBuilder;
using static GaleLb.DataPlane.Layout.GaleFlowState;

namespace GaleLb.Bpf.Tests.Conversations;

/// <summary>After a FIN or reset, later segments of its side show whether it was real. With a move, each replica sees one side.</summary>
[Collection(nameof(ReplicaPair))]
public sealed class StraySegmentTests(ReplicaPair pair)
{
    /// <summary>The next sequence number of both ends, and one far from it.</summary>
    private const uint Next = 0xffff_fff0, Wrong = 0x4000_0000;
    private const byte FinAck = PacketBuilder.Fin | Ack;

    private Cluster _cluster = null!;
    private Route _route = null!;

    public static TheoryData<Side, byte, bool> Strays
    {
        get
        {
            TheoryData<Side, byte, bool> all = [];
            foreach (Side side in Enum.GetValues<Side>())
            {
                foreach (byte flags in (byte[])[Rst, FinAck, Syn, Syn | Ack])
                {
                    all.Add(side, flags, false);
                    all.Add(side, flags, true);
                }
            }

            return all;
        }
    }

    [RootTheory]
    [MemberData(nameof(Strays))]
    public void Stray_BothEndsTalkOnce_TheConnectionOutlastsAPause(Side side, byte flags, bool moves)
    {
        Connect(moves);
        Send(side, flags, Wrong);

        Talk();

        ShouldBe(Established);
        _cluster.Time.Pass(600_000);
        Talk();
    }

    [RootTheory]
    [InlineData(Side.Client)]
    [InlineData(Side.Node)]
    public void IcmpError_AboutAConnection_ChangesNothing(Side side)
    {
        Connect(moves: true);

        _cluster.SendError(_route, side, isPortUnreachable: true).Should().BeTrue();

        ShouldBe(Established);
    }

    /// <summary>Such a segment looks like a real one whose data is late.</summary>
    [RootTheory]
    [InlineData(Side.Client, Rst, Closed, 1_000)]
    [InlineData(Side.Node, Rst, Closed, 1_000)]
    [InlineData(Side.Client, FinAck, GaleFlowState.Fin, 30_000)]
    [InlineData(Side.Node, FinAck, GaleFlowState.Fin, 30_000)]
    public void Stray_ALittleAhead_IsTakenBackOnlyByALaterSegment(Side side, byte flags, GaleFlowState meanwhile, int laterMs)
    {
        Connect(moves: true);
        Send(side, flags, unchecked(Next + 100_000));

        Send(side, Ack, Next, 10);
        ShouldBe(meanwhile);
        _cluster.Time.Pass(laterMs);
        Send(side, Ack, Next, 10);

        ShouldBe(Established);
    }

    [RootTheory]
    [InlineData(Side.Client, Side.Node)]
    [InlineData(Side.Node, Side.Client)]
    public void Reset_OnlyTheOtherSideGoesOn_StaysAndExpires(Side side, Side other)
    {
        Connect(moves: false);
        Send(side, Rst, Next);

        for (int second = 0; second < 5; second++)
        {
            Send(other, Ack, Next, 10);
            ShouldBe(Closed);
        }

        _cluster.Time.Pass(20_000);
        ShouldBe(None);
    }

    [RootTheory]
    [InlineData(Side.Client, Side.Node)]
    [InlineData(Side.Node, Side.Client)]
    public void Fin_LostDataAndAcknowledgementsFollow_Stays(Side side, Side other)
    {
        Connect(moves: true);
        Send(side, FinAck, Next);

        _cluster.Time.Pass(5_000);
        Send(side, Ack, Next - 4_000_000, 1_000);
        _cluster.Time.Pass(60_000);
        Send(side, Ack, Next + 1);
        Send(side, Ack, Next);
        Send(other, FinAck, Next);

        ShouldBe(TimeWait);
    }

    [RootTheory]
    [InlineData(Side.Client, Rst)]
    [InlineData(Side.Node, Rst)]
    [InlineData(Side.Node, FinAck)]
    public void Stray_InAHalfClosedConnection_LeavesTheRealFin(Side side, byte flags)
    {
        Connect(moves: true);
        Send(Side.Client, FinAck, Next);
        ShouldBe(GaleFlowState.Fin);
        Send(side, flags, Wrong);
        _cluster.Time.Pass(500);

        Send(Side.Node, Ack, Next, 10);
        Send(Side.Client, Ack, Next + 1);

        ShouldBe(GaleFlowState.Fin);
        Send(Side.Node, FinAck, Next + 10);
        ShouldBe(TimeWait);
    }

    [RootTheory]
    [InlineData(Side.Client)]
    [InlineData(Side.Node)]
    public void StrayReset_TheNextSegmentIsARealFin_BothReplicasHaveTheConnectionHalfClosed(Side side)
    {
        Connect(moves: true);
        Send(side, Rst, Wrong);
        ShouldBe(Closed);

        Send(side, FinAck, Next);

        ShouldBe(GaleFlowState.Fin);
    }

    [RootFact]
    public void StrayFin_JustAfterTheHandshakeAndAMove_IsTakenBackOnBothReplicas()
    {
        Connect(moves: true, ageMs: 0);
        Send(Side.Node, FinAck, Wrong);
        _cluster.Time.Pass(200);

        Send(Side.Node, Ack, Next, 10);

        _cluster.Time.Pass(2_000);
        ShouldBe(Established);
    }

    [RootFact]
    public void Reset_APassOfTheOwnerComesBeforeItsReport_Stays()
    {
        Connect(moves: true);

        Send(Side.Client, Rst, Next);
        _cluster.SendPass(_cluster.Other);

        ShouldBe(Closed);
    }

    [RootFact]
    public void StrayReset_APassOfTheOwnerRepeatsIt_StaysTakenBack()
    {
        Connect(moves: true);
        Send(Side.Client, Rst, Wrong);
        ShouldBe(Closed);

        Send(Side.Client, Ack, Next, 10);
        _cluster.SendPass(_cluster.Other);

        ShouldBe(Established);
    }

    [RootFact]
    public void StrayReset_CrossesTheReportThatAFinWasAStrayOne_BothReplicasHaveTheConnection()
    {
        Connect(moves: true);
        Send(Side.Client, FinAck, Wrong);
        ShouldBe(GaleFlowState.Fin);
        Send(Side.Client, Ack, Next, 10);
        _cluster.Time.Pass(290);

        Send(Side.Node, Rst, Wrong);
        _cluster.Move();
        _cluster.Time.Pass(500);
        Talk();

        ShouldBe(Established);
    }

    [RootFact]
    public void StrayReset_ComesBackInTheReportThatAFinWasAStrayOne_IsTakenBackOnBoth()
    {
        Connect(moves: true);
        Send(Side.Client, FinAck, Wrong);
        Send(Side.Client, Ack, Next, 10);
        Send(Side.Node, Rst, Wrong);
        _cluster.SendPass(_cluster.Other);
        ShouldBe(Closed);

        Talk();

        ShouldBe(Established);
    }

    [RootFact]
    public void StrayResets_OfBothSidesCrossInTheirReports_AreTakenBackOnBoth()
    {
        Connect(moves: true);
        Send(Side.Node, Rst, Wrong);
        Send(Side.Client, Rst, Wrong);
        _cluster.Time.Pass(50);
        Send(Side.Node, Ack, Next, 10);
        _cluster.Time.Pass(500);

        Talk();

        ShouldBe(Established);
    }

    [RootFact]
    public void Reset_AnswersALateSegmentOfAHalfClosedConnection_ClosesItAgain()
    {
        Connect(moves: true);
        Send(Side.Node, FinAck, Next);
        Send(Side.Node, Rst, Next + 1);
        _cluster.Time.Pass(2_000);

        Send(Side.Node, Ack, Next + 1);
        Send(Side.Client, Rst, Next);
        _cluster.SendPass(_cluster.Other);

        // The owner's own report crosses that of the reset, which its next pass corrects.
        _cluster.Time.Pass(500);
        _cluster.SendPass(_cluster.Other);
        ShouldBe(Closed);
    }

    /// <summary>The connection is too old for the report that completes a handshake.</summary>
    [RootFact]
    public void StrayReset_CrossesThePassOfTheOwner_IsTakenBackOnBoth()
    {
        Connect(moves: true, ageMs: 50_000);
        Send(Side.Node, Ack, Next);
        Send(Side.Client, Rst, Wrong);
        _cluster.Time.Pass(50);
        _cluster.SendPass(_cluster.Other);
        _cluster.StatesAfterReports(_route).Should().Equal(Closed, Established);

        Talk();

        ShouldBe(Established);
    }

    [RootTheory]
    [InlineData(true)]
    [InlineData(false)]
    public void Reset_OfAnIdleConnectionCrossesThePassOfTheOwner_ClosesItOnBothUnlessItGoesOn(bool isStray)
    {
        Connect(moves: true, ageMs: 50_000);
        Send(Side.Client, Rst, isStray ? Wrong : Next);
        _cluster.Time.Pass(50);
        _cluster.SendPass(_cluster.Other);

        if (isStray)
            Talk();

        ShouldBe(isStray ? Established : Closed);
    }

    [RootFact]
    public void StrayReset_CrossesTheReportOfARealFin_IsTakenBackOnBoth()
    {
        Connect(moves: true);
        Send(Side.Client, Rst, Wrong);
        Send(Side.Node, FinAck, Next);
        ShouldBe(Closed);

        Send(Side.Client, Ack, Next, 10);

        ShouldBe(GaleFlowState.Fin);
    }

    [RootFact]
    public void StrayReset_IsTakenBackWhileTheReportOfARealFinIsUnderWay_IsTakenBackOnBoth()
    {
        Connect(moves: true);
        Send(Side.Node, FinAck, Next);
        Send(Side.Client, Rst, Wrong);
        _cluster.Time.Pass(50);

        Send(Side.Client, Ack, Next, 10);

        ShouldBe(GaleFlowState.Fin);
    }

    [RootFact]
    public void ResetOfTheNode_CrossesTheReportOfALateSegment_EndsTheHalfClosedConnectionOnBoth()
    {
        Connect(moves: true);
        Send(Side.Node, FinAck, Next);
        ShouldBe(GaleFlowState.Fin);
        Send(Side.Client, Rst, Next);
        _cluster.Time.Pass(2_000);

        Send(Side.Client, Ack, Next);
        Send(Side.Node, Rst, Next + 1);

        ShouldBe(Closed);
    }

    [RootFact]
    public void Disconnect_TheEndsGoOn_StaysEnded()
    {
        Connect(moves: true);
        _cluster.Disconnect(_cluster.Other, _route).Should().BeTrue();
        _cluster.Time.Pass(2_000);

        _cluster.Send(_route, Side.Client, new Segment(Ack, Next, Length: 10)).Should().BeFalse();
        _cluster.Send(_route, Side.Node, new Segment(Ack, Next, Length: 10)).Should().BeFalse();

        ShouldBe(Closed);
    }

    /// <summary>Taking a FIN back moves the start of the flow, and a replica ignores the end of a flow that has begun earlier.</summary>
    [RootTheory]
    [InlineData(Side.Client)]
    [InlineData(Side.Node)]
    public void Disconnect_AtTheReplicaThatNeverLearnedOfAStrayFin_EndsTheConnectionOnBoth(Side side)
    {
        Connect(moves: true);
        Send(side, FinAck, Wrong);
        Send(side, Ack, Next, 10);
        ShouldBe(Established);

        _cluster.Disconnect(side == Side.Client ? _cluster.Other : _cluster.Holder, _route).Should().BeTrue();

        ShouldBe(Closed);
    }

    [RootTheory]
    [InlineData(Side.Client)]
    [InlineData(Side.Node)]
    public void Disconnect_WhileTheOtherReplicaTakesAFinBack_EndsTheConnectionOnBoth(Side side)
    {
        Connect(moves: true);
        Send(side, FinAck, Wrong);
        ShouldBe(GaleFlowState.Fin);

        Send(side, Ack, Next, 10);
        _cluster.Disconnect(side == Side.Client ? _cluster.Other : _cluster.Holder, _route).Should().BeTrue();

        ShouldBe(Closed);
    }

    private void Connect(bool moves, int ageMs = 5_000)
    {
        _cluster = new Cluster(pair);
        _route = _cluster.FromClient(World.Client(ipv4: moves, 1), Tcp, new Segment(Syn, Next - 1))!;
        Send(Side.Node, Syn | Ack, Next - 1);
        Send(Side.Client, Ack, Next);
        _cluster.Time.Pass(ageMs);
        if (moves)
            _cluster.Move();
        _cluster.Time.Pass(ageMs);
    }

    private void Send(Side side, byte flags, uint sequence, int length = 0) =>
        _cluster.Send(_route, side, new Segment(flags, sequence, Length: length)).Should().BeTrue();

    private void Talk()
    {
        _cluster.Time.Pass(200);
        Send(Side.Client, Ack, Next, 10);
        Send(Side.Node, Ack, Next, 10);
    }

    private void ShouldBe(GaleFlowState state) => _cluster.StatesAfterReports(_route).Should().Equal(state, state);
}
