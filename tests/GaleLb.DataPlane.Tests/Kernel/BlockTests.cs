using System.Net;
using GaleLb.DataPlane.Kernel;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.State.Blocks;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;

namespace GaleLb.DataPlane.Tests.Kernel;

/// <summary>Tests blocked clients, from the forwarding table to the packet.</summary>
public sealed class BlockTests
{
    private static readonly ForwardingTable Open = Tables.TwoNodes();
    private static readonly ForwardingTable Blocked = Tables.TwoNodes(2) with
    {
        Blocks = [new ClientPrefix(IPAddress.Parse("10.71.0.0"), 24)],
    };

    [RootFact]
    public void Connections_OfABlockedClient_AreRefusedUntilItIsUnblocked()
    {
        using Lab lab = new();
        lab.StartServers();
        using KernelDataPlane plane = Start(lab);
        lab.Connect(Lab.VipOne, 5).Should().OnlyContain(a => a.StartsWith("node"));

        lab.Balancer.Do(() => plane.Apply(Blocked)).Operations.Should().Be(2);
        lab.Connect(Lab.VipOne, 1, timeoutSeconds: 2).Should().Equal("TimedOut");
        ulong dropped = plane.ReadCounters().Reasons.Single(r => r.Reason == "drop_blocked").Packets;
        dropped.Should().BeGreaterThan(0);
        plane.ReadBlock(Blocked.Blocks[0]).Packets.Should().BeGreaterThanOrEqualTo(dropped);

        lab.Balancer.Do(() => plane.Apply(Open with { Index = new LogIndex(3) })).Operations.Should().Be(2);
        lab.Connect(Lab.VipOne, 5).Should().OnlyContain(a => a.StartsWith("node"));
    }

    [RootFact]
    public void Connections_WhileAnotherClientIsBlocked_GoOn()
    {
        using Lab lab = new();
        lab.StartServers();
        using KernelDataPlane plane = Start(lab);

        lab.Balancer.Do(() => plane.Apply(Blocked with { Blocks = [new ClientPrefix(IPAddress.Parse("10.71.0.3"), 32)] }));

        lab.Connect(Lab.VipOne, 5).Should().OnlyContain(a => a.StartsWith("node"));
    }

    [RootFact]
    public void Blocks_OfAProcessThatCrashed_HoldBeforeTheNextOneHasATable()
    {
        using Lab lab = new();
        lab.StartServers();
        KernelDataPlane crashed = Start(lab);
        lab.Balancer.Do(() => crashed.Apply(Blocked));
        crashed.Dispose();

        using KernelDataPlane plane = lab.StartDataPlane();

        lab.Connect(Lab.VipOne, 1, timeoutSeconds: 2).Should().Equal("TimedOut");
        lab.Balancer.Do(() => plane.Apply(Blocked)).Operations.Should().Be(0, "the maps hold the table already");
    }

    private static KernelDataPlane Start(Lab lab)
    {
        KernelDataPlane plane = lab.StartDataPlane();
        lab.Balancer.Do(() => plane.Apply(Open));
        Wait.Until(() => lab.Balancer.Do(() => plane.Status).NextHops.All(h => h.Resolved), "both nodes resolved");
        return plane;
    }
}
