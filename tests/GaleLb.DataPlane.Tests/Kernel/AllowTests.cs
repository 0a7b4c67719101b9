using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane.Kernel;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.State.Blocks;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.Kernel;

/// <summary>Tests services that are for some networks of clients only, from the forwarding table to the packet.</summary>
public sealed class AllowTests
{
    private static readonly ClientPrefix Clients = new(IPAddress.Parse("10.71.0.0"), 24), Others = new(IPAddress.Parse("10.72.0.0"), 24);

    [RootTheory]
    [InlineData(XdpMode.Native)]
    [InlineData(XdpMode.Tc)]
    public void Connections_OfAClient_ReachTheServiceWhileItsNetworkIsAllowed(XdpMode mode)
    {
        using Lab lab = new();
        lab.StartServers();
        using KernelDataPlane plane = lab.StartDataPlane(lab.Options(mode));
        lab.Balancer.Do(() => plane.Apply(Table(1, Clients, Others)));
        Wait.Until(() => lab.Balancer.Do(() => plane.Status).NextHops.All(h => h.Resolved), "both nodes resolved");
        lab.Connect(Lab.VipOne, 5).Should().OnlyContain(a => a.StartsWith("node"));

        lab.Balancer.Do(() => plane.Apply(Table(2, Others))).Operations.Should().Be(1);
        lab.Connect(Lab.VipOne, 1, timeoutSeconds: 2).Should().Equal("TimedOut");
        plane.ReadCounters().Reasons.Single(r => r.Reason == "drop_not_allowed").Packets.Should().BePositive();

        lab.Balancer.Do(() => plane.Apply(Table(3)));
        lab.Connect(Lab.VipOne, 5).Should().OnlyContain(a => a.StartsWith("node"));
    }

    [RootFact]
    public void Networks_OfAProcessThatCrashed_HoldForTheNextOne()
    {
        using Lab lab = new();
        lab.StartServers();
        KernelDataPlane crashed = lab.StartDataPlane();
        lab.Balancer.Do(() => crashed.Apply(Table(1, Others)));
        crashed.Dispose();

        using KernelDataPlane plane = lab.StartDataPlane();

        lab.Connect(Lab.VipOne, 1, timeoutSeconds: 2).Should().Equal("TimedOut");
        lab.Balancer.Do(() => plane.Apply(Table(1, Others))).Operations.Should().Be(0, "the maps hold the table already");
    }

    private static ForwardingTable Table(ulong index, params ImmutableArray<ClientPrefix> allow)
    {
        ForwardingTable table = Tables.TwoNodes(index);
        return table.With(d => d with { Allow = allow });
    }
}
