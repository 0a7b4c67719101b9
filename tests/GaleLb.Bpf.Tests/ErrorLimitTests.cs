using System.Diagnostics;
using System.Net;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;

namespace GaleLb.Bpf.Tests;

/// <summary>Limits the number of ICMP errors for a client that ignores them.</summary>
public sealed class ErrorLimitTests(PacketRig rig) : IClassFixture<PacketRig>
{
    [RootTheory]
    [InlineData(true, GaleReason.AnsweredTooBig, 250)]
    [InlineData(false, GaleReason.AnsweredTooBig, 250)]
    [InlineData(true, GaleReason.UnreachableSent, 50)]
    [InlineData(false, GaleReason.UnreachableSent, 50)]
    public void Errors_ToOneSender_AreLimitedAndOthersGetTheirs(bool ipv4, GaleReason answer, int perSecond)
    {
        World.SetUp(rig, 1, _ => 0);
        if (answer == GaleReason.UnreachableSent)
        {
            rig.Map("services").Update(
                new GaleServiceKey
                {
                    Address = GaleAddress.From(World.Vip(ipv4).Address),
                    Port = new Be16(80),
                    Protocol = PacketBuilder.Udp,
                },
                new GaleService { Ring = GaleLimit.RingNone, ServiceId = 1 });
        }

        ulong before = rig.Counters()[answer].Packets;
        Stopwatch watch = Stopwatch.StartNew();
        for (int n = 0; n < 4 * perSecond * BpfObject.PossibleCpus; n++)
            Send(World.Client(ipv4, 1));
        double seconds = watch.Elapsed.TotalSeconds;
        ulong sent = rig.Counters()[answer].Packets - before;

        // Each CPU has its own limit, and this thread may move to another CPU.
        sent.Should().BeInRange((ulong)perSecond, (ulong)((perSecond * (1 + seconds) + 2) * BpfObject.PossibleCpus));
        Send(ipv4 ? IPEndPoint.Parse("192.0.2.9:5000") : IPEndPoint.Parse("[2001:db8:9::9]:5000"))
            .Should().Be(Verdict.Redirect, "another sender has its own");
    }

    /// <summary>Sends a datagram that is too big for the network of its node, or whose service has no node.</summary>
    private string Send(IPEndPoint client) => Verdict.Name(
        GaleObject.XdpPublic,
        rig.Run(
            GaleObject.XdpPublic,
            PacketBuilder.Build(
                client, World.Vip(client.Address.AddressFamily == System.Net.Sockets.AddressFamily.InterNetwork), PacketBuilder.Udp,
                payload: new byte[1_480])).Verdict);
}
