using System.Collections.Immutable;
using System.Net;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;

namespace GaleLb.Bpf.Tests;

/// <summary>Tests which nodes user space takes for silent, from what the programs have noted about SYNs and their answers.</summary>
public sealed class UnansweredNodesTests(PacketRig rig) : IClassFixture<PacketRig>
{
    private const byte Reset = 0x04;
    private static readonly TimeSpan Silence = TimeSpan.FromMilliseconds(150);
    private static readonly IPEndPoint Client = World.Client(ipv4: true, 1);

    /// <summary>The programs' time at the last packet. Later, time passes only by <see cref="PacketRig.Age"/>.</summary>
    private uint _now;

    [RootFact]
    public void Read_SynNotAnswered_NamesTheNodeAfterAWhile()
    {
        Send();
        Read().Should().BeEmpty("the node may still answer");

        rig.Age(200);
        Read().Should().Equal("node-0");

        rig.Age(5_000);
        Read().Should().BeEmpty("that was long ago");
    }

    [RootFact]
    public void Read_OnlyNodeHasNoNextHop_NamesTheNode()
    {
        World.SetUp(rig, 1, _ => 0);
        rig.Map("next_hops").Update(0u, default(GaleNextHop));
        rig.IgnoreWaits();

        (uint verdict, _) = rig.Run(GaleObject.XdpPublic, PacketBuilder.Build(Client, World.VipFour, PacketBuilder.Tcp, PacketBuilder.Syn));
        _now = rig.Silence(0).AskedMs;
        rig.Age(200);

        Verdict.Name(GaleObject.XdpPublic, verdict).Should().NotBe(Verdict.Redirect);
        Read().Should().Equal("node-0");
    }

    [RootFact]
    public void Read_SynAnswered_NamesNone()
    {
        Answer(Send(), PacketBuilder.Syn | PacketBuilder.Ack);

        rig.Age(200);

        Read().Should().BeEmpty();
    }

    [RootFact]
    public void Read_SynRefused_NamesTheNodeUntilItAcceptsAnother()
    {
        Answer(Send(), Reset | PacketBuilder.Ack);
        Read().Should().Equal("node-0");

        Answer(Send(reset: false), PacketBuilder.Syn | PacketBuilder.Ack);

        Read().Should().BeEmpty();
    }

    /// <summary>The clock of the packet programs has 32 bits: after 25 days, the difference of two times is negative.</summary>
    [RootFact]
    public void Read_SynRefusedManyDaysAgo_NamesNone()
    {
        Answer(Send(), Reset | PacketBuilder.Ack);

        rig.Age((uint)TimeSpan.FromDays(30).TotalMilliseconds);

        Read().Should().BeEmpty();
    }

    /// <summary>Sends a SYN, and returns the frame that reached the node.</summary>
    private byte[] Send(bool reset = true)
    {
        if (reset)
            World.SetUp(rig, 1, _ => 0);
        rig.IgnoreWaits();
        (uint verdict, byte[] frame) = rig.Run(
            GaleObject.XdpPublic, PacketBuilder.Build(Client, World.VipFour, PacketBuilder.Tcp, PacketBuilder.Syn));
        Verdict.Name(GaleObject.XdpPublic, verdict).Should().Be(Verdict.Redirect);
        _now = rig.Silence(0).AskedMs;
        return frame;
    }

    private void Answer(byte[] syn, byte flags)
    {
        ParsedFrame seen = ParsedFrame.From(syn);
        (uint verdict, _) = rig.Run(GaleObject.TcPrivate, PacketBuilder.Build(seen.Destination, seen.Source, PacketBuilder.Tcp, flags));
        Verdict.Name(GaleObject.TcPrivate, verdict).Should().Be(Verdict.Redirect);
        _now = (flags & Reset) != 0 ? rig.Silence(0).RefusedMs : rig.Silence(0).AnsweredMs;
    }

    private ImmutableArray<string> Read() => UnansweredNodes.Read(
        rig.SilenceMemory,
        new ForwardingTable(
            new LogIndex(1), [], [],
            [new NodeRow(new NodeIndex(0), new Generation(1), "node-0", World.NodeFour(0), 0, NodeFlows.Keep)])
        { Digest = "" },
        Silence, _now);
}
