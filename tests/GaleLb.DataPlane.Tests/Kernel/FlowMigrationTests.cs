using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Kernel;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Pins;
using GaleLb.DataPlane.Programs;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.Kernel;

/// <summary>Tests a restart with a different size of the flow table.</summary>
public sealed class FlowMigrationTests
{
    private const byte Tcp = 6;
    private const byte Udp = 17;

    /// <summary>After this time, a new connection may take the port of one in TIME_WAIT.</summary>
    private const uint ReuseMs = 3_000;

    [RootTheory]
    [InlineData(XdpMode.Native)]
    [InlineData(XdpMode.Tc)]
    public void Restart_WithOtherSizes_LosesNoConnection(XdpMode mode)
    {
        using Lab lab = new();
        lab.StartServers();
        KernelDataPlane plane = StartAndApply(lab, lab.Options(mode));
        using TcpClient connection = lab.Open();
        using CancellationTokenSource end = new();
        Task exchange = Task.Run(() =>
        {
            while (!end.IsCancellationRequested)
                Lab.Exchange(connection);
        });

        foreach (uint size in (uint[])[1024, 100_000, 2048])
        {
            plane.Dispose();
            plane = lab.StartDataPlane(lab.Options(mode) with { EstablishedFlows = size, HalfOpenFlows = 1024 });
            lab.Balancer.Do(() => plane.Apply(Tables.TwoNodes())).Operations.Should().Be(0, "all but the flows is as it was");
            lab.Balancer.Do(() => plane.ListFlows(FlowFilter.Everything, 10)).Should().ContainSingle().Which.State
                .Should().Be("established");
            lab.Balancer.Do(() => plane.Status).Warnings.Texts().Should().BeEmpty();
            using BpfMap pinned = BpfMap.OpenPinned($"{lab.PinDirectory}/{FlowTable.Buckets}");
            pinned.Info.MaxEntries.Should().Be(FlowTable.SetsFor(size, 1024));
        }

        end.Cancel();
        exchange.Wait();
        lab.Connect(Lab.VipOne, 10).Should().OnlyContain(a => a.StartsWith("node"));
        Directory.GetFiles(lab.PinDirectory).Should().NotContain(p => p.EndsWith("_new"));
        lab.Balancer.Do(plane.Stop);
        Directory.Exists(lab.PinDirectory).Should().BeFalse();
    }

    /// <summary>
    /// Releases that used XDP are replaced by ones that use TC. The rest of a start takes a second on a busy machine: connections are
    /// opened meanwhile.
    /// </summary>
    [RootFact]
    public void Restart_InTcAfterXdpWithOtherSizes_OpensConnectionsAsSoonAsTheFlowsHaveMoved()
    {
        using Lab lab = new();
        lab.StartServers();
        StartAndApply(lab, lab.Options(XdpMode.Native)).Dispose();
        int starting = 0;
        bool moves = false;
        string[] answers = [];
        HeardTime time = new(() =>
        {
            if (Environment.CurrentManagedThreadId != starting || answers.Length > 0)
                return;
            if (File.Exists($"{lab.PinDirectory}/config_new"))
                moves = true;
            else if (moves)
                answers = lab.Connect(Lab.VipOne, 3);
        });

        using KernelDataPlane plane = lab.Balancer.Do(() =>
        {
            starting = Environment.CurrentManagedThreadId;
            return KernelDataPlane.Start(lab.Options(XdpMode.Tc) with { EstablishedFlows = 1024, HalfOpenFlows = 1024 }, time);
        });

        answers.Should().HaveCount(3).And.OnlyContain(a => a.StartsWith("node"));
    }

    [RootFact]
    public void Restart_WithASmallerTable_ReportsThoseThatFindNoRoom_AndKeepsTheOthersWhole()
    {
        const int Flows = 10_000;
        using Lab lab = new();
        StartAndApply(lab, lab.Options()).Dispose();
        Put(lab, 0, Flows);

        using KernelDataPlane plane = lab.StartDataPlane(lab.Options() with { EstablishedFlows = 1024, HalfOpenFlows = 1024 });

        ImmutableArray<FlowRow> left = lab.Balancer.Do(() => plane.ListFlows(FlowFilter.Everything, Flows));
        left.Length.Should().BeGreaterThan(1024);
        lab.Balancer.Do(() => plane.Status).Warnings.Texts().Should().ContainSingle().Which
            .Should().StartWith($"{Flows - left.Length} connections were dropped at the start");
        using FlowTable table = Open(lab);
        Count(table).Should().Be(left.Length);
    }

    [RootFact]
    public void End_AfterFlowsWereOpenedAndClosedMeanwhile_HasThemAsTheyAre()
    {
        using Lab lab = new();
        StartAndApply(lab, lab.Options()).Dispose();
        Put(lab, 0, 2);
        using Rollback rollback = new();
        (FlowMigration migration, ProgramSet programs) = Load(lab, rollback);
        using ProgramSet loaded = programs;

        migration.Begin();
        Put(lab, 1, 1, GaleFlowState.Fin);
        Put(lab, 2, 1);
        migration.End(rollback).Should().Be(0);
        rollback.Keep();

        using FlowTable table = Open(lab);
        GaleFlowState[] states = [.. Enumerable.Range(0, 3)
            .Select(n => table.TryLookUp(ClientKey(n), out GaleFlow flow) ? flow.State : GaleFlowState.None)];
        states.Should().Equal(GaleFlowState.Established, GaleFlowState.Fin, GaleFlowState.Established);
        Count(table).Should().Be(3);
    }

    [RootFact]
    public void End_AnsweredDatagrams_AreAsTheyWere()
    {
        using Lab lab = new();
        StartAndApply(lab, lab.Options()).Dispose();
        Put(lab, 0, 1, GaleFlowState.UdpOneWay, Udp);
        using Rollback rollback = new();
        (FlowMigration migration, ProgramSet programs) = Load(lab, rollback);
        using ProgramSet loaded = programs;

        migration.Begin();
        migration.End(rollback).Should().Be(0);
        rollback.Keep();

        using FlowTable table = Open(lab);
        table.TryLookUp(ClientKey(0, Udp), out GaleFlow flow).Should().BeTrue();
        (flow.State, flow.FinNode).Should().Be((GaleFlowState.UdpOneWay, (byte)1));
    }

    [RootFact]
    public void Start_AfterOneThatWasKilledInTheMiddle_HasTheFlowsAndRemovesWhatThatLeft()
    {
        using Lab lab = new();
        StartAndApply(lab, lab.Options()).Dispose();
        Put(lab, 0, 5);
        string[] pins = PinsOf(lab);
        using (Rollback rollback = new())
        {
            (FlowMigration migration, ProgramSet programs) = Load(lab, rollback);
            migration.Begin();
            programs.Dispose();
            rollback.Keep();
        }

        PinsOf(lab).Should().HaveCount(pins.Length + FlowTable.Maps.Count + 1);
        using KernelDataPlane plane = lab.StartDataPlane();
        PinsOf(lab).Should().BeEquivalentTo(pins);
        lab.Balancer.Do(() => plane.ListFlows(FlowFilter.Everything, 10)).Should().HaveCount(5);
    }

    [RootFact]
    public void Restart_WithOtherSizesAfterPortsWereReused_KeepsTheLaterConnectionsAsTheyAre()
    {
        const int Flows = 20, Later = 100; // each flow moves before or after the one that had its port
        using Lab lab = new();
        StartAndApply(lab, lab.Options()).Dispose();
        using (FlowTable former = Open(lab))
        {
            uint now = MonotonicClock.Milliseconds(TimeProvider.System);
            for (int number = 0; number < Flows; number++)
            {
                GaleFlowKey node = NodeKey(ClientKey(number));
                former.Put(ClientKey(number), Flow(node, GaleFlowDirection.Forward, GaleFlowState.TimeWait, now - ReuseMs));
                former.Put(ClientKey(Later + number), Flow(node, GaleFlowDirection.Forward, GaleFlowState.Established, now));
            }
        }

        using KernelDataPlane plane = lab.StartDataPlane(lab.Options() with { EstablishedFlows = 1024, HalfOpenFlows = 1024 });

        lab.Balancer.Do(() => plane.Status).Warnings.Texts().Should().BeEmpty();
        using FlowTable table = Open(lab);
        for (int number = 0; number < Flows; number++)
            ShouldBeOpen(table, ClientKey(Later + number), NodeKey(ClientKey(number)));
    }

    [RootTheory]
    [InlineData(true)]
    [InlineData(false)]
    public void End_OfAStart_LeavesTheFormerTableOnlyIfItFails(bool fails)
    {
        const int Flows = 5;
        using Lab lab = new();
        StartAndApply(lab, lab.Options()).Dispose();
        Put(lab, 0, Flows);
        int sets = SetsOf(lab);
        using (Rollback rollback = new())
        {
            (FlowMigration migration, ProgramSet programs) = Load(lab, rollback);
            using ProgramSet loaded = programs;
            migration.Begin();
            migration.End(rollback).Should().Be(0);
            if (!fails)
                rollback.Keep(); // as if it was killed now
        }

        (SetsOf(lab) == sets).Should().Be(fails);
        Put(lab, Flows, 1);
        using KernelDataPlane plane = lab.StartDataPlane();
        lab.Balancer.Do(() => plane.ListFlows(FlowFilter.Everything, 100)).Should().HaveCount(Flows + 1);
    }

    private static int SetsOf(Lab lab)
    {
        using FlowTable table = Open(lab);
        return table.Sets;
    }

    /// <summary>Returns the names of all pinned maps and programs. Before a program's name there is a digest, which is left out.</summary>
    private static string[] PinsOf(Lab lab) =>
        [.. Directory.GetFiles(lab.PinDirectory).Select(pin => Path.GetFileName(pin).Split('-')[^1])];

    /// <summary>Loads the programs in the same way as a start with a new size.</summary>
    private static (FlowMigration Migration, ProgramSet Programs) Load(Lab lab, Rollback rollback)
    {
        PinDirectory pins = PinDirectory.Open(lab.PinDirectory, rollback);
        ProgramSet programs = ProgramSet.Load(
            lab.Options() with { EstablishedFlows = 1024 }, pins, tcBehind: false, rollback);
        uint sets = programs.Maps.Flows.Info.MaxEntries;
        GaleConfig config = programs.Former!.Value with { FlowSets = sets, FlowPortBits = FlowTable.PortBitsFor(sets) };
        return (new FlowMigration(pins, programs.Maps, config, rollback), programs);
    }

    /// <summary>Asserts that a flow is established, has its port, and that neither side has closed it.</summary>
    private static void ShouldBeOpen(FlowTable table, GaleFlowKey client, GaleFlowKey node)
    {
        table.TryLookUpReverse(node, out GaleFlowKey found, out GaleFlow flow).Should().BeTrue();
        (found, flow.State, flow.FinClient, flow.FinNode).Should().Be((client, GaleFlowState.Established, (byte)0, (byte)0));
    }

    /// <summary>Adds flows in the way in which the programs of the earlier process would have added them.</summary>
    private static void Put(Lab lab, int first, int count, GaleFlowState state = GaleFlowState.Established, byte protocol = Tcp)
    {
        using FlowTable table = Open(lab);
        uint now = MonotonicClock.Milliseconds(TimeProvider.System);
        for (int number = first; number < first + count; number++)
        {
            GaleFlowKey client = ClientKey(number, protocol);
            table.Put(client, Flow(NodeKey(client), GaleFlowDirection.Forward, state, now));
        }
    }

    private static GaleFlowKey ClientKey(int number, byte protocol = Tcp) =>
        Key(Lab.ClientOne, (ushort)(1024 + number), Lab.VipOne, Lab.ServicePort, protocol);

    private static GaleFlowKey Key(IPAddress source, ushort sourcePort, IPAddress destination, ushort destinationPort, byte protocol) =>
        new()
        {
            Source = GaleAddress.From(source),
            SourcePort = new Be16(sourcePort),
            Destination = GaleAddress.From(destination),
            DestinationPort = new Be16(destinationPort),
            Protocol = protocol,
        };

    private static GaleFlowKey NodeKey(GaleFlowKey client) =>
        Key(Lab.NodeOne, Lab.TargetPort, Lab.PrivateOne, client.SourcePort.Host, client.Protocol);

    private static GaleFlow Flow(in GaleFlowKey other, GaleFlowDirection direction, GaleFlowState state, uint now) => new()
    {
        Source = other.Destination,
        SourcePort = other.DestinationPort,
        Destination = other.Source,
        DestinationPort = other.SourcePort,
        NodeGeneration = 1,
        LastSeenMs = now,
        CreatedMs = now,
        State = state,
        Direction = direction,
        FinClient = state == GaleFlowState.Fin ? (byte)1 : (byte)0,
        FinNode = state == GaleFlowState.UdpOneWay ? (byte)1 : (byte)0, // answered
    };

    /// <summary>Opens the pinned flow table.</summary>
    private static FlowTable Open(Lab lab)
    {
        using BpfMap config = BpfMap.OpenPinned($"{lab.PinDirectory}/config");
        config.TryLookUp(0u, out GaleConfig settings).Should().BeTrue();
        return FlowTable.OpenPinned(lab.PinDirectory, settings.FlowSeed);
    }

    private static int Count(FlowTable table)
    {
        int count = 0;
        for (int set = 0; set < table.Sets; set++)
        {
            for (int slot = 0; slot < GaleLimit.FlowSlots; slot++)
                count += table.TryRead(set, slot, out _, out _) ? 1 : 0;
        }

        return count;
    }

    private static KernelDataPlane StartAndApply(Lab lab, DataPlaneOptions options)
    {
        KernelDataPlane plane = lab.StartDataPlane(options);
        lab.Balancer.Do(() => plane.Apply(Tables.TwoNodes()));
        Wait.Until(() => lab.Balancer.Do(() => plane.Status).NextHops.All(h => h.Resolved), "both nodes resolved");
        return plane;
    }

    /// <param name="read">Called each time the clock is read.</param>
    private sealed class HeardTime(Action read) : TimeProvider
    {
        public override long GetTimestamp()
        {
            read();
            return base.GetTimestamp();
        }
    }
}
