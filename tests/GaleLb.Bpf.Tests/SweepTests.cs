using System.Net;
using System.Runtime.InteropServices;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;
using GaleLb.State.Forwarding;

namespace GaleLb.Bpf.Tests;

/// <summary>
/// Tests gale_sweep. The time stamps in the tables are far from every timeout, so that the time that passes during a test does not matter.
/// </summary>
public sealed class SweepTests(PacketRig rig) : IClassFixture<PacketRig>
{
    private const uint HourMs = 3_600_000; // every state's timeout, as World has it
    private const uint LongAgo = 2 * HourMs;
    private const uint Lately = HourMs / 2;
    private static readonly GaleAddress Client = GaleAddress.From(IPAddress.Parse("192.0.2.7"));
    private static readonly GaleAddress Vip = GaleAddress.From(IPAddress.Parse("198.51.100.1"));
    private static readonly GaleAddress Source = GaleAddress.From(IPAddress.Parse("10.0.0.1"));
    private static readonly GaleAddress Node = GaleAddress.From(IPAddress.Parse("10.0.0.2"));

    [RootFact]
    public void Sweep_FlowIdleBeyondItsTimeout_DeletesItAndFreesItsPort()
    {
        Begin();
        Add(1, LongAgo);
        Sweep().Should().Be(new GaleSweep { Expired = 1 });
        Left().Should().Be(0);
        Add(1, Lately);
        Left().Should().Be(1);
    }

    [RootTheory]
    [InlineData(GaleFlowState.Established, 1, 0)]
    [InlineData(GaleFlowState.TimeWait, 0, 0)]
    [InlineData(GaleFlowState.SynReceived, 0, 1)]
    [InlineData(GaleFlowState.UdpOneWay, 0, 1)]
    public void Sweep_FlowWithinItsTimeout_StaysAndIsCounted(GaleFlowState state, ulong flows, ulong halfOpen)
    {
        Begin();
        Add(1, Lately, state);
        Sweep().Should().Be(new GaleSweep { Flows = flows, HalfOpen = halfOpen });
        Left().Should().Be(1);
    }

    [RootFact]
    public void Sweep_ClosedFlow_GoesByItsStatesTimeout()
    {
        Begin(closedMs: 1_000);
        Add(1, Lately, GaleFlowState.Closed);
        Add(2, Lately);
        Sweep().Should().Be(new GaleSweep { Expired = 1, Flows = 1 });
    }

    /// <summary>One side has sent its FIN, and the other one computes for a long time before it answers.</summary>
    [RootFact]
    public void Sweep_HalfClosedFlow_StaysAsLongAsAnOpenOne()
    {
        Begin(finMs: 1_000);
        Add(1, Lately, GaleFlowState.Fin);
        Add(2, LongAgo, GaleFlowState.Fin);
        Sweep().Should().Be(new GaleSweep { Expired = 1, Flows = 1 });
    }

    [RootTheory]
    [InlineData(GaleFlowState.Established, true)]
    [InlineData(GaleFlowState.Fin, true)]
    [InlineData(GaleFlowState.Udp, true)]
    [InlineData(GaleFlowState.UdpOneWay, true)]
    [InlineData(GaleFlowState.SynReceived, false)]
    [InlineData(GaleFlowState.TimeWait, false)]
    public void Sweep_ServicesWithAnIdleTimeout_ItAppliesToTheirOpenFlows(GaleFlowState state, bool applies)
    {
        const ushort Brief = 7, Patient = 8;
        Begin();
        rig.Map("idle_timeouts").Update((uint)Brief, Lately / 2);
        rig.Map("idle_timeouts").Update((uint)Patient, 2 * LongAgo);

        Add(1, Lately, state);
        Add(2, Lately, state, service: Brief);
        Sweep().Expired.Should().Be(applies ? 1ul : 0);
        Add(3, LongAgo, state, service: Patient);
        Sweep().Expired.Should().Be(applies ? 0 : 1ul);
    }

    [RootTheory]
    [InlineData(0u, true)]
    [InlineData(Lately / 4, false)]
    public void Idle_FlowHasTheIdOfAnotherService_GoesByTheServiceAtItsPort(uint ownTimeoutMs, bool stays)
    {
        const ushort Brief = 7, Own = 8;
        Begin();
        rig.Map("config").TryLookUp(0u, out GaleConfig config);
        rig.PutConfig(config with { OnNodeFailure = RefusalPolicy.Reset });
        rig.Map("idle_timeouts").Update((uint)Brief, Lately / 2);
        rig.Map("idle_timeouts").Update((uint)Own, ownTimeoutMs);
        rig.Map("services").Update(
            new GaleServiceKey { Address = Vip, Port = new Be16(80), Protocol = PacketBuilder.Tcp }, new GaleService { ServiceId = Own });
        Add(1, Lately, service: Brief);

        Sweep().Expired.Should().Be(stays ? 0 : 1ul);
        Add(2, Lately, service: Brief);
        EndIdle().Should().NotBeEmpty().And.AllBeEquivalentTo(stays ? GaleEndResult.Kept : GaleEndResult.Closed);
    }

    [RootTheory]
    [InlineData(GaleFlowState.Established, RefusalPolicy.Reset, true, true)]
    [InlineData(GaleFlowState.Fin, RefusalPolicy.Reset, true, true)]
    [InlineData(GaleFlowState.Fin, RefusalPolicy.Reset, false, false)]
    [InlineData(GaleFlowState.Established, RefusalPolicy.Drop, true, false)]
    [InlineData(GaleFlowState.Closed, RefusalPolicy.Reset, true, false)]
    [InlineData(GaleFlowState.Udp, RefusalPolicy.Reset, true, false)]
    public void Sweep_TimeoutHasJustPassed_KeepsConnectionsWhoseEndsAreToBeTold(
        GaleFlowState state, RefusalPolicy policy, bool hasPort, bool stays)
    {
        Begin();
        rig.Map("config").TryLookUp(0u, out GaleConfig config);
        rig.PutConfig(config with { OnNodeFailure = policy });
        Add(1, HourMs + 1_000, state);
        if (!hasPort)
            rig.Table.RemovePort(rig.Flows(halfOpen: false).Single(f => f.Flow.Direction == GaleFlowDirection.Reverse).Key);

        Sweep().Idle.Should().Be(stays ? 1u : 0);
        Left().Should().Be(stays ? 1 : 0);
    }

    [RootFact]
    public void Sweep_ServiceWasRemoved_CountsItsFlowsAndEndsSilentOnesSooner()
    {
        Begin(finMs: HourMs / 4, flags: GaleConfigFlag.Removed);
        Add(1, Lately);
        Add(2, HourMs / 8);
        Sweep().Should().Be(new GaleSweep { Expired = 1, Flows = 1, Removed = 1 });
        rig.Map("services").Update(
            new GaleServiceKey { Address = Vip, Port = new Be16(80), Protocol = PacketBuilder.Tcp }, new GaleService { ServiceId = 2 });
        Sweep().Should().Be(new GaleSweep { Flows = 1 });
    }

    [RootFact]
    public void Sweep_FlowWhosePortAnotherOneTook_LeavesThePortAlone()
    {
        Begin();
        Add(1, LongAgo, GaleFlowState.SynSent);
        GaleFlowKey port = rig.Flows(halfOpen: true).Single(f => f.Flow.Direction == GaleFlowDirection.Reverse).Key;
        rig.Table.RemovePort(port).Should().BeTrue();
        Add(1, Lately, clientPort: 2);
        Sweep().Should().Be(new GaleSweep { Orphans = 1, Flows = 1 });
        rig.Table.TryLookUpReverse(port, out GaleFlowKey client, out _).Should().BeTrue();
        client.SourcePort.Host.Should().Be(2);
    }

    [RootFact]
    public void Sweep_TimeStampAheadOfTheClock_IsNotOld()
    {
        Begin();
        Add(1, unchecked(0u - 30_000));
        Sweep().Should().Be(new GaleSweep { Flows = 1 });
    }

    [RootFact]
    public void Sweep_FullTable_ChecksEverySlot()
    {
        Begin();
        for (ushort port = 1; port <= 1_000; port++)
            Add(port, port % 2 == 0 ? LongAgo : Lately);
        Sweep().Should().Be(new GaleSweep { Flows = 500, Expired = 500 });
        Left().Should().Be(500);
    }

    /// <summary>Days may pass between the end of one process and the start of the next.</summary>
    [RootTheory]
    [InlineData(31_000, 0)]
    [InlineData((1u << 31) + HourMs, 0)]
    [InlineData(1_000, 1_000)]
    public void OpeningFlows_WhileNobodyHasSweptForHalfAMinute_TakesOutWhatIsOver(uint unattendedMs, int left)
    {
        Begin();
        for (ushort port = 1; port <= 500; port++)
            Add(port, LongAgo);
        rig.Map("sweep").Update(1u, new GaleSweep { AttendedMs = Stamp(unattendedMs) });

        // Four buckets of the table are checked for each new flow.
        for (int number = 0; number < rig.Table.Sets / 4; number++)
        {
            rig.Run(
                GaleObject.XdpPublic,
                PacketBuilder.Build(World.Client(ipv4: true, number), World.VipFour, PacketBuilder.Tcp, PacketBuilder.Syn));
        }

        rig.Flows(halfOpen: false).Should().HaveCount(left);
        rig.Flows(halfOpen: true).Should().HaveCount(2 * (int)(rig.Table.Sets / 4), "those stay");
    }

    private uint _now;

    private void Begin(uint closedMs = HourMs, uint finMs = HourMs, GaleConfigFlag flags = default)
    {
        World.SetUp(rig, 1, _ => 0, flags: flags);
        rig.Map("config").TryLookUp(0u, out GaleConfig config);
        config.TimeoutMs[(int)GaleFlowState.Closed] = closedMs;
        config.TimeoutMs[(int)GaleFlowState.Fin] = finMs;
        rig.PutConfig(config);
        _now = unchecked((uint)Environment.TickCount64);
    }

    private uint Stamp(uint age) => unchecked(_now - age);

    private int Left() =>
        (rig.Flows(halfOpen: false).Concat(rig.Flows(halfOpen: true))).Count(found => found.Flow.Direction == GaleFlowDirection.Forward);

    /// <summary>Processes the whole table once. Returns the counters, without the position.</summary>
    private GaleSweep Sweep()
    {
        rig.Map("sweep").Update(0u, default(GaleSweep));
        ulong end = (ulong)rig.Table.Sets << 5;
        GaleSweep walked;
        do
        {
            FlowSweeper.RunStep(rig.Program(GaleObject.Sweep), slots: 100);
            rig.Map("sweep").TryLookUp(0u, out walked);
        }
        while (walked.Next < end);
        return walked with { Next = 0 };
    }

    /// <summary>Asks gale_end to end each flow if it is idle.</summary>
    private List<GaleEndResult> EndIdle()
    {
        List<GaleEndResult> results = [];
        for (int set = 0; set < rig.Table.Sets; set++)
        {
            foreach (int slot in Enumerable.Range(0, GaleLimit.FlowSlots).Where(slot => rig.Table.At(set).Tag[slot] != 0))
            {
                byte[] frame = new byte[64];
                MemoryMarshal.Write(frame.AsSpan(14), new GaleEndRequest
                {
                    Slot = (uint)((set * FlowEnder.SlotsInSet) + slot),
                    Version = rig.Table.At(set).Slot[slot].Version,
                    OnlyIdle = 1,
                    IdleMs = uint.MaxValue,
                    KnownMs = uint.MaxValue,
                });
                results.Add((GaleEndResult)rig.Program(GaleObject.End).TestRun(frame, frame).ReturnValue);
            }
        }

        return results;
    }

    /// <param name="clientPort">The port itself, if not given.</param>
    private void Add(
        ushort port, uint age, GaleFlowState state = GaleFlowState.Established, ushort? clientPort = null, ushort service = 0)
        => rig.Table.Put(
        new GaleFlowKey
        {
            Source = Client,
            SourcePort = new Be16(clientPort ?? port),
            Destination = Vip,
            DestinationPort = new Be16(80),
            Protocol = PacketBuilder.Tcp,
        },
        new GaleFlow
        {
            Source = Source,
            SourcePort = new Be16(port),
            Destination = Node,
            DestinationPort = new Be16(8000),
            LastSeenMs = Stamp(age),
            State = state,
            ServiceId = service,
        });
}
