using System.Net;
using System.Runtime.InteropServices;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Connections;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.State.Forwarding;
using static GaleLb.Bpf.Tests.Support.CookieRig;
using static GaleLb.Bpf.Tests.Support.PacketBuilder;

namespace GaleLb.Bpf.Tests.Cookies;

/// <summary>A connection with a cookie counts like any other, and its client is prompted while it waits.</summary>
public sealed class CookiePolicyTests(PacketRig rig) : IClassFixture<PacketRig>
{
    private int _port = 3_000;

    [RootFact]
    public void ClientLimit_WithParallelCookies_AdmitsOnlySoMany()
    {
        new PolicyRig(rig).Begin(new GaleServicePolicy { Flags = GaleServiceFlag.ClientLimits, ClientConnections = 2 }, [1]);
        Enable(rig);
        CookieRig[] clients = [Next(), Next(), Next(), Next()];
        Array.ForEach(clients, client => client.GetCookie());
        Array.ForEach(clients[..3], client => client.Acknowledge());

        clients[..3].Select(client => client.Accept() is not null).Should().Equal(true, true, false);

        foreach ((CookieRig client, ParsedFrame reset) in clients[2..].Zip([clients[2].Probe()!, clients[3].Acknowledge()!]))
            (reset.TcpFlags, reset.Sequence).Should().Be((Rst, client.Cookie + 1));
    }

    [RootFact]
    public void NodeLimit_ThatACookieHasReached_LetsTheNextClientWaitUntilThereIsRoom()
    {
        World.SetUp(rig, 1, _ => 0, flags: GaleConfigFlag.Limits);
        Enable(rig);
        using (BpfMappedArray limits = rig.Map("node_limits").MapMemory())
            limits.Bytes.Clear();
        rig.Map("node_limits").Update(0u, new GaleNodeLimit { Limit = 1 });
        WaitingClients waiting = new(rig.Floods);
        CookieRig first = Next().Open(), second = Next();
        second.GetCookie();

        second.Acknowledge().Should().BeNull();
        second.Acknowledge().Should().BeNull();
        first.FromNode(Rst, NodeFirst, 0);

        waiting.FindPrompts(rig.Table, TimeSpan.Zero);
        waiting.FindPrompts(rig.Table, TimeSpan.FromSeconds(1)).Should().ContainSingle().Which.Destination.Should().Be(second.Client);
        second.Acknowledge()!.TcpFlags.Should().Be(Syn);
    }

    [RootFact]
    public void Persistence_OfClientsWithCookies_KeepsTheirNode()
    {
        ChoiceRig choice = new(rig);
        choice.Begin(ForwardingMode.L4, GaleServiceExtra.Persistence | GaleServiceExtra.Turns);
        Enable(rig);

        IPEndPoint node = Next().Open().AtNode.Destination;

        using (BpfMappedArray clients = rig.Map("client_nodes").MapMemory())
        {
            MemoryMarshal.Cast<byte, ulong>(clients.Bytes)[..(8 << 16)].ToArray().Where(word => word != 0)
                .Should().ContainSingle().Which.Should().Match(word => (word & (1 << 14)) != 0, "the client is confirmed");
        }

        Next().Open().AtNode.Destination.Should().Be(node);
        new CookieRig(rig, choice.From(2)).Open().AtNode.Destination.Should().NotBe(node);
    }

    [RootFact]
    public void Log_DuringAFlood_HasOneRecordForEachConnectionAndNoneForCookies()
    {
        using RecordRig records = new(rig);
        Enable(rig);
        Next().GetCookie();
        CookieRig client = Next().Open();

        client.FromClient(Fin | Ack, First, client.Cookie + 1);
        client.FromNode(Fin | Ack, NodeFirst, First + 1);
        records.Expire();

        records.Take().Should().ContainSingle().Which.End.Should().Be(ConnectionEnd.ClientClosed);
    }

    [RootFact]
    public void Prompts_ForAClientWhoseNodeIsSilent_SlowDownAndEndAfterTheCookie()
    {
        World.SetUp(rig, 1, _ => 0);
        Enable(rig);
        WaitingClients waiting = new(rig.Floods);
        CookieRig client = Next();
        client.GetCookie();
        waiting.IsIdle.Should().BeTrue();
        client.Acknowledge();

        (int Second, EmptySegment Prompt)[] prompts =
            [.. Enumerable.Range(0, 100).SelectMany(at => waiting.FindPrompts(rig.Table, TimeSpan.FromSeconds(at)), (at, p) => (at, p))];

        prompts.Select(prompt => prompt.Second).Should().Equal(1, 2, 4, 8, 15, 35);
        prompts[0].Prompt.Should().Be(
            new EmptySegment(client.Vip, client.Client, Ack) { Sequence = client.Cookie, Acknowledged = First, Window = 0 });
        waiting.IsIdle.Should().BeTrue();
    }

    [RootTheory]
    [InlineData(false, false, 1)]
    [InlineData(true, false, 1)]
    [InlineData(false, true, 1)]
    [InlineData(true, true, 0)]
    public void Prompts_ForAnOpenConnection_EndWhenBothEndsHaveSpoken(bool clientSpeaks, bool nodeSpeaks, int prompts)
    {
        World.SetUp(rig, 1, _ => 0);
        Enable(rig);
        WaitingClients waiting = new(rig.Floods);
        CookieRig client = Next().Open();
        if (clientSpeaks)
            client.Acknowledge();
        if (nodeSpeaks)
            client.FromNode(Ack, NodeFirst, First, length: 5);

        waiting.FindPrompts(rig.Table, TimeSpan.Zero);

        waiting.FindPrompts(rig.Table, TimeSpan.FromSeconds(1)).Should().HaveCount(prompts);
    }

    /// <summary>All have the same address.</summary>
    private CookieRig Next() => new(rig, new IPEndPoint(World.Client(ipv4: true, 1).Address, _port++));
}
