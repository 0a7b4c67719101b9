using System.Net.Sockets;
using GaleLb.DataPlane.Copies;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Kernel;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.Flows;

/// <summary>
/// Tests which idle connections the kernel ends. Their time stamps are set back, and the sweeper is stopped, so that no time matters.
/// </summary>
public sealed class IdleFlowsTests : IDisposable
{
    private const uint TimeoutMs = 3_600_000, Lately = TimeoutMs / 2, LongAgo = 2 * TimeoutMs, Ever = uint.MaxValue;
    private static readonly GaleAddress Source = GaleAddress.From(Lab.PrivateOne);
    private readonly Lab _lab = new();

    private static uint NowMs => MonotonicClock.Milliseconds(TimeProvider.System);

    public void Dispose() => _lab.Dispose();

    [RootTheory]
    [InlineData(false, true)]
    [InlineData(true, false)]
    public void TryEnd_ConnectionWithoutCopies_ResetsBothEndsUnlessAPacketHasCome(bool isIPv6, bool hasSourceNat)
    {
        _lab.StartServers();
        using KernelDataPlane plane = Start(_lab.Options(XdpMode.Tc) with { SourceNat = hasSourceNat });
        _lab.Nodes[0].Ip([$"route add {Lab.ClientOne} via {Lab.PrivateOne}", $"route add {Lab.ClientOneSix} via {Lab.PrivateOneSix}"]);
        NodeRow only = isIPv6 ? Tables.Node(0, Lab.NodeOneSix, generation: 2) : Tables.Node(0, Lab.NodeOne);
        ServiceRow service = Tables.Service(Service, isIPv6 ? Lab.VipSix : Lab.VipOne, Lab.ServicePort, ring: 1);
        _lab.Balancer.Do(() => plane.Apply(Tables.Of(2, [service], [Tables.Ring(1, 0)], [only])));
        Wait.Until(() => _lab.Balancer.Do(() => plane.Status).NextHops.All(hop => hop.Resolved), "the node is resolved");
        using FlowTable table = Table();
        using TcpClient connection = _lab.Open(service.Address);
        Take(plane).Should().BeEmpty();
        IReadOnlyList<IdleFlow> idle = [];
        Wait.Until(() => (idle = AgeAndTake()).Count == 1, "the connection is idle");
        Lab.Exchange(connection);
        plane.Idle.TryEnd(idle[0], Ever, Ever).Should().BeFalse();

        // A delayed acknowledgement is a packet too.
        Wait.Until(() => AgeAndTake() is [var flow] && plane.Idle.TryEnd(flow, Ever, Ever), "the connection is ended");

        connection.Client.Invoking(socket => socket.Receive(new byte[1])).Should().Throw<SocketException>()
            .Which.SocketErrorCode.Should().Be(SocketError.ConnectionReset);
        Wait.Until(() => _lab.Nodes.All(node => node.Run("ss", "-Htn", "state", "established").Length == 0), "the node is told");

        IReadOnlyList<IdleFlow> AgeAndTake()
        {
            for (int slot = 0; slot < table.Sets * GaleLimit.FlowSlots; slot++)
                table.At(slot / GaleLimit.FlowSlots).Slot[slot % GaleLimit.FlowSlots].LastSeenMs = NowMs - LongAgo;
            return Take(plane);
        }
    }

    [RootFact]
    public void TryEnd_WithCopies_NeedsTheSourceAddressAndTheSilenceOfAllReplicas()
    {
        using KernelDataPlane plane = Start(_lab.Options(XdpMode.Tc) with { CopyFlows = true });
        FlowCopier copier = (FlowCopier)plane.Copier!;
        copier.Insert([Flow(1, LongAgo), Flow(2, LongAgo, GaleFlowState.Fin), Flow(3, Lately)], copied: 1);
        Take(plane).Should().BeEmpty("another replica has the source address");
        copier.Hold([Source], TimeSpan.MaxValue);
        IdleFlow[] idle = [.. Take(plane).OrderBy(flow => flow.Key.SourcePort.Host)];
        idle.Should().HaveCount(2);

        plane.Idle.TryEnd(idle[0], idleMs: Lately, Ever).Should().BeFalse();
        plane.Idle.TryEnd(idle[1], Ever, knownMs: Lately).Should().BeFalse();
        plane.Idle.TryEnd(idle[1] with { Version = idle[1].Version - 2 }, Ever, Ever).Should().BeFalse("that flow was evicted");
        Take(plane).Should().Equal([idle[1]], "the packet at another replica counts here too");
        copier.Hold([], TimeSpan.MaxValue);
        plane.Idle.TryEnd(idle[1], Ever, Ever).Should().BeFalse("the source address has moved");
        copier.Hold([Source], TimeSpan.MaxValue);
        plane.Idle.TryEnd(idle[1], LongAgo, LongAgo).Should().BeTrue();
    }

    [RootFact]
    public void ReadIdleMs_ReportsAreOlderThanAPacketHere_ReturnsTheTimeOfThePacket()
    {
        using KernelDataPlane plane = Start(_lab.Options(XdpMode.Tc) with { CopyFlows = true });
        FlowRecord seen = Flow(1, Lately);
        plane.Copier!.Insert([seen], copied: 0);
        plane.Copier.Insert([Flow(1, LongAgo), Flow(1, LongAgo)], copied: 1);

        uint[] idleMs = plane.Idle.ReadIdleMs([seen.Key, Flow(2, 0).Key]);

        idleMs[0].Should().BeInRange(Lately, NowMs - seen.Flow.LastSeenMs);
        idleMs[1].Should().Be(Ever);
    }

    [RootFact]
    public void Take_MoreThanTheLimit_ReturnsTheRestNext()
    {
        const int Count = IIdleFlows.TakenMax + 1_000;
        using KernelDataPlane plane = Start(_lab.Options(XdpMode.Tc) with { EstablishedFlows = 32768 });
        using FlowTable table = Table();
        foreach (FlowRecord flow in Enumerable.Range(1, Count).Select(port => Flow((ushort)port, LongAgo)))
            table.Put(flow.Key, flow.Flow);

        IReadOnlyList<IdleFlow> first = Take(plane);

        first.Count.Should().BeLessThanOrEqualTo(IIdleFlows.TakenMax);
        first.Concat(plane.Idle.Take()).DistinctBy(flow => flow.Slot).Count().Should().Be(Count);
        plane.Idle.HasCandidates.Should().BeFalse();
    }

    private static IReadOnlyList<IdleFlow> Take(KernelDataPlane plane)
    {
        ((IdleFlows)plane.Idle).Mark(0, int.MaxValue);
        return plane.Idle.Take();
    }

    private static FlowRecord Flow(ushort port, uint idleMs, GaleFlowState state = GaleFlowState.Established) => new(
        new GaleFlowKey
        {
            Source = GaleAddress.From(Lab.ClientOne),
            SourcePort = new Be16(port),
            Destination = GaleAddress.From(Lab.VipOne),
            DestinationPort = new Be16(Lab.ServicePort),
            Protocol = (byte)Protocol.Tcp,
        },
        new GaleFlow
        {
            Source = Source,
            SourcePort = new Be16(port),
            Destination = GaleAddress.From(Lab.NodeOne),
            DestinationPort = new Be16(Lab.TargetPort),
            NodeGeneration = 1,
            ServiceId = Service,
            State = state,
            LastSeenMs = NowMs - idleMs,
            CreatedMs = NowMs - LongAgo,
        });

    private static ushort Service { get; } = Tables.TwoNodes().Services[0].Id.Value;

    private KernelDataPlane Start(DataPlaneOptions options)
    {
        KernelDataPlane plane = _lab.StartAndApply(
            options with { Timeouts = new FlowTimeoutOptions { Established = TimeSpan.FromMilliseconds(TimeoutMs) } });
        plane.Sweeper.Stop();
        return plane;
    }

    private FlowTable Table()
    {
        using BpfMap config = BpfMap.OpenPinned($"{_lab.PinDirectory}/config");
        config.TryLookUp(0u, out GaleConfig settings).Should().BeTrue();
        return FlowTable.OpenPinned(_lab.PinDirectory, settings.FlowSeed);
    }
}
