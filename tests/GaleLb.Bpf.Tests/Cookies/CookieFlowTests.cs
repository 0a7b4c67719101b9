using System.Buffers.Binary;
using GaleLb.Bpf.Tests.Fuzz;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Probes;
using static GaleLb.Bpf.Tests.Support.CookieRig;
using static GaleLb.Bpf.Tests.Support.PacketBuilder;

namespace GaleLb.Bpf.Tests.Cookies;

/// <summary>The handshake of a connection that begins with a SYN cookie, and its later segments.</summary>
public abstract class CookieFlowTests(PacketRig rig)
{
    private const byte Psh = 0x08;

    [RootTheory]
    [InlineData(true)]
    [InlineData(false)]
    public void Handshake_DuringAFlood_StoresNothingUntilTheAckAndThenOpensBothEnds(bool ipv4)
    {
        CookieRig client = Begin(ipv4);

        ParsedFrame cookie = client.GetCookie();

        (cookie.Source, cookie.Acknowledged, cookie.Window, cookie.Options).Should().Be((client.Vip, First, 0, "020404c40101040201030307"));
        client.Flow.Should().BeNull();

        ParsedFrame syn = client.Acknowledge()!;

        (syn.TcpFlags, syn.Sequence, syn.Window).Should().Be((Syn, First - 1, 500 << 7));
        syn.Options.Should().Be($"0204{(ipv4 ? 1460 : 1440):x4}0101040201030307");

        using LoopbackTap tap = new();
        ParsedFrame opened = client.Accept()!, ack = ParsedFrame.From(tap.Read());

        (ack.Source, ack.Destination, ack.ChecksumsRight).Should().Be((syn.Source, syn.Destination, true));
        (ack.TcpFlags, ack.Sequence, ack.Acknowledged, ack.Window).Should().Be((Ack, First, NodeFirst, 500));
        (opened.Source, opened.Destination, opened.TcpFlags).Should().Be((client.Vip, client.Client, Ack));
        (opened.Sequence, opened.Acknowledged, opened.Window).Should().Be((client.Cookie + 1, First, 64_000 >> 7));
        client.Flow!.Value.State.Should().Be(GaleFlowState.Established);
        rig.Floods.ReadCounts(Service).Should().Be(new GaleCookieCounts { Sent = 1, Accepted = 1 });
    }

    /// <summary>The node gets no more than the client has offered, and the client only what the node is offered.</summary>
    [RootTheory]
    [InlineData("", "02040218")]
    [InlineData("02040218", "02040218")]
    [InlineData("020404b00101040201030307", "02040218")]
    [InlineData("020405b4", "020404c4")]
    [InlineData("020405b401030307", "020404c4")]
    [InlineData("020405b40101040201030304", "020404c4")]
    [InlineData("020405b4010104020103030e", "020404c4")]
    [InlineData("020405ac0103030801010402", "020404c40101040201030308")]
    [InlineData("020423280103030501010402", "020405b40101040201030305")]
    [InlineData("020405b4010303060101080a000000010000000004020000", "020405b40101040201030306")]
    [InlineData("020405b4010104020103030b", "020405b4010104020103030a")]
    [InlineData("020405b4010104020103030d", "020405b4010104020103030c")]
    [InlineData("020405b40400040201030307", "020404c4")]
    public void Options_OfTheClient_ReachTheNodeRoundedDown(string offered, string atNode)
    {
        CookieRig client = Begin();

        ParsedFrame cookie = client.GetCookie(offered);

        client.Acknowledge()!.Options.Should().Be(atNode);
        cookie.Options.Should().HaveLength(atNode.Length);
    }

    [RootTheory]
    [InlineData(true)]
    [InlineData(false)]
    public void Syn_WithASmallerMssThanAnyCookieHas_GetsAnOrdinaryHandshake(bool ipv4)
    {
        const string Mss535 = "02040217";
        CookieRig client = Begin(ipv4);
        SetFlooded(rig, true);

        ParsedFrame syn = client.FromClient(Syn, First - 1, 0, options: Mss535)!;

        (syn.TcpFlags, syn.Options).Should().Be((Syn, Mss535));
        client.Accept()!.Sequence.Should().Be(NodeFirst - 1);
    }

    [RootFact]
    public void Syns_OfAFloodWithSuchAnMss_OpenFewFlows()
    {
        using OneCpu cpu = new();
        Begin();
        long began = Environment.TickCount64;

        int opened = Enumerable.Range(100, 1_000).Count(number =>
        {
            SetFlooded(rig, true);
            return new CookieRig(rig, World.Client(ipv4: true, number)).FromClient(Syn, First - 1, 0, options: "02040100") is not null;
        });

        opened.Should().BeInRange(1, (int)((Environment.TickCount64 - began) / 8) + 3);
    }

    [RootFact]
    public void Cookie_AfterOrdinaryHandshakes_AnnouncesTheSmallestMssOfTheNodes()
    {
        CookieRig client = Begin();
        for (int number = 100; number < 300; number++)
        {
            CookieRig earlier = new(rig, World.Client(ipv4: true, number));
            bool isFirstNode = earlier.FromClient(Syn, First - 1, 0)!.Destination.Address.Equals(World.NodeFour(0));
            earlier.Accept(isFirstNode ? "02040550" : "020405b4");
        }

        client.GetCookie().Options.Should().StartWith("02040550");
    }

    [RootTheory]
    [InlineData(true, Linux, NodeOffer, 300, 200 << 2)]
    [InlineData(false, Linux, "020405b4", 300 << 7, 1)]
    [InlineData(true, "020405b4", "020405b4", 300, 200)]
    public void Segments_OfBothEnds_HaveTheNumbersAndWindowsOfTheirReceiver(
        bool ipv4, string offered, string nodeOffer, int windowAtNode, int windowAtClient)
    {
        CookieRig client = Begin(ipv4).Open(offered, nodeOffer);
        uint next = client.Cookie + 1;

        ParsedFrame data = client.FromNode(Ack, unchecked(NodeFirst + 100), First, length: 33, window: 200)!;
        ParsedFrame ack = client.FromClient(Ack, First, next + 5, length: 7, window: 300, options: Sack(next + 100, next + 133))!;

        (data.Sequence, data.Acknowledged, (int)data.Window, data.Payload.Length).Should().Be((next + 100, First, windowAtClient, 33));
        (ack.Sequence, ack.Acknowledged, (int)ack.Window, ack.Payload.Length).Should().Be((First, NodeFirst + 5, windowAtNode, 7));
        ack.Options.Should().Be(Sack(unchecked(NodeFirst + 100), unchecked(NodeFirst + 133)));
        client.FromNode(Rst, unchecked(NodeFirst + 133), 0)!.Sequence.Should().Be(next + 133);

        static string Sack(uint from, uint to) => $"0101050a{from:x8}{to:x8}";
    }

    [RootTheory]
    [InlineData(true)]
    [InlineData(false)]
    public void Error_AboutASegmentOfTheNode_QuotesItsOwnNumber(bool ipv4)
    {
        CookieRig client = Begin(ipv4).Open();
        byte[] sent = Build(client.Vip, client.Client, Tcp, Ack, new byte[40], sequence: client.Cookie + 11, acknowledged: First);

        byte[] error = rig.Run(GaleObject.XdpPublic, new FrameFactory(new Random(1)).PortUnreachable(sent)).Frame;

        FrameView view = FrameView.Parse(error);
        view.TryReadQuote(error, out _, out int quote).Should().BeTrue();
        BinaryPrimitives.ReadUInt32BigEndian(error.AsSpan(quote + 4)).Should().Be(NodeFirst + 10);
        FrameSums.Transport(error, view).Should().Be(0xffff);
    }

    [RootFact]
    public void Probe_AfterALostAck_GetsAPromptAndOpensNoFlow()
    {
        CookieRig client = Begin();
        client.GetCookie();

        ParsedFrame prompt = client.Probe()!;

        (prompt.Destination, prompt.TcpFlags, prompt.Sequence, prompt.Acknowledged).Should().Be((client.Client, Ack, client.Cookie, First));
        client.Flow.Should().BeNull();
    }

    [RootFact]
    public void Probe_WhileTheNodeIsSilent_TakesTheSynToAnotherNode()
    {
        CookieRig client = Begin();
        client.GetCookie();
        ParsedFrame first = client.Acknowledge()!;
        client.Probe()!.Destination.Should().Be(first.Destination);
        client.FromClient(Syn, First - 1, 0).Should().BeNull("a late duplicate must not begin an ordinary handshake");
        rig.Age(600);

        ParsedFrame second = client.Probe()!;

        (second.TcpFlags, second.Sequence).Should().Be((Syn, First - 1));
        second.Destination.Should().NotBe(first.Destination);
        client.Accept()!.Sequence.Should().Be(client.Cookie + 1);
    }

    [RootFact]
    public void Refusal_WithAnotherNode_GivesItTheSynAndKeepsTheCookie()
    {
        CookieRig client = Begin();
        client.GetCookie();
        ParsedFrame first = client.Acknowledge()!;

        ParsedFrame second = client.FromNode(Rst | Ack, 0, First)!;

        (second.TcpFlags, second.Sequence, second.Window, second.Options).Should().Be((Syn, First - 1, first.Window, first.Options));
        second.Destination.Address.Should().NotBe(first.Destination.Address);
        ParsedFrame opened = client.Accept()!;
        (opened.Destination, opened.TcpFlags, opened.Sequence).Should().Be((client.Client, Ack, client.Cookie + 1));
        ParsedFrame data = client.FromClient(Ack, First, client.Cookie + 1, length: 10)!;
        (data.Destination, data.Acknowledged).Should().Be((second.Destination, NodeFirst));
    }

    /// <summary>With Fast Open, Linux has sent data that the cookie does not acknowledge. Its empty segments follow that data.</summary>
    [RootFact]
    public void Ack_BehindEarlyDataWhileTheNodeIsSilent_RepeatsTheSyn()
    {
        CookieRig client = Begin();
        client.GetCookie();
        ParsedFrame first = client.FromClient(Psh | Ack, First, client.Cookie + 1, length: 80)!;

        ParsedFrame? again = client.FromClient(Ack, First + 80, client.Cookie + 1);

        (again?.Destination, again?.TcpFlags, again?.Sequence).Should().Be((first.Destination, Syn, First - 1));
        (client.FromClient(Ack, First, client.Cookie + 2)?.TcpFlags).Should().NotBe(Syn);
    }

    [RootFact]
    public void Refusal_OfTheOnlyNode_ResetsTheClientWithItsNumber()
    {
        CookieRig client = Begin(nodes: 1);
        client.GetCookie();
        client.Acknowledge();

        ParsedFrame reset = client.FromNode(Rst | Ack, 0, First)!;

        (reset.Destination, reset.TcpFlags, reset.Sequence).Should().Be((client.Client, Rst | Ack, client.Cookie + 1));
    }

    [RootFact]
    public void Service_WithoutNodes_RefusesTheSynAndTheAck()
    {
        CookieRig client = Begin();
        client.GetCookie();
        new ChoiceRig(rig).Change(service => service with { Ring = GaleLimit.RingNone });

        ParsedFrame reset = client.Acknowledge()!;

        (reset.TcpFlags, reset.Sequence).Should().Be((Rst, client.Cookie + 1));
        client.FromClient(Syn, First - 1, 0)!.TcpFlags.Should().Be(Rst | Ack);
    }

    [RootFact]
    public void Reset_OfTheClientBeforeTheNodesAnswer_DeletesTheFlow()
    {
        CookieRig client = Begin();
        client.GetCookie();
        client.Acknowledge();

        client.FromClient(Rst, First, 0)!.Destination.Should().Be(client.AtNode.Destination);

        client.Flow.Should().BeNull();
    }

    /// <summary>The node still has the handshake of the flood from which the flow has taken its port.</summary>
    [RootFact]
    public void Port_OfAnAbandonedHandshake_IsClearedAtTheNode()
    {
        CookieRig client = Begin(nodes: 1, ports: 1), forged = new(rig, World.Client(ipv4: true, 2));
        forged.FromClient(Syn, 900_000_000, 0);
        forged.FromNode(Syn | Ack, 77, 900_000_001);
        rig.Age(900);
        client.GetCookie();
        ParsedFrame syn = client.Acknowledge()!;
        using LoopbackTap tap = new();

        client.FromNode(Syn | Ack, 77, 900_000_001).Should().BeNull();
        ParsedFrame again = client.FromNode(Ack, 78, 900_000_001)!, reset = ParsedFrame.From(tap.Read());

        (reset.TcpFlags, reset.Sequence).Should().Be((Rst, 900_000_001));
        (again.Destination, again.TcpFlags, again.Sequence, again.Options).Should().Be((syn.Destination, Syn, First - 1, syn.Options));
        client.FromNode(Ack, 78, 900_000_001).Should().BeNull("the client would not understand it");
        client.Accept()!.Sequence.Should().Be(client.Cookie + 1);
    }

    /// <summary>The flood has evicted the flow of the client's last connection, which the node still has in TIME_WAIT.</summary>
    [RootFact]
    public void Port_OfTheClientWithoutSourceNat_IsClearedAtTheNode()
    {
        CookieRig client = Begin(nodes: 1, flags: GaleConfigFlag.NoSourceNat);
        client.GetCookie();
        ParsedFrame syn = client.Acknowledge()!;
        using LoopbackTap tap = new();

        ParsedFrame? again = client.FromNode(Ack, 78, 900_000_001);

        (again?.Destination, again?.TcpFlags, again?.Sequence).Should().Be((syn.Destination, Syn, First - 1));
        ParsedFrame reset = ParsedFrame.From(tap.Read());
        (reset.Source, reset.TcpFlags, reset.Sequence).Should().Be((client.Client, Rst, 900_000_001));
        client.Accept()!.Sequence.Should().Be(client.Cookie + 1);
    }

    [RootFact]
    public void Steps_ThatWereLost_AreRepeatedUntilTheNodeHasSpoken()
    {
        CookieRig client = Begin().Open();
        using LoopbackTap tap = new();

        client.Probe()!.TcpFlags.Should().Be(Syn);
        client.Accept()!.Window.Should().Be(64_000 >> 7);
        ParsedFrame.From(tap.Read()).Acknowledged.Should().Be(NodeFirst);
        client.FromNode(Ack, NodeFirst, First);

        (client.Probe()!.TcpFlags, client.Probe()!.Acknowledged).Should().Be((Ack, NodeFirst));
    }

    [RootFact]
    public void Connection_AfterAResetFromTheSamePort_HasNoCookie()
    {
        CookieRig client = Begin().Open();
        client.FromClient(Rst, First, 0);

        client.FromClient(Syn, 50_000, 0, options: Linux)!.Options.Should().Be(Linux);

        client.FromNode(Syn | Ack, 70_000, 50_001)!.Sequence.Should().Be(70_000);
        client.FromClient(Ack, 50_001, 70_001)!.Acknowledged.Should().Be(70_001);
    }

    /// <summary>The client has vanished, and the node has given up. The new connection has other window scales.</summary>
    [RootTheory]
    [InlineData(true)]
    [InlineData(false)]
    public void Connection_AtThePortsOfOneThatBothEndsHaveForgotten_HasNoCookie(bool nodeHasClosed)
    {
        CookieRig client = Begin().Open(nodeOptions: "020405b4");
        client.FromNode(nodeHasClosed ? (byte)(Fin | Ack) : Ack, NodeFirst, First, length: 5);
        client.FromClient(Syn, 50_000, 0, options: Linux);
        client.FromNode(Syn | Ack, 77, 900_000_001)!.Sequence.Should().NotBe(77, "a stray answer begins no connection");
        client.FromClient(Syn, 50_000, 0, options: Linux);
        client.FromNode(Syn | Ack, NodeFirst - 1, First)!.Sequence.Should().Be(client.Cookie, "a repeated one does not either");

        ParsedFrame answer = client.FromNode(Syn | Ack, 70_000, 50_001, window: 64_000, options: NodeOffer)!;

        ((int)answer.Window, answer.Sequence).Should().Be((64_000, 70_000));
        ParsedFrame ack = client.FromClient(Ack, 50_001, 70_001, window: 300)!;
        ((int)ack.Window, ack.Acknowledged).Should().Be((300, 70_001));
    }

    [RootTheory]
    [InlineData(true, 28)]
    [InlineData(false, 52)]
    public void ProxyHeader_OfAFlowWithACookie_ComesWithTheReplicasAck(bool ipv4, uint length)
    {
        CookieRig client = Begin(ipv4);
        new ChoiceRig(rig).Change(service => service with { Flags = GaleServiceFlag.Proxy });
        client.GetCookie();
        client.FromClient(Psh | Ack, First, client.Cookie + 1, length: 28)!.Payload.Should().BeEmpty();
        using LoopbackTap tap = new();

        client.Accept();

        ParsedFrame header = ParsedFrame.From(tap.Read());
        (header.Sequence, header.ChecksumsRight).Should().Be((First, true));
        header.Payload.Should().HaveCount((int)length).And.StartWith("\r\n\r\n\0\r\nQUIT\n"u8.ToArray())
            .And.ContainInConsecutiveOrder(client.Client.Address.GetAddressBytes());
        ParsedFrame banner = client.FromNode(Ack, NodeFirst, First + length, length: 5)!;
        (banner.Sequence, banner.Acknowledged).Should().Be((client.Cookie + 1, First));
        ParsedFrame data = client.FromClient(Ack, First, client.Cookie + 6, length: 9)!;
        (data.Sequence, data.Acknowledged, data.Payload.Length).Should().Be((First + length, NodeFirst + 5, 9));
    }

    /// <summary>Findings and probes judge paths by these counts.</summary>
    [RootFact]
    public void Handshakes_DuringAFlood_CountOnlyRealClientsAndCompleteWhenAnswersReachThem()
    {
        CookieRig client = Begin(nodes: 1);
        HandshakeReader reader = new(rig.Map("handshakes"));
        reader.Take();
        for (int number = 100; number < 200; number++)
            new CookieRig(rig, World.Client(ipv4: true, number)).GetCookie();
        reader.Take().Should().BeEmpty();
        rig.Silence(0).Clients.Should().Be(0);

        client.Open().Probe();
        client.FromClient(Ack, First, client.Cookie + 1, length: 1);

        reader.Take().Should().ContainSingle().Which.Counts.Should().Be(new Handshakes { Begun = 1, Answered = 1 });
        client.FromClient(Ack, First, client.Cookie + 1, length: 100);
        client.Acknowledge();
        reader.Take().Should().ContainSingle().Which.Counts.Should().Be(new Handshakes { Completed = 1 });
    }

    /// <summary>
    /// Damaged segments of both ends meet each step of the handshake. The fuzzer's checker has no model of cookies, so this checks what
    /// holds for all of them.
    /// </summary>
    [RootFact]
    public void DamagedSegments_InEachStep_LeaveWithRightChecksums()
    {
        Begin();
        using LoopbackTap tap = new();
        Random random = new(1);
        FrameMutator mutator = new(random);
        int forwarded = 0;
        for (int number = 0; number < 3_000; number++)
        {
            CookieRig client = new(rig, World.Client(ipv4: number % 2 == 0, 10 + number));
            client.GetCookie();
            int steps = random.Next(3);
            if (steps > 0)
                client.Acknowledge();
            if (steps > 1)
                client.Accept();
            for (int n = 0; n < 4; n++)
                forwarded += SendDamaged(client, isOfNode: steps > 0 && random.Next(2) == 0);
        }

        forwarded.Should().BeGreaterThan(1_000);

        int SendDamaged(CookieRig client, bool isOfNode)
        {
            byte flags = random.GetItems<byte>([Syn, Syn | Ack, Ack, Ack, Fin | Ack, Rst | Ack], 1)[0];
            byte[] options = Convert.FromHexString(
                random.GetItems(["", Linux, "0101050a0000000100000002", "01050a000000010000000200"], 1)[0]);
            byte[] data = new byte[random.Next(3) * 15];
            byte[] frame = mutator.Mutate(isOfNode
                ? Build(client.AtNode.Destination, client.AtNode.Source, Tcp, flags, data, 64, NodeFirst - 1, First, options)
                : Build(client.Client, client.Vip, Tcp, flags, data, 64, First - (uint)random.Next(2), client.Cookie + 1, options));
            FrameSums.MakeRight(frame);
            if (frame.Length < 54 || !FrameView.TryParse(frame, out FrameView came))
                return 0;
            string program = isOfNode ? GaleObject.TcPrivate : GaleObject.XdpPublic;
            (uint verdict, byte[] after) = rig.Run(program, frame);
            if (Verdict.Name(program, verdict) != Verdict.Redirect || came is not { Protocol: Tcp, Fragment: FragmentKind.None })
                return 0;
            FrameView left = FrameView.Parse(after);
            FrameSums.Transport(after, left).Should().Be(0xffff, $"{Convert.ToHexString(frame)} left as {Convert.ToHexString(after)}");
            return 1;
        }
    }

    private CookieRig Begin(bool ipv4 = true, int nodes = 2, int ports = 60_000, GaleConfigFlag flags = default)
    {
        World.SetUp(rig, nodes, slot => (ushort)(slot % nodes), flags: flags, ports: ports);
        rig.IgnoreWaits();
        Enable(rig);
        return new CookieRig(rig, World.Client(ipv4, 1));
    }

    public sealed class InXdp(PacketRig rig) : CookieFlowTests(rig), IClassFixture<PacketRig>;

    public sealed class InTc(TcPacketRig rig) : CookieFlowTests(rig), IClassFixture<TcPacketRig>;
}
