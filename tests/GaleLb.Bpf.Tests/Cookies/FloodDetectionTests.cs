using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;
using static GaleLb.Bpf.Tests.Support.CookieRig;
using static GaleLb.Bpf.Tests.Support.PacketBuilder;

namespace GaleLb.Bpf.Tests.Cookies;

/// <summary>When cookies begin and end. Each wave of SYNs takes all ports of one node.</summary>
public sealed class FloodDetectionTests(PacketRig shared) : IClassFixture<PacketRig>
{
    private const int Ports = 400;

    private PacketRig _rig = shared;
    private int _clients;

    private static uint NowMs => MonotonicClock.Milliseconds(TimeProvider.System);

    private ulong Sent => _rig.Floods.ReadCounts(Service).Sent;

    [RootTheory]
    [InlineData(900, true)]
    [InlineData(1_500, true)]
    [InlineData(2_500, false)]
    public void Syns_ThatEvictAbandonedHandshakes_GetCookiesIfThoseAreRecent(uint pauseMs, bool getCookies)
    {
        Begin();
        Wave(Ports, nodeAnswers: true);
        _rig.Age(pauseMs);

        Wave(Ports, nodeAnswers: true);

        Sent.Should().BeInRange(getCookies ? Ports - 128u : 0, getCookies ? Ports - 128u : 0);
    }

    [RootFact]
    public void Syns_ThatFillTheTableButNotThePorts_GetCookies()
    {
        using PacketRig small = _rig = PacketRig.Load(flowSets: 16);
        Begin(ports: 60_000);
        Wave(2_000, nodeAnswers: true);
        Sent.Should().Be(0);
        _rig.Age(900);

        Wave(Ports, nodeAnswers: true);

        Sent.Should().BePositive();
    }

    /// <summary>A flood from one address has only 65,536 ports. It repeats each so soon that its handshakes never look abandoned.</summary>
    [RootTheory]
    [InlineData(1_000, false)]
    [InlineData(2_500, true)]
    public void Syns_ThatRenewTheHandshakesAtAllPorts_StartCookiesWhoseClientsGetThesePorts(uint sinceMs, bool isFlood)
    {
        Begin(ports: 16);
        List<CookieRig> forged = Wave(16, nodeAnswers: true);
        _rig.Age(sinceMs);
        foreach (CookieRig one in forged)
        {
            one.FromClient(Syn, First - 1, 0);
            one.Accept();
        }

        Wave(2, nodeAnswers: true).Should().BeEmpty();

        Sent.Should().Be(isFlood ? 1u : 0);
        CookieRig client = new(_rig, World.Client(ipv4: true, _clients++));
        client.GetCookie();
        (client.Acknowledge()?.TcpFlags).Should().Be(isFlood ? Syn : null);
    }

    /// <summary>More distant clients come at once than there are ports. Those without a port repeat their SYN after a second.</summary>
    [RootFact]
    public void Burst_OfRealClients_GetsNoCookies()
    {
        Begin();
        for (int round = 0; round < 3; round++)
        {
            List<CookieRig> answered = Wave(3 * Ports, nodeAnswers: true);
            answered.Count.Should().BeGreaterThan(Ports / 2);
            _rig.Age(600);
            Wave(Ports, nodeAnswers: false);
            foreach (CookieRig client in answered)
            {
                client.FromClient(Fin | Ack, First, NodeFirst)!.TcpFlags.Should().Be(Fin | Ack);
                client.FromNode(Fin | Ack, NodeFirst, First + 1);
            }

            _rig.Age(3_100);
        }

        Sent.Should().Be(0);
    }

    [RootFact]
    public void Syns_ToADeadNode_GetNoCookies()
    {
        Begin();
        for (int round = 0; round < 4; round++)
        {
            Wave(2 * Ports, nodeAnswers: false).Count.Should().BeGreaterThan(Ports / 2);
            _rig.Age(900);
        }

        Sent.Should().Be(0);
    }

    [RootFact]
    public void Flood_OfAServiceWithoutCookies_GetsNone()
    {
        Begin();
        new ChoiceRig(_rig).Change(service => service with { Extras = GaleServiceExtra.None });
        SetFlooded(_rig, true);

        Wave(10, nodeAnswers: true).Should().HaveCount(10);

        Flood(_rig).SentMs.Should().Be(0, "it accepts none either");
    }

    /// <summary>The cookies count for two seconds, and the flood was last seen five seconds ago.</summary>
    [RootTheory]
    [InlineData(4_000, 0, true)]
    [InlineData(1_000, 0, false)]
    [InlineData(4_000, 3_000, false)]
    public void Cookies_ThatAreNotAcknowledged_ProlongTheFloodFromAThousandASecond(uint sent, uint accepted, bool goesOn)
    {
        Begin();
        using OneCpu cpu = new();
        ref GaleFlood flood = ref Flood(_rig);
        uint seenMs = flood.FloodedMs = (NowMs - 5_000) | 1;
        flood.ReviewedMs = NowMs - 2_000;
        foreach (ref GaleCookieCounts counts in flood.Counts)
            (counts.Sent, counts.Accepted) = (sent / 512 * 64, accepted / 8);

        Wave(1, nodeAnswers: false).Should().BeEmpty();

        (flood.FloodedMs != seenMs).Should().Be(goesOn);
    }

    [RootFact]
    public void Syn_TenSecondsAfterTheFlood_GoesToANode()
    {
        Begin();
        Flood(_rig).FloodedMs = (NowMs - 10_100) | 1;

        Wave(1, nodeAnswers: true).Should().ContainSingle();

        Flood(_rig).FloodedMs.Should().Be(0, "the time stamp must not wrap around");
    }

    private void Begin(int ports = Ports)
    {
        World.SetUp(_rig, 1, _ => 0, ports: ports);
        _rig.IgnoreWaits();
        Enable(_rig);
    }

    /// <summary>Sends the SYNs of new clients, and returns those whose SYN has reached the node.</summary>
    private List<CookieRig> Wave(int count, bool nodeAnswers)
    {
        List<CookieRig> reached = [];
        for (int n = 0; n < count; n++)
        {
            // On a busy machine, a wave may take longer than the second in which evictions count.
            if (Flood(_rig).CountedMs != 0)
                Flood(_rig).CountedMs = NowMs - 100;
            CookieRig client = new(_rig, World.Client(ipv4: true, _clients++));
            if (client.FromClient(Syn, First - 1, 0)?.TcpFlags != Syn)
                continue;
            reached.Add(client);
            if (nodeAnswers)
                client.Accept();
        }

        return reached;
    }
}
