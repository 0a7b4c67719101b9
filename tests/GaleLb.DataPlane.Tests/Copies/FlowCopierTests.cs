using System.Collections.Immutable;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using GaleLb.DataPlane.Copies;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Kernel;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.Copies;

/// <summary>Reading and inserting flows in the kernel.</summary>
public sealed class FlowCopierTests : IDisposable
{
    private const byte Tcp = 6, SynAgain = 16;
    private const ushort Number = 3;
    private const uint DayMs = 86_400_000;
    private readonly Lab _lab = new();

    public void Dispose() => _lab.Dispose();

    /// <summary>The replica loses its flow, as if it was another one, and gets the copy.</summary>
    [RootTheory]
    [InlineData(XdpMode.Native, AddressFamily.InterNetwork)]
    [InlineData(XdpMode.Tc, AddressFamily.InterNetwork)]
    [InlineData(XdpMode.Tc, AddressFamily.InterNetworkV6)]
    public void Connection_ReadAndInsertedAgain_Continues(XdpMode mode, AddressFamily family)
    {
        _lab.StartServers();
        using KernelDataPlane plane = Start(mode, family);
        using TcpClient connection = _lab.Open(family == AddressFamily.InterNetwork ? Lab.VipOne : Lab.VipSix);
        Hold(plane, [GaleAddress.From(family == AddressFamily.InterNetwork ? Lab.PrivateOne : Lab.PrivateOneSix)]);
        _lab.Silence(true);
        FlowRecord flow = Changed(plane).Should().ContainSingle().Which;
        Changed(plane).Should().BeEmpty("it was read");
        using FlowTable table = Table();
        table.Remove(flow.Key).Should().BeTrue();

        (ReadOnlyMemory<byte> routes, ReadOnlyMemory<byte> bytes) = new FlowEncoder().Encode([flow], plane.Copier!.NowMs);
        FlowRecord copy = new FlowDecoder().Decode(routes.Span, bytes.Span, plane.Copier.NowMs).Single();
        plane.Copier.Insert([copy], Number).Should().Be(0);

        Changed(plane).Should().BeEmpty("no packet has come");
        _lab.Silence(false);
        Lab.Exchange(connection);
        All(plane).Should().ContainSingle().Which.Key.Should().Be(flow.Key);
        Hold(plane, []);
        All(plane).Should().BeEmpty("another replica has the source address");
        Hold(plane, [flow.Flow.Source]);
        connection.Dispose();
        Wait.Until(() => Changed(plane) is [.., { Flow.State: GaleFlowState.TimeWait }], "its end is told");
    }

    [RootFact]
    public void Copy_OfAConnectionThatWasEnded_EndsItHereForGood()
    {
        using KernelDataPlane plane = Start();
        using FlowTable table = Table();
        FlowRecord open = Flow(plane.Copier!, 1);
        plane.Copier!.Insert([open], Number);
        plane.EndFlows(FlowFilter.Everything).Should().Be(1);
        FlowRecord ended = Changed(plane).Should().ContainSingle().Which;
        (ReadOnlyMemory<byte> routes, ReadOnlyMemory<byte> bytes) = new FlowEncoder().Encode([ended], plane.Copier.NowMs);
        table.Remove(open.Key).Should().BeTrue();
        plane.Copier.Insert([open], Number);

        plane.Copier.Insert([new FlowDecoder().Decode(routes.Span, bytes.Span, plane.Copier.NowMs).Single()], Number);
        plane.Copier.Insert([open], Number);

        table.TryLookUp(open.Key, out GaleFlow found).Should().BeTrue();
        (found.State, found.NodeGeneration).Should().Be((GaleFlowState.Closed, (uint)GaleLimit.GenerationEnded));
    }

    [RootFact]
    public void Copy_NodeLeavesItsService_IsDeletedWithoutAReportAndNotTakenAgain()
    {
        using KernelDataPlane plane = Start();
        using FlowTable table = Table();
        FlowRecord flow = Flow(plane.Copier!, 1, ageMs: 2000);
        plane.Copier!.Insert([flow], Number);
        ForwardingTable left = Tables.TwoNodes(2);

        _lab.Balancer.Do(() => plane.Apply(left with
        {
            Rings = [Tables.Ring(0, 1)],
            Nodes = [left.Nodes[0] with { DepartedServices = [new ServiceId(0)] }, left.Nodes[1] with { Generation = new Generation(2) }],
        }));

        Wait.Until(() => Count(table) == 0, "the copy is deleted");
        Changed(plane).Should().BeEmpty();
        plane.Copier.Insert([flow], Number);
        Count(table).Should().Be(0);
    }

    /// <summary>When the service address moves here, the node already has its connections.</summary>
    [RootFact]
    public void Copy_NodeHasALimitOfConnections_CountsForIt()
    {
        _lab.StartServers();
        using KernelDataPlane plane = Start();
        using TcpClient connection = _lab.Open(Lab.VipOne);
        Hold(plane, [GaleAddress.From(Lab.PrivateOne)]);
        _lab.Silence(true);
        FlowRecord flow = Changed(plane).Should().ContainSingle().Which;
        using (FlowTable flows = Table())
            flows.Remove(flow.Key).Should().BeTrue();
        ForwardingTable table = Tables.TwoNodes(2);
        _lab.Balancer.Do(() => plane.Apply(table with { Nodes = [.. table.Nodes.Select(node => node with { MaxConnections = 5 })] }));

        (ReadOnlyMemory<byte> routes, ReadOnlyMemory<byte> bytes) = new FlowEncoder().Encode([flow], plane.Copier!.NowMs);
        plane.Copier.Insert([new FlowDecoder().Decode(routes.Span, bytes.Span, plane.Copier.NowMs).Single()], Number).Should().Be(0);

        Wait.Until(() => plane.ReadCounters().Nodes.Sum(node => node.Open) == 1, "the sweeper has counted the copy");
    }

    /// <summary>
    /// The copy may be older than the node's acknowledgement of the header. Then the node gets it again, and acknowledges it at once.
    /// </summary>
    [RootTheory]
    [InlineData(XdpMode.Native, AddressFamily.InterNetwork, true)]
    [InlineData(XdpMode.Native, AddressFamily.InterNetworkV6, false)]
    [InlineData(XdpMode.Tc, AddressFamily.InterNetwork, false)]
    [InlineData(XdpMode.Tc, AddressFamily.InterNetworkV6, true)]
    public void Connection_WithProxyProtocolReadAndInsertedAgain_Continues(XdpMode mode, AddressFamily family, bool isOld)
    {
        _lab.StartServers(proxyProtocol: true);
        using KernelDataPlane plane = Start(mode, family, proxyProtocol: true);
        bool six = family == AddressFamily.InterNetworkV6;
        using TcpClient connection = _lab.Client.Do(() => new TcpClient($"{(six ? Lab.VipSix : Lab.VipOne)}", Lab.ServicePort));
        connection.ReceiveTimeout = 60_000;
        while (connection.GetStream().ReadByte() != '\n')
            continue;
        Lab.Exchange(connection);
        Hold(plane, [GaleAddress.From(six ? Lab.PrivateOneSix : Lab.PrivateOne)]);
        _lab.Silence(true);
        FlowRecord flow = Changed(plane).Should().ContainSingle().Which;
        flow.Proxy.Should().Be(GaleFlowProxy.Header | GaleFlowProxy.Sent | GaleFlowProxy.Taken);
        flow.ProxyStart.Should().NotBe(0);
        using FlowTable table = Table();
        table.Remove(flow.Key).Should().BeTrue();

        (ReadOnlyMemory<byte> routes, ReadOnlyMemory<byte> bytes) = new FlowEncoder()
            .Encode([isOld ? flow with { Proxy = GaleFlowProxy.Header } : flow], plane.Copier!.NowMs);
        plane.Copier.Insert([new FlowDecoder().Decode(routes.Span, bytes.Span, plane.Copier.NowMs).Single()], Number).Should().Be(0);
        _lab.Silence(false);

        for (int n = 0; n < 10; n++)
            Lab.Exchange(connection);
        All(plane).Should().ContainSingle().Which.Proxy.Should().Be(flow.Proxy);
    }

    [RootFact]
    public void NextNumber_AlsoAfterItWraps_LeavesZeroAndTheMarkOfADisputeFree()
    {
        using KernelDataPlane plane = Start();

        HashSet<int> numbers = [.. Enumerable.Range(0, 70_000).Select(_ => (int)plane.Copier!.NextNumber())];

        numbers.Order().Should().Equal(Enumerable.Range(1, GaleLimit.CopyDisputed - 1));
    }

    [RootFact]
    public void ReadChanged_YoungConnections_WaitsAndOmitsThoseThatEnd()
    {
        const int Hour = 3_600_000;
        _lab.StartServers();
        using KernelDataPlane plane = Start();
        Hold(plane, [GaleAddress.From(Lab.PrivateOne)]);
        using TcpClient lasting = _lab.Open(Lab.VipOne), brief = _lab.Open(Lab.VipOne);
        brief.Dispose();
        Wait.Until(() => All(plane).Any(f => f.Flow.State == GaleFlowState.TimeWait), "one has ended");

        Changed(plane, Hour).Should().BeEmpty();
        Changed(plane, Hour).Should().BeEmpty();

        Changed(plane).Should().ContainSingle().Which.Flow.State.Should().Be(GaleFlowState.Established);
    }

    /// <summary>The client confirms it through the replica to which the service address moves.</summary>
    [RootFact]
    public void ReadChanged_HandshakeWhileAnAddressMoves_IsReportedAsAHandshake()
    {
        _lab.StartServers();
        using KernelDataPlane plane = Start();
        Hold(plane, [GaleAddress.From(Lab.PrivateOne)]);
        using TcpClient connection = _lab.Open(Lab.VipOne);
        _lab.Silence(true);
        FlowRecord flow = All(plane).Single();
        using FlowTable table = Table();
        table.Remove(flow.Key).Should().BeTrue();
        GaleFlow open = flow.Flow with { State = GaleFlowState.SynReceived, FinNode = SynAgain };
        // The first SYN is old. However slow this machine is, the last one is not.
        table.Put(flow.Key, open with { CreatedMs = open.CreatedMs - 3_000, LastSeenMs = plane.Copier!.NowMs + 60_000 });
        using BpfMap map = BpfMap.OpenPinned($"{_lab.PinDirectory}/{FlowTable.Changes}");
        using BpfMappedArray changes = map.MapMemory();
        MemoryMarshal.Cast<byte, ulong>(changes.Bytes)[..plane.Copier.Sets].Fill((1ul << GaleLimit.FlowSlots) - 1);

        All(plane).Should().BeEmpty("the client may never confirm it");
        Changed(plane, ageMs: 50).Should().BeEmpty();
        table.Put(flow.Key, open);
        GaleFlow copy = Changed(plane).Should().ContainSingle().Which.Flow;
        (copy.State, copy.FinNode).Should().Be((GaleFlowState.SynReceived, 0));
    }

    /// <summary>A report of a handshake may arrive after the client has gone on here.</summary>
    [RootTheory]
    [InlineData(GaleFlowState.Established, 0u)]
    [InlineData(GaleFlowState.Established, 3_000u)]
    [InlineData(GaleFlowState.Fin, 3_000u)]
    [InlineData(GaleFlowState.Closed, 0u)]
    public void Copy_OfAHandshake_LeavesAFlowThatHasGotFurther(GaleFlowState state, uint lateMs)
    {
        using KernelDataPlane plane = Start();
        using FlowTable table = Table();
        FlowRecord flow = Flow(plane.Copier!, 1);
        table.Put(flow.Key, With(Older(flow, lateMs), state).Flow);

        plane.Copier!.Insert([With(flow, GaleFlowState.SynReceived)], Number);

        State(table, flow).State.Should().Be(state);
    }

    [RootTheory]
    [InlineData(0u, 900u, false)]
    [InlineData(900u, 0u, true)]
    public void Copy_OfAHandshake_TakesThePortOnlyOfAnEarlierFlow(uint flowAgeMs, uint handshakeAgeMs, bool takes)
    {
        using KernelDataPlane plane = Start();
        using FlowTable table = Table();
        FlowRecord flow = Flow(plane.Copier!, 1);
        FlowRecord handshake = With(flow, GaleFlowState.SynReceived) with { Key = Flow(plane.Copier!, 2).Key };

        plane.Copier!.Insert([Older(flow, flowAgeMs), Older(handshake, handshakeAgeMs)], Number);

        (table.TryLookUp(flow.Key, out _), table.TryLookUp(handshake.Key, out _)).Should().Be((!takes, takes));
    }

    /// <summary>The replica first has the copy, and then stands for the one that has seen only the SYNs of the client.</summary>
    [RootTheory]
    [InlineData(XdpMode.Native, 3_000u, true)]
    [InlineData(XdpMode.Tc, 3_000u, true)]
    [InlineData(XdpMode.Tc, 70_000u, false)]
    public void Copy_GetsItsFirstPacket_CompletesTheHandshakeAtItsOwnerIfItIsYoung(XdpMode mode, uint ageMs, bool isReported)
    {
        _lab.StartServers();
        using KernelDataPlane plane = Start(mode);
        Hold(plane, [GaleAddress.From(Lab.PrivateOne)]);
        using TcpClient connection = _lab.Open(Lab.VipOne);
        _lab.Silence(true);
        FlowRecord flow = Changed(plane).Single();
        using FlowTable table = Table();
        table.Remove(flow.Key).Should().BeTrue();
        flow = flow with { Flow = flow.Flow with { CreatedMs = plane.Copier!.NowMs - ageMs } };
        plane.Copier.Insert([flow], Number);

        _lab.Silence(false);
        Lab.Exchange(connection);
        _lab.Silence(true);
        FlowRecord[] reports = [.. Changed(plane, ageMs: 50)];

        table.Remove(flow.Key).Should().BeTrue();
        table.Put(flow.Key, With(flow, GaleFlowState.SynReceived, finNode: SynAgain).Flow);
        plane.Copier.Insert(reports, 0);
        State(table, flow).Should().Be(isReported ? (GaleFlowState.Established, 0, 0) : (GaleFlowState.SynReceived, 0, SynAgain));
    }

    /// <summary>If the node answers with a reset, the replica that has the source address reports that meanwhile.</summary>
    [RootFact]
    public void ReadChanged_PacketOfAnotherReplicasConnection_WaitsForTheNodesAnswer()
    {
        using KernelDataPlane plane = Start();
        using FlowTable table = Table();
        using BpfMap map = BpfMap.OpenPinned($"{_lab.PinDirectory}/{FlowTable.Changes}");
        using BpfMappedArray changes = map.MapMemory();
        IFlowCopier copier = plane.Copier!;
        FlowRecord flow = Older(Flow(copier, 1), 3_000);
        table.Put(flow.Key, flow.Flow);
        MemoryMarshal.Cast<byte, ulong>(changes.Bytes)[..copier.Sets].Fill((1ul << GaleLimit.FlowSlots) - 1);

        Wait.Until(() => Changed(plane, ageMs: 50).Count == 1, "the packet is reported");

        (copier.NowMs - flow.Flow.LastSeenMs).Should().BeGreaterThanOrEqualTo(300);
    }

    [RootFact]
    public void Report_OfAPacketThatTheNodeHasAnsweredWithAReset_LeavesTheFlowClosed()
    {
        using KernelDataPlane plane = Start();
        FlowRecord flow = Flow(plane.Copier!, 1);
        using FlowTable table = Table();
        table.Put(flow.Key, With(flow, GaleFlowState.Closed, finClient: 1, finNode: 1).Flow);

        plane.Copier!.Insert([flow], 0);

        State(table, flow).Should().Be((GaleFlowState.Closed, 1, 1));
    }

    /// <summary>Both replicas may forward packets of a connection, and then each sees one side close it.</summary>
    [RootTheory]
    [InlineData(true)]
    [InlineData(false)]
    public void Copy_ReportedAgain_HasWhatEitherReplicaHasSeen(bool isOwn)
    {
        using KernelDataPlane plane = Start();
        IFlowCopier copier = plane.Copier!;
        FlowRecord flow = Flow(copier, 1), older = Flow(copier, 1, ageMs: 5_000);
        using FlowTable table = Table();
        if (isOwn)
            table.Put(older.Key, older.Flow);
        else
            copier.Insert([older], Number);

        copier.Insert([With(flow, GaleFlowState.Fin, finClient: 1)], Number);
        State(table, flow).Should().Be((GaleFlowState.Fin, 1, 0));
        copier.Insert([flow], Number);
        State(table, flow).Should().Be((GaleFlowState.Fin, 1, 0), "it stays closed");
        copier.Insert([With(flow, GaleFlowState.Fin, finNode: 1)], Number);
        State(table, flow).Should().Be((GaleFlowState.TimeWait, 1, 1));
        table.TryLookUp(flow.Key, out GaleFlow found).Should().BeTrue();
        found.LastSeenMs.Should().Be(flow.Flow.LastSeenMs, "it expires as early as on the other replica");
        Count(table).Should().Be(1);
    }

    /// <summary>This replica has the source address, and another one sees packets of the client.</summary>
    [RootFact]
    public void Report_OfPacketsElsewhere_ClosesTheFlowButDoesNotMakeItACopy()
    {
        using KernelDataPlane plane = Start();
        IFlowCopier copier = plane.Copier!;
        FlowRecord own = Flow(copier, 1, ageMs: 60_000), seen = With(own, GaleFlowState.Fin, finClient: 1);
        seen = seen with { Flow = seen.Flow with { LastSeenMs = copier.NowMs - 5_000 } };
        using FlowTable table = Table();
        table.Put(own.Key, own.Flow);

        copier.Insert([seen], 0);
        copier.Insert([own], 0);

        State(table, own).Should().Be((GaleFlowState.Fin, 1, 0));
        table.TryLookUp(own.Key, out GaleFlow found).Should().BeTrue();
        found.LastSeenMs.Should().Be(seen.Flow.LastSeenMs, "that was the last packet");
        copier.Insert([own], Number);
        copier.Insert([seen], 0);
        copier.Forget(new HashSet<GaleAddress> { own.Flow.Source }, Number, copier.NowMs, _ => false);
        Count(table).Should().Be(1, "the report of a third replica changes nothing about whose copy it is");
    }

    /// <summary>The replica that has the source address may not see these packets.</summary>
    [RootFact]
    public void Flows_OfAnotherReplicaThatClientsUseHere_AreReported()
    {
        _lab.StartServers();
        using KernelDataPlane plane = Start();
        GaleAddress own = GaleAddress.From(Lab.PrivateOne), other = GaleAddress.From(Lab.NodeTwo);
        Hold(plane, [other]);
        using TcpClient connection = _lab.Open(Lab.VipOne);
        Changed(plane).Should().ContainSingle().Which.Flow.Source.Should().Be(own);
        connection.Dispose();
        Wait.Until(() => Changed(plane) is [.., { Flow.State: GaleFlowState.TimeWait }], "its end is told");

        FlowRecord used = Flow(plane.Copier!, 1, ageMs: 10_000), idle = Flow(plane.Copier!, 2, ageMs: 60_000), copied = Flow(
            plane.Copier!, 3);
        using FlowTable table = Table();
        foreach (FlowRecord flow in (FlowRecord[])[used, idle])
            table.Put(Udp(flow).Key, Udp(flow).Flow);
        plane.Copier!.Insert([Udp(copied)], Number);
        All(plane).Should().ContainSingle().Which.Should().Be(Udp(used));

        static FlowRecord Udp(FlowRecord flow) => With(flow with { Key = flow.Key with { Protocol = 17 } }, GaleFlowState.Udp);
    }

    [RootFact]
    public void Copy_OfAResetConnection_OpensAgainIfTheNodeGoesOn()
    {
        using KernelDataPlane plane = Start();
        IFlowCopier copier = plane.Copier!;
        FlowRecord flow = Flow(copier, 1);
        using FlowTable table = Table();
        copier.Insert([flow], Number);
        copier.Insert([With(flow, GaleFlowState.Closed)], Number);
        State(table, flow).Should().Be((GaleFlowState.Closed, 0, 0));
        copier.Insert([flow], Number);
        State(table, flow).Should().Be((GaleFlowState.Established, 0, 0));
    }

    [RootFact]
    public void Copy_OfAConnectionThatIsOver_IsNotNeeded()
    {
        using KernelDataPlane plane = Start();
        using FlowTable table = Table();
        plane.Copier!.Insert(
            [With(Flow(plane.Copier, 1), GaleFlowState.TimeWait, 1, 1), With(Flow(plane.Copier, 2), GaleFlowState.Closed)],
            Number).Should().Be(0);
        Count(table).Should().Be(0);
    }

    [RootFact]
    public void Copy_WhoseSourcePortHasAnotherClientNow_TakesItsPlace()
    {
        using KernelDataPlane plane = Start();
        IFlowCopier copier = plane.Copier!;
        FlowRecord former = Flow(copier, 1, ageMs: 60_000);
        FlowRecord next = former with { Key = Flow(copier, 2).Key, Flow = former.Flow with { CreatedMs = copier.NowMs } };
        using FlowTable table = Table();

        copier.Insert([former, next], Number).Should().Be(0);
        table.TryLookUp(former.Key, out _).Should().BeFalse();
        table.TryLookUpReverse(next.Flow.OtherDirection(Tcp), out GaleFlowKey client, out _).Should().BeTrue();
        client.Should().Be(next.Key);

        copier.Insert([former], Number);
        table.TryLookUp(next.Key, out _).Should().BeTrue("an older flow does not replace it");
        Count(table).Should().Be(1);
    }

    [RootTheory]
    [InlineData(60_000, true)]
    [InlineData(0, false)]
    public void Copy_ClientHasAnotherConnectionFromThatPort_TheLaterOneCounts(int ownAgeMs, bool copyIsLater)
    {
        using KernelDataPlane plane = Start();
        IFlowCopier copier = plane.Copier!;
        FlowRecord own = Flow(copier, 1, (uint)ownAgeMs), other = Flow(copier, 1, ageMs: 30_000);
        other = other with { Flow = other.Flow with { SourcePort = new Be16(7_777) } };
        using FlowTable table = Table();
        table.Put(own.Key, own.Flow);

        copier.Insert([other], Number);

        table.TryLookUp(own.Key, out GaleFlow found).Should().BeTrue();
        found.SourcePort.Should().Be((copyIsLater ? other : own).Flow.SourcePort);
        Count(table).Should().Be(1);
    }

    /// <summary>Another replica has begun to report its flows, and then some packets of them have come here.</summary>
    [RootFact]
    public void Forget_WhatTheOtherReplicaHasNotReportedAgain_DeletesOnlyThat()
    {
        const int Flows = 5_000;
        using KernelDataPlane plane = Start();
        IFlowCopier copier = plane.Copier!;
        FlowRecord[] flows = [.. Enumerable.Range(0, Flows).Select(n => Flow(copier, n, ageMs: 30_000))];
        FlowRecord theirs = flows[0], leftHere = Flow(copier, Flows, ageMs: 30_000), usedHere = Flow(copier, Flows + 1, ageMs: 20_000),
            ofAnother = Flow(copier, Flows + 2);
        FlowRecord newHere = Flow(copier, Flows + 3, ageMs: 25_000);
        ofAnother = ofAnother with { Flow = ofAnother.Flow with { Source = GaleAddress.From(Lab.NodeTwo) } };
        copier.Insert([.. flows, ofAnother], Number).Should().Be(0);
        using FlowTable table = Table();
        table.Put(leftHere.Key, leftHere.Flow);
        table.Put(usedHere.Key, usedHere.Flow);
        table.Put(newHere.Key, newHere.Flow);
        copier.Insert(flows.AsSpan(0, 100), Number + 1).Should().Be(0);

        copier.Forget(new HashSet<GaleAddress> { theirs.Flow.Source }, Number + 1, usedHere.Flow.LastSeenMs + 10, _ => false);

        Count(table).Should().Be(103);
        foreach (FlowRecord flow in (FlowRecord[])[.. flows[..100], usedHere, newHere, ofAnother])
            table.TryLookUp(flow.Key, out _).Should().BeTrue();
    }

    [RootFact]
    public void Forget_AddressIsSparedMeanwhile_KeepsTheRemainingFlows()
    {
        using KernelDataPlane plane = Start();
        using FlowTable table = Table();
        IFlowCopier copier = plane.Copier!;
        FlowRecord[] flows = [.. Enumerable.Range(0, 10).Select(n => Flow(copier, n))];
        copier.Insert(flows, Number);
        int calls = 0;

        copier.Forget(new HashSet<GaleAddress> { flows[0].Flow.Source }, Number + 1, copier.NowMs, _ => ++calls > 3);

        Count(table).Should().Be(7);
    }

    [RootFact]
    public void Forget_IdleFlowOfThirtyDays_DeletesIt()
    {
        using KernelDataPlane plane = Start();
        using FlowTable table = Table();
        IFlowCopier copier = plane.Copier!;
        FlowRecord old = Older(Flow(copier, 1, ageMs: 30_000), 30 * DayMs);
        table.Put(old.Key, old.Flow);

        copier.Forget(new HashSet<GaleAddress> { old.Flow.Source }, Number, copier.NowMs, _ => false);

        Count(table).Should().Be(0);
    }

    /// <summary>Replicas do not agree on the start of a connection that is older than 48 days.</summary>
    [RootTheory]
    [InlineData(30 * DayMs, 0u)]
    [InlineData(48 * DayMs, 6_000u)]
    public void End_OfAnOldConnection_IsReportedAndEndsItsCopy(uint ageMs, uint differenceMs)
    {
        using KernelDataPlane plane = Start();
        using FlowTable table = Table();
        FlowRecord old = Older(Flow(plane.Copier!, 1, ageMs: 2_000), ageMs);
        plane.Copier!.Insert([Older(old, differenceMs)], Number);
        plane.EndFlows(FlowFilter.Everything).Should().Be(1);
        FlowRecord ended = Changed(plane).Should().ContainSingle().Which;
        table.Remove(old.Key).Should().BeTrue();
        plane.Copier.Insert([old], Number);

        plane.Copier.Insert([ended], Number);

        State(table, old).State.Should().Be(GaleFlowState.Closed);
    }

    [RootTheory]
    [InlineData(true)]
    [InlineData(false)]
    public void Copy_HasAPortOfAConnectionOfThirtyDays_TakesItsPlace(bool isSourcePort)
    {
        using KernelDataPlane plane = Start();
        using FlowTable table = Table();
        IFlowCopier copier = plane.Copier!;
        FlowRecord old = Older(Flow(copier, 1), 30 * DayMs);
        FlowRecord next = Flow(copier, isSourcePort ? 1 : 2) with { Key = Flow(copier, isSourcePort ? 2 : 1).Key };

        copier.Insert([old, next, old], Number);

        table.TryLookUp(next.Key, out GaleFlow found).Should().BeTrue();
        found.SourcePort.Should().Be(next.Flow.SourcePort);
        Count(table).Should().Be(1);
    }

    /// <summary>The time stamps are those of the last report, which comes every 30 s.</summary>
    [RootFact]
    public void Copy_BetweenTwoReports_DoesNotExpire()
    {
        FlowTimeoutOptions brief = new() { Established = TimeSpan.FromSeconds(1) };
        using KernelDataPlane plane = Start(options: o => o with { Timeouts = brief, OnNodeFailure = RefusalPolicy.Drop });
        IFlowCopier copier = plane.Copier!;
        // So many that a pass over the table has seen most copies when it has removed the last flow of this replica.
        const int Flows = 100;
        FlowRecord[] own = [.. Enumerable.Range(0, Flows).Select(n => Flow(copier, n, ageMs: 30_000))];
        FlowRecord[] copies = [.. Enumerable.Range(Flows, Flows).Select(n => Flow(copier, n, ageMs: n % 2 == 0 ? 0u : 5_000))];
        using FlowTable table = Table();
        foreach (FlowRecord flow in own)
            table.Put(flow.Key, flow.Flow);
        copier.Insert(copies, Number);

        Wait.Until(() => !own.Any(flow => table.TryLookUp(flow.Key, out _)), "expired flows are removed");
        copies.Count(flow => table.TryLookUp(flow.Key, out _)).Should().Be(Flows);
    }

    [RootFact]
    public void Start_WithCopyingTurnedOnAndOff_KeepsTheFlows()
    {
        _lab.StartServers();
        KernelDataPlane plane = Start(options: o => o with { CopyFlows = false });
        plane.Copier.Should().BeNull();
        using TcpClient connection = _lab.Open();
        foreach (bool copies in (bool[])[true, false, true])
        {
            plane.Dispose();
            plane = Start(options: o => o with { CopyFlows = copies, EstablishedFlows = copies ? 32768u : 1024u });
            Lab.Exchange(connection);
            using BpfMap changes = BpfMap.OpenPinned($"{_lab.PinDirectory}/{FlowTable.Changes}");
            changes.Info.MaxEntries.Should().Be(copies ? (uint)plane.Copier!.Sets : 1);
        }

        plane.Dispose();
    }

    private KernelDataPlane Start(
        XdpMode mode = XdpMode.Tc, AddressFamily family = AddressFamily.InterNetwork,
        Func<DataPlaneOptions, DataPlaneOptions>? options = null, bool proxyProtocol = false)
    {
        DataPlaneOptions copying = _lab.Options(mode) with { CopyFlows = true };
        KernelDataPlane plane = _lab.StartDataPlane(options?.Invoke(copying) ?? copying);
        ForwardingTable table = Tables.TwoNodes();
        if (family == AddressFamily.InterNetworkV6)
            table = table with { Nodes = [Tables.Node(0, Lab.NodeOneSix), Tables.Node(1, Lab.NodeTwoSix)] };
        if (proxyProtocol)
            table = table.With(d => d with { ProxyProtocol = true });
        _lab.Balancer.Do(() => plane.Apply(table));
        Wait.Until(() => _lab.Balancer.Do(() => plane.Status).NextHops.All(h => h.Resolved), "both nodes resolved");
        return plane;
    }

    private static void Hold(KernelDataPlane plane, ImmutableHashSet<GaleAddress> sources) =>
        ((FlowCopier)plane.Copier!).Hold(sources, TimeSpan.MaxValue);

    private static List<FlowRecord> Changed(KernelDataPlane plane, int ageMs = 0)
    {
        List<FlowRecord> found = [];
        plane.Copier!.ReadChanged(found, ageMs);
        return found;
    }

    private static List<FlowRecord> All(KernelDataPlane plane)
    {
        List<FlowRecord> found = [];
        plane.Copier!.ReadSets(0, plane.Copier.Sets, plane.Copier.Sources, found);
        return found;
    }

    private FlowTable Table()
    {
        using BpfMap config = BpfMap.OpenPinned($"{_lab.PinDirectory}/config");
        config.TryLookUp(0u, out GaleConfig settings).Should().BeTrue();
        return FlowTable.OpenPinned(_lab.PinDirectory, settings.FlowSeed);
    }

    private static (GaleFlowState State, int FinClient, int FinNode) State(FlowTable table, FlowRecord flow)
    {
        table.TryLookUp(flow.Key, out GaleFlow found).Should().BeTrue();
        return (found.State, found.FinClient, found.FinNode);
    }

    private static FlowRecord With(FlowRecord flow, GaleFlowState state, byte finClient = 0, byte finNode = 0) =>
        flow with { Flow = flow.Flow with { State = state, FinClient = finClient, FinNode = finNode } };

    private static FlowRecord Older(FlowRecord flow, uint byMs) =>
        flow with { Flow = flow.Flow with { CreatedMs = flow.Flow.CreatedMs - byMs } };

    private static int Count(FlowTable table) => Enumerable.Range(0, table.Sets)
        .Sum(set => Enumerable.Range(0, GaleLimit.FlowSlots).Count(slot => table.TryRead(set, slot, out _, out _)));

    private static FlowRecord Flow(IFlowCopier copier, int number, uint ageMs = 0) => new(
        new GaleFlowKey
        {
            Source = GaleAddress.From(Lab.ClientOne),
            SourcePort = new Be16((ushort)(10_000 + number)),
            Destination = GaleAddress.From(Lab.VipOne),
            DestinationPort = new Be16(Lab.ServicePort),
            Protocol = Tcp,
        },
        new GaleFlow
        {
            Source = GaleAddress.From(Lab.PrivateOne),
            SourcePort = new Be16((ushort)(20_000 + number)),
            Destination = GaleAddress.From(Lab.NodeOne),
            DestinationPort = new Be16(Lab.TargetPort),
            NodeGeneration = 1,
            State = GaleFlowState.Established,
            LastSeenMs = copier.NowMs - ageMs,
            CreatedMs = copier.NowMs - ageMs,
        });
}
