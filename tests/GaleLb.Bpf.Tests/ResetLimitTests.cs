using System.Diagnostics;
using System.Net;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Layout;

namespace GaleLb.Bpf.Tests;

/// <summary>Limits the resets for segments without a flow, which anybody can forge.</summary>
public sealed class ResetLimitTests(PacketRig rig) : IClassFixture<PacketRig>
{
    private const int PerSecond = 1_000, RepeatedPerSecond = 250, Repeat = 20_000;

    [RootTheory]
    [InlineData(true)]
    [InlineData(false)]
    public void Resets_ForOneSegmentOfManySenders_AreLimited(bool ipv4)
    {
        using OneCpu cpu = new();
        World.SetUp(rig, 1, _ => 0);
        Stopwatch watch = Stopwatch.StartNew();

        int resets = Enumerable.Range(0, Repeat).Count(n => IsReset(World.Client(ipv4, n)));

        // A few segments look like repeated ones.
        resets.Should().BeInRange(PerSecond, (int)(PerSecond * (1.1 + watch.Elapsed.TotalSeconds)));
    }

    [RootFact]
    public void Resets_ForOneConnection_AreLimited()
    {
        using OneCpu cpu = new();
        World.SetUp(rig, 1, _ => 0);
        Stopwatch watch = Stopwatch.StartNew();

        int resets = Enumerable.Range(0, Repeat).Count(_ => IsReset(World.Client(true, 1)));

        resets.Should().BeInRange(PerSecond, (int)((PerSecond + RepeatedPerSecond) * (1.1 + watch.Elapsed.TotalSeconds)));
    }

    /// <summary>As after a failover without copies. The connections are those of one proxy.</summary>
    [RootFact]
    public void Connections_AllLostAtOnce_AreResetAtTheirSecondSegment()
    {
        using OneCpu cpu = new();
        World.SetUp(rig, 1, _ => 0);
        IPAddress proxy = World.Client(true, 1).Address;
        IEnumerable<IPEndPoint> clients = Enumerable.Range(1024, Repeat).Select(port => new IPEndPoint(proxy, port));

        clients.Where(client => !IsReset(client) && !IsReset(client)).Should().BeEmpty();
    }

    private bool IsReset(IPEndPoint client)
    {
        IPEndPoint service = World.Vip(client.AddressFamily == World.VipFour.AddressFamily);
        uint verdict = rig.Run(GaleObject.XdpPublic, PacketBuilder.Build(client, service, PacketBuilder.Tcp, PacketBuilder.Ack)).Verdict;
        return Verdict.Name(GaleObject.XdpPublic, verdict) == Verdict.Redirect;
    }
}
