using System.Net;
using System.Runtime.InteropServices;
using GaleLb.DataPlane.Kernel;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.State.Blocks;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.Kernel;

/// <summary>Counters that take memory by use.</summary>
public sealed class CounterPagesTests
{
    private const ushort LastNode = GaleLimit.NodesMax - 1, LastService = GaleLimit.ServicesMax - 1;

    private static readonly ClientPrefix Client = new(IPAddress.Parse("10.71.0.0"), 24);

    private static readonly ForwardingTable Highest = Tables.Of(
        1, [Tables.Service(LastService, null, Lab.ServicePort, 5)], [Tables.Ring(5, LastNode)],
        [Tables.TwoNodes().Nodes[0] with { Index = new NodeIndex(LastNode) }]);

    [RootFact]
    public void HighestNumbers_TakeOnePageEach_AndCountOnAfterARestart()
    {
        using Lab lab = new();
        lab.StartServers();
        using (Start(lab, Highest))
            lab.Connect(Lab.VipOne, 3);

        using KernelDataPlane plane = Start(lab, Highest);
        lab.Connect(Lab.VipOne, 2);

        Connections(plane).Should().Be((5, 5));
        Pages(lab).Should().BeEquivalentTo("traffic_pages-63", "traffic_pages-79");
    }

    [RootFact]
    public void Block_BeyondTheFirstPage_IsCounted()
    {
        using Lab lab = new();
        ClientPrefix[] others =
            [.. Enumerable.Range(0, GaleLimit.BlockPage).Select(n => new ClientPrefix(new([9, 9, (byte)(n >> 8), (byte)n]), 32))];
        using KernelDataPlane plane = Start(lab, Highest with { Blocks = [.. others] });

        lab.Balancer.Do(() => plane.Apply(Highest with { Blocks = [.. others, Client] }));

        WaitForBlocked(lab, plane);
        others.Select(plane.ReadBlock).Should().OnlyContain(counter => counter.Packets == 0);
        Pages(lab).Should().Contain("block_pages-1");
        lab.Balancer.Do(() => plane.Apply(Highest));
        Pages(lab).Should().NotContainMatch("block*");
    }

    /// <summary>The frozen map stops the change at the moment in which the block would begin to drop packets.</summary>
    [RootFact]
    public void Block_BeforeItTakesEffect_HasItsCounter()
    {
        const int MapFreeze = 22;
        nint bpf = RuntimeInformation.ProcessArchitecture == Architecture.Arm64 ? 280 : 321;
        using Lab lab = new() { SharesPrograms = false };
        using KernelDataPlane plane = Start(lab, Highest);
        using BpfMap blocks = BpfMap.OpenPinned($"{lab.PinDirectory}/blocks");
        ((int)LibC.syscall(bpf, MapFreeze, [(uint)blocks.Fd.Number], sizeof(uint))).Should().Be(0);

        lab.Balancer.Do(() => Assert.Throws<DataPlaneException>(() => plane.Apply(Highest with { Blocks = [Client] })));

        Pages(lab).Should().Contain("block_pages-0");
    }

    [RootFact]
    public void Page_PinnedButUnknownToThePrograms_IsReplaced()
    {
        using Lab lab = new();
        lab.StartServers();
        Start(lab, Highest).Dispose();
        using (BpfMap directory = BpfMap.OpenPinned($"{lab.PinDirectory}/traffic_pages"))
            directory.Delete(63u).Should().BeTrue();

        using KernelDataPlane plane = Start(lab, Highest);
        lab.Connect(Lab.VipOne, 2);

        Connections(plane).Should().Be((2, 2));
    }

    [RootFact]
    public void NodesAndServices_ReplacedByOthers_GiveTheirPagesBack()
    {
        using Lab lab = new();
        using KernelDataPlane plane = Start(lab, Highest);

        lab.Balancer.Do(() => plane.Apply(Tables.TwoNodes(2)));

        Pages(lab).Should().BeEquivalentTo("traffic_pages-0", "traffic_pages-64");
        using BpfMap directory = BpfMap.OpenPinned($"{lab.PinDirectory}/traffic_pages");
        directory.TryLookUp(63u, out uint _).Should().BeFalse();
    }

    [RootFact]
    public void Page_CannotBeAdded_TheTableForwardsAndAWarningLastsUntilItCan()
    {
        using Lab lab = new();
        lab.StartServers();
        using KernelDataPlane plane = lab.StartDataPlane();
        DirectoryInfo obstacle = Directory.CreateDirectory($"{lab.PinDirectory}/traffic_pages-79");

        lab.Balancer.Do(() => plane.Apply(Highest));

        lab.Connect(Lab.VipOne, 3).Should().OnlyContain(answer => answer.StartsWith("node"));
        lab.Balancer.Do(() => plane.Status).Warnings.Texts().Should().ContainMatch("some packets are not counted*");
        obstacle.Delete();
        lab.Balancer.Do(() => plane.Apply(Highest));
        lab.Connect(Lab.VipOne, 2);
        Connections(plane).Should().Be((2, 2));
        lab.Balancer.Do(() => plane.Status).Warnings.Texts().Should().BeEmpty();
    }

    [RootFact]
    public void Node_WithoutAPage_DoesNotSeemIdle()
    {
        using Lab lab = new();
        using KernelDataPlane plane = lab.StartDataPlane();
        DirectoryInfo obstacle = Directory.CreateDirectory($"{lab.PinDirectory}/traffic_pages-63");

        IsInUse().Should().BeTrue();
        obstacle.Delete();
        IsInUse().Should().BeFalse();

        bool IsInUse()
        {
            lab.Balancer.Do(() => plane.Apply(Highest));
            return plane.ReadActivity(new HashSet<string> { Highest.Nodes[0].Key }).Values.Single().HasConnections;
        }
    }

    private static KernelDataPlane Start(Lab lab, ForwardingTable table)
    {
        KernelDataPlane plane = lab.StartDataPlane();
        lab.Balancer.Do(() => plane.Apply(table));
        return plane;
    }

    private static void WaitForBlocked(Lab lab, KernelDataPlane plane)
    {
        using IDisposable client = lab.Begin(1)[0];
        Wait.Until(() => plane.ReadBlock(Client).Packets > 0, "a counted packet of the blocked client");
    }

    private static (ulong Node, ulong Service) Connections(KernelDataPlane plane) =>
        (plane.ReadCounters().Nodes.Single().Traffic.Connections, plane.ReadServiceCounters().Single().Traffic.Connections);

    private static IEnumerable<string?> Pages(Lab lab) => Directory.GetFiles(lab.PinDirectory, "*_pages-*").Select(Path.GetFileName);
}
