using System.Buffers.Binary;
using System.Net;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using static GaleLb.Bpf.Tests.Support.PacketBuilder;

namespace GaleLb.Bpf.Tests;

/// <summary>A node answers a SYN with an ACK. The replica resets it and repeats the SYN only if the port's connection was closed.</summary>
public abstract class TimeWaitTests(PacketRig shared, PublicHook hook)
{
    private const ushort Port = 2_000;
    private const uint SilenceMs = 61_000;

    /// <summary>The first sequence number of new clients, and the number that the node expects from the former one.</summary>
    private const uint Start = 5_000_000, Expected = 70_000;

    /// <summary>An MSS that is too large, SACK, time stamps, a window scale, and Multipath TCP.</summary>
    private static readonly byte[] Options = Convert.FromHexString("020423280402080a0000000100000000010303071e040101");

    private PacketRig _rig = shared;
    private bool _ipv4;

    public enum Ending
    {
        ClosedByNode,
        ClosedByClient,
        HalfClosedByNode,
        HalfClosedByClient,
        ResetByNode,
        ResetByClient,
        Handshake,
    }

    public static TheoryData<bool, bool> Services => new() { { true, false }, { true, true }, { false, false }, { false, true } };

    [RootTheory]
    [MemberData(nameof(Services))]
    public void Ack_AfterAClosedConnection_GetsAResetAndTheSameSyn(bool ipv4, bool proxy)
    {
        byte[] syn = Inherit(ipv4, proxy);
        using LoopbackTap tap = new();

        byte[] again = FromNode(syn, Ack)!;

        byte[] reset = tap.Read();
        foreach (ParsedFrame sent in (ParsedFrame[])[ParsedFrame.From(reset), ParsedFrame.From(again)])
        {
            (sent.Source, sent.Destination).Should().Be((ParsedFrame.From(syn).Source, ParsedFrame.From(syn).Destination));
            sent.ChecksumsRight.Should().BeTrue();
            sent.DestinationMac.Should().Equal(ParsedFrame.From(AckOfNode(syn)).SourceMac);
        }

        (ParsedFrame.From(reset).TcpFlags, BinaryPrimitives.ReadUInt32BigEndian(Segment(reset).AsSpan(4))).Should().Be((Rst, Expected));
        Segment(again).Should().Equal(Segment(syn));
        Segment(again)[20..24].Should().NotEqual(Options[..4], "the MSS is clamped");
        Segment(again)[^4..].Should().Equal(proxy ? [1, 1, 1, 1] : Options[^4..], "Multipath TCP could put data before a PROXY header");
        ReceiverOf(FromNode(syn, Syn | Ack, Start + 1)).Should().Be(Client(1));
        ParsedFrame.From(FromClient(1, Ack, Start + 1)).Payload.Should().HaveCount(proxy ? 16 + (ipv4 ? 12 : 36) : 0);
    }

    [RootTheory]
    [MemberData(nameof(Services))]
    public void Ack_AfterAClosedConnection_CountsAsOneHandshakeWithoutRepetition(bool ipv4, bool proxy)
    {
        SetUp(ipv4, proxy);
        End(0, Ending.ClosedByNode);
        _rig.Age(SilenceMs);
        Dictionary<GaleReason, GaleCounter> before = _rig.Counters();
        _rig.Map("handshakes").Delete(HandshakesKey);

        byte[] syn = Begin(1);
        FromNode(syn, Ack);
        FromNode(syn, Syn | Ack, Start + 1);
        FromClient(1, Ack, Start + 1);

        _rig.Counters().Select(c => (c.Key, Packets: c.Value.Packets - before[c.Key].Packets)).Where(c => c.Packets > 0)
            .Should().BeEquivalentTo([(GaleReason.ForwardedL4, 2ul), (GaleReason.ReturnedL4, 1ul), (GaleReason.AnsweredTimeWait, 1ul)]);
        GaleHandshakes[] counts = new GaleHandshakes[BpfObject.PossibleCpus];
        _rig.Map("handshakes").TryLookUpPerCpu(HandshakesKey, counts.AsSpan()).Should().BeTrue();
        (counts.Sum(c => c.Begun), counts.Sum(c => c.Answered), counts.Sum(c => c.Completed)).Should().Be((1, 1, 1));
        counts.Sum(c => c.Repeated + c.Refused).Should().Be(0);
    }

    [RootTheory]
    [MemberData(nameof(Services))]
    public void Ack_AfterEachEnding_IsAnsweredOnlyIfBothSidesHadClosed(bool ipv4, bool proxy)
    {
        foreach (Ending ending in Enum.GetValues<Ending>())
        {
            SetUp(ipv4, proxy);
            End(0, ending);
            _rig.Age(SilenceMs);

            ShouldFollow(ending, Begin(1));
        }
    }

    [RootFact]
    public void Ack_AfterEachEndingOfAnEvictedFlow_IsAnsweredOnlyIfBothSidesHadClosed()
    {
        using PacketRig small = _rig = PacketRig.Load(flowSets: 1, hook);
        foreach ((bool ipv4, bool proxy) in Services.Select(row => ((bool)row[0], (bool)row[1])))
        {
            foreach (Ending ending in Enum.GetValues<Ending>())
            {
                SetUp(ipv4, proxy);
                End(0, ending);
                Evict();

                ShouldFollow(ending, Begin(1));
            }
        }
    }

    [RootFact]
    public void Ack_OfAConnectionThatTheHostHasOpenedAfterTheEviction_GoesToTheKernel()
    {
        using PacketRig small = _rig = PacketRig.Load(flowSets: 1, hook);
        foreach (bool ipv4 in (bool[])[true, false])
        {
            SetUp(ipv4, proxy: false);
            byte[] former = End(0, Ending.ClosedByNode);
            Evict();
            FromNode(former, Syn | Ack).Should().BeNull();

            ShouldPass(Begin(1));
        }
    }

    [RootTheory]
    [MemberData(nameof(Services))]
    public void Ack_AtAPortWithoutAFormerFlow_GoesToTheKernel(bool ipv4, bool proxy)
    {
        SetUp(ipv4, proxy);

        ShouldPass(Begin(1));
    }

    [RootTheory]
    [MemberData(nameof(Services))]
    public void Ack_WhileFlowsAreBeingMovedHere_IsNotAnswered(bool ipv4, bool proxy)
    {
        SetUp(ipv4, proxy, GaleConfigFlag.Moving);
        End(0, Ending.ClosedByNode);
        _rig.Age(SilenceMs);

        ReceiverOf(FromNode(Begin(1), Ack)).Should().Be(Client(1));
    }

    [RootTheory]
    [MemberData(nameof(Services))]
    public void Ack_OfTheNewConnectionOrNearIt_GoesToTheClient(bool ipv4, bool proxy)
    {
        foreach (uint distance in (uint[])[1, 1_000, 1 << 17])
            ReceiverOf(FromNode(Inherit(ipv4, proxy), Ack, Start + distance)).Should().Be(Client(1));
    }

    [RootTheory]
    [MemberData(nameof(Services))]
    public void Ack_AfterAnotherAnswerOfTheNode_GoesToTheClient(bool ipv4, bool proxy)
    {
        foreach (byte first in (byte[])[Ack, Fin | Ack, Syn | Ack])
        {
            byte[] syn = Inherit(ipv4, proxy);
            ReceiverOf(FromNode(syn, first)).Equals(Client(1)).Should().Be(first != Ack);

            ReceiverOf(FromNode(syn, Ack)).Should().Be(Client(1));
        }
    }

    [RootTheory]
    [MemberData(nameof(Services))]
    public void Ack_WithData_IsNotAnswered(bool ipv4, bool proxy) => FromNode(Inherit(ipv4, proxy), Ack, data: [1]).Should().BeNull();

    [RootTheory]
    [MemberData(nameof(Services))]
    public void Ack_AfterAnotherSynWithData_GetsTheHeaderOfThatOne(bool ipv4, bool proxy)
    {
        Inherit(ipv4, proxy);
        byte[] later = FromClient(1, Syn, 2 * Start, Options[..4], data: [1, 2, 3])!;

        byte[] again = FromNode(later, Ack)!;

        ParsedFrame.From(again).ChecksumsRight.Should().BeTrue();
        Segment(again)[..16].Should().Equal(Segment(later)[..16]);
        Segment(again)[20..].Should().Equal(Segment(later)[20..24]);
    }

    /// <summary>The evidence for one flow is still in the memory of the processor when the SYN of another one is repeated.</summary>
    [RootTheory]
    [MemberData(nameof(Services))]
    public void Ack_AfterARepeatedSynAtAnUnclosedPort_GoesToTheClient(bool ipv4, bool proxy)
    {
        using OneCpu cpu = new();
        SetUp(ipv4, proxy);
        End(0, Ending.HalfClosedByNode);
        UsePort(Port + 1);
        End(2, Ending.ClosedByNode);
        _rig.Age(SilenceMs);
        UsePort(Port);
        Begin(1);
        UsePort(Port + 1);
        Begin(3);

        ReceiverOf(FromNode(Begin(1), Ack)).Should().Be(Client(1));
    }

    [RootFact]
    public void Ack_OfAFlowWhoseSynAnotherHasDisplaced_GetsNoForeignSyn()
    {
        const ushort Sharing = Port + 1;
        const int KeptSyns = 1 << 14;
        using PacketRig large = _rig = PacketRig.Load(flowSets: 1024, hook);
        SetUp(ipv4: true, proxy: false);
        int sharing = Enumerable.Range(3, 16 * KeptSyns).First(client => SlotOf(client) == (SlotOf(1) ^ KeptSyns));
        End(0, Ending.ClosedByNode);
        UsePort(Sharing);
        End(2, Ending.ClosedByNode);
        _rig.Age(SilenceMs);
        UsePort(Port);
        byte[] first = Begin(1);
        UsePort(Sharing);
        byte[] second = FromClient(sharing, Syn, 2 * Start)!;
        Begin(1);

        ReceiverOf(FromNode(first, Ack)).Should().Be(Client(1));
        Segment(FromNode(second, Ack)!).Should().Equal(Segment(second));
    }

    /// <summary>Each of two threads sends a SYN of its own and an ACK for the same flow, at the same time as the other.</summary>
    [RootFact]
    public async Task Acks_AndSynsOnTwoProcessors_GetOneWholeSynForEachFlow()
    {
        const int Flows = 500;
        SetUp(ipv4: true, proxy: false, ignoresWaits: false);
        for (int flow = 0; flow < Flows; flow++)
        {
            UsePort(Port + flow);
            End(Flows + flow, Ending.ClosedByNode);
        }

        _rig.Age(SilenceMs);
        for (int flow = 0; flow < Flows; flow++)
        {
            UsePort(Port + flow);
            Begin(flow);
        }

        _rig.Age(unchecked((uint)-50_000), GaleFlowState.SynSent); // The handshakes stay young on a busy machine too.
        using Barrier together = new(2);
        (byte[] Syn, byte[] Answer)[][] sent = await Task.WhenAll(Enumerable.Range(0, 2).Select(thread => Task.Factory.StartNew(
            () => Enumerable.Range(0, Flows).Select(flow => Race(thread, flow)).ToArray(), CancellationToken.None,
            TaskCreationOptions.LongRunning, TaskScheduler.Default)));

        for (int flow = 0; flow < Flows; flow++)
        {
            byte[][] repeated = [.. sent.Select(s => s[flow].Answer).Where(frame => ParsedFrame.From(frame).TcpFlags == Syn)];
            sent.Select(s => Convert.ToHexString(Segment(s[flow].Syn)))
                .Should().Contain(Convert.ToHexString(Segment(repeated.Should().ContainSingle().Subject)));
        }

        (byte[], byte[]) Race(int thread, int flow)
        {
            together.SignalAndWait(TimeSpan.FromMinutes(1)).Should().BeTrue();
            byte[] options = [253, 40, .. Enumerable.Repeat((byte)thread, 38)];
            byte[] syn = FromClient(flow, Syn, Start + (uint)thread, options)!;
            return (syn, FromNode(syn, Ack)!);
        }
    }

    [RootFact]
    public void Ack_Traced_ShowsItsServiceItsNodeAndTheSyn()
    {
        using PacketRig traced = _rig = PacketRig.LoadTraced(hook: hook);
        byte[] syn = Inherit(ipv4: false, proxy: false);

        FromNode(syn, Ack);

        GaleTrace trace = traced.LastTraced();
        (trace.Reason, trace.ServiceId, trace.NodeIndex).Should().Be((GaleReason.AnsweredTimeWait, 1u, World.FirstSix));
        (trace.Left.Destination, trace.Left.SourcePort.Host).Should().Be((trace.Came.Source, Port));
    }

    private uint HandshakesKey => (1u << 16) | (_ipv4 ? 0u : World.FirstSix);

    private static IPEndPoint ReceiverOf(byte[]? frame) => ParsedFrame.From(frame).Destination;

    private static byte[] AckOfNode(byte[] atNode, byte flags = Ack, uint acknowledged = Expected, byte[]? data = null)
    {
        ParsedFrame parsed = ParsedFrame.From(atNode);
        return Build(parsed.Destination, parsed.Source, Tcp, flags, data, acknowledged: acknowledged);
    }

    private void ShouldFollow(Ending ending, byte[] syn) => ReceiverOf(FromNode(syn, Ack))
        .Should().Be(ending is Ending.ClosedByNode or Ending.ClosedByClient ? ReceiverOf(syn) : Client(1), $"{ending}");

    private void ShouldPass(byte[] syn) =>
        Verdict.Name(GaleObject.TcPrivate, _rig.Run(GaleObject.TcPrivate, AckOfNode(syn)).Verdict).Should().Be("ok");

    private void SetUp(bool ipv4, bool proxy, GaleConfigFlag flags = default, bool ignoresWaits = true)
    {
        _ipv4 = ipv4;
        World.SetUp(_rig, 1, _ => 0, flags: flags | GaleConfigFlag.ClampMss);
        if (ignoresWaits)
            _rig.IgnoreWaits();
        UsePort(Port);
        BpfMap services = _rig.Map("services");
        GaleServiceKey key = new() { Address = GaleAddress.From(World.Vip(ipv4).Address), Port = new Be16(80), Protocol = Tcp };
        services.TryLookUp(key, out GaleService service);
        services.Update(key, service with { Flags = proxy ? GaleServiceFlag.Proxy : GaleServiceFlag.None });
    }

    /// <summary>Leaves new flows only this source port.</summary>
    private void UsePort(int port)
    {
        _rig.Map("config").TryLookUp(0u, out GaleConfig config);
        config.TimeoutMs[(int)GaleFlowState.Fin] = SilenceMs - 1_000;
        _rig.PutConfig(config with { PortFirst = (ushort)port, PortLast = (ushort)port });
    }

    /// <summary>Returns the SYN of client 1 at the node, at the port of a closed connection.</summary>
    private byte[] Inherit(bool ipv4, bool proxy)
    {
        SetUp(ipv4, proxy);
        End(0, Ending.ClosedByNode);
        _rig.Age(SilenceMs);
        return Begin(1);
    }

    /// <summary>Fills the only bucket with connections, and lets a handshake take the slot of the flow at <see cref="Port"/>.</summary>
    private void Evict()
    {
        for (int other = 1; other < GaleLimit.FlowSlots; other++)
        {
            UsePort(Port + other);
            Establish(100 + other);
        }

        _rig.Age(SilenceMs);
        UsePort(Port - 1);
        Begin(100);
        _rig.Flows(halfOpen: false).Concat(_rig.Flows(halfOpen: true))
            .Should().NotContain(f => f.Key.Source == GaleAddress.From(Client(0).Address));
        _rig.Age(SilenceMs);
        UsePort(Port);
    }

    /// <summary>Opens a connection and ends it. Returns its SYN at the node.</summary>
    private byte[] End(int client, Ending ending)
    {
        if (ending == Ending.Handshake)
            return Begin(client);
        byte[] syn = Establish(client);
        if (ending is Ending.ClosedByNode or Ending.HalfClosedByNode or Ending.ResetByNode)
            FromNode(syn, (byte)(ending == Ending.ResetByNode ? Rst : Fin | Ack), Start + 100);
        if (ending is not (Ending.HalfClosedByNode or Ending.ResetByNode))
            FromClient(client, (byte)(ending == Ending.ResetByClient ? Rst : Fin | Ack), Start + 1);
        if (ending == Ending.ClosedByClient)
            FromNode(syn, Fin | Ack, Start + 100);
        return syn;
    }

    private byte[] Establish(int client)
    {
        byte[] syn = Begin(client);
        FromNode(syn, Syn | Ack, Start + 1);
        FromClient(client, Ack, Start + 1);
        return syn;
    }

    private byte[] Begin(int client)
    {
        byte[]? syn = FromClient(client, Syn, Start, Options);
        ParsedFrame.From(syn).TcpFlags.Should().Be(Syn, $"client {client} gets a flow");
        return syn!;
    }

    private IPEndPoint Client(int number) => World.Client(_ipv4, number);

    /// <summary>Returns the number of the slot that a client's flow prefers.</summary>
    private int SlotOf(int client)
    {
        GaleFlowKey key = new()
        {
            Source = GaleAddress.From(Client(client).Address),
            Destination = GaleAddress.From(World.Vip(_ipv4).Address),
            SourcePort = new Be16((ushort)Client(client).Port),
            DestinationPort = new Be16(80),
            Protocol = Tcp,
        };
        uint hash = (uint)FlowTable.Hash(key, _rig.Table.Seed, BinaryPrimitives.ReadUInt64LittleEndian(FlowTable.Bytes(key)[^8..]));
        return (FlowTable.Position(key, _rig.Table.Sets, _rig.Table.Seed).Set << 5) | (int)(((hash >> 16) * GaleLimit.FlowSlots) >> 16);
    }

    /// <summary>Returns the bytes of a frame from its TCP header on.</summary>
    private byte[] Segment(byte[] frame) => frame[(_ipv4 ? 34 : 54)..];

    private byte[]? FromClient(int client, byte flags, uint sequence, byte[]? options = null, byte[]? data = null) =>
        Run(GaleObject.XdpPublic, Build(Client(client), World.Vip(_ipv4), Tcp, flags, data, sequence: sequence, options: options));

    private byte[]? FromNode(byte[] atNode, byte flags, uint acknowledged = Expected, byte[]? data = null) =>
        Run(GaleObject.TcPrivate, AckOfNode(atNode, flags, acknowledged, data));

    /// <summary>Returns the frame that leaves the replica; null if it is dropped or passed.</summary>
    private byte[]? Run(string program, byte[] frame)
    {
        (uint verdict, byte[] after) = _rig.Run(program, frame);
        return Verdict.Name(program, verdict) == Verdict.Redirect ? after : null;
    }
}

public sealed class TimeWaitTestsInXdp(PacketRig rig) : TimeWaitTests(rig, PublicHook.Xdp), IClassFixture<PacketRig>;

public sealed class TimeWaitTestsInTc(TcPacketRig rig) : TimeWaitTests(rig, PublicHook.Tc), IClassFixture<TcPacketRig>;
