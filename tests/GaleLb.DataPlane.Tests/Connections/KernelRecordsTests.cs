using System.Net;
using System.Net.Sockets;
using GaleLb.DataPlane.Connections;
using GaleLb.DataPlane.Copies;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Kernel;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.State.Blocks;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.Connections;

/// <summary>Records of real connections and of copies, with the tables and pins of a whole data plane.</summary>
public sealed class KernelRecordsTests : IDisposable
{
    private static readonly ServiceRow Service = Tables.Service(1, null, Lab.ServicePort, 0).With(d => d with { LogConnections = true });
    private static readonly NodeRow Node = Tables.Node(0, Lab.NodeOne);
    private static readonly ForwardingTable Open = Tables.Of(1, [Service], [Tables.Ring(0, 0)], [Node]);

    private readonly Lab _lab = new();

    public void Dispose() => _lab.Dispose();

    [RootFact]
    public void Connection_ThatGaleLbEnds_HasOneRecordWithTheReason()
    {
        _lab.StartServers();
        using KernelDataPlane plane = _lab.StartDataPlane();
        ClientPrefix others = new(IPAddress.Parse("192.0.2.0"), 24);
        (ConnectionReason, ForwardingTable?)[] cases =
        [
            (ConnectionReason.NodeLeftService, Open with { Nodes = [Node with { DepartedServices = [Service.Id] }] }),
            (ConnectionReason.NodeFailed, Open with { Nodes = [Node with { Flows = NodeFlows.Refuse }] }),
            (ConnectionReason.NodeRemoved, Open with { Nodes = [Node with { Flows = NodeFlows.Refuse, IsFormer = true }] }),
            (ConnectionReason.NodeRemoved, Open with { Nodes = [Node with { Generation = new Generation(9) }] }),
            (ConnectionReason.ServiceRemoved, Open with { Services = [] }),
            (ConnectionReason.ClientBlocked, Open with { Blocks = [new ClientPrefix(Lab.ClientOne, 32)] }),
            (ConnectionReason.ClientNotAllowed, Open with { Services = [Service.With(d => d with { Allow = [others] })] }),
            (ConnectionReason.Disconnect, null),
        ];
        foreach ((ConnectionReason reason, ForwardingTable? table) in cases)
        {
            Apply(plane, Open);
            using TcpClient connection = _lab.Open();
            if (table is null)
                plane.EndFlows(FlowFilter.Everything);
            else
                Apply(plane, table);

            Next(plane).Select(r => (r.End, r.Reason, r.Service, r.Node))
                .Should().Equal((ConnectionEnd.Ended, reason, Service.Name, Node.Name));
        }
    }

    [RootFact]
    public void Copy_ToTheOwnAddressOfAnotherReplica_HasItsServiceAndReason()
    {
        using KernelDataPlane plane = _lab.StartDataPlane(
            _lab.Options() with { MovesAddresses = true, CopyFlows = true, SourceAddresses = [IPAddress.Parse("10.72.0.51")] });
        using BpfMap leases = BpfMap.OpenPinned($"{_lab.PinDirectory}/address_leases");
        Apply(plane, Open);
        (GaleFlowKey key, GaleFlow flow) = Flow(10_000, plane.Copier!.NowMs);
        leases.Update(flow.Source, new GaleLease { Flags = GaleLeaseFlag.Source, UntilNs = ulong.MaxValue });
        plane.Copier.Insert([new FlowRecord(key with { Destination = GaleAddress.From(IPAddress.Parse("192.0.2.2")) }, flow)], copied: 3);

        plane.EndFlows(FlowFilter.Everything);

        Take(plane).Select(record => (record.Service, record.Reason)).Should().Equal((Service.Name, ConnectionReason.Disconnect));
    }

    [RootTheory]
    [InlineData("shop", false, "shop")]
    [InlineData(null, false, "shop")]
    [InlineData("bank", false, null)]
    [InlineData("shop", true, null)]
    public void Connection_OfAFormerOwnerOfTheAddress_IsNotShownToTheGroup(string? formerGroup, bool isNodeUnknown, string? shownTo)
    {
        using KernelDataPlane plane = _lab.StartDataPlane(_lab.Options() with { CopyFlows = true });
        using BpfMap leases = BpfMap.OpenPinned($"{_lab.PinDirectory}/address_leases");
        ServiceRow former = Service.With(d => d with { LogConnections = formerGroup is not null, Group = formerGroup ?? "" });
        Apply(plane, Open with { Services = [former] });
        Apply(plane, Open with { Services = [Service.With(d => d with { Group = "shop" })] });
        leases.Update(GaleAddress.From(Lab.PrivateOne), new GaleLease { Flags = GaleLeaseFlag.Source, UntilNs = ulong.MaxValue });
        (GaleFlowKey key, GaleFlow flow) = Flow(10_000, plane.Copier!.NowMs);
        flow.Destination = GaleAddress.From(isNodeUnknown ? Lab.NodeTwo : Lab.NodeOne);
        plane.Copier.Insert([new FlowRecord(key, flow)], copied: 3);

        plane.EndFlows(FlowFilter.Everything);

        Take(plane).Should().ContainSingle().Which.Group.Should().Be(shownTo);
    }

    [RootFact]
    public void Connection_ThatEndsDuringARestart_HasItsRecordAfterwards()
    {
        _lab.StartServers();
        using (KernelDataPlane first = _lab.StartDataPlane())
        {
            Apply(first, Open with { Services = [Service.With(d => d with { LogConnections = false })] });
            Directory.GetFiles(_lab.PinDirectory, "log_*_1").Should().BeEmpty("no service needs the memory");
            Apply(first, Open);
            _lab.Open().Dispose();
            Next(first).Should().ContainSingle();
        }

        using TcpClient connection = _lab.Open();
        int port = ((IPEndPoint)connection.Client.LocalEndPoint!).Port;
        connection.Client.Close(timeout: 0);
        using KernelDataPlane second = _lab.StartDataPlane(_lab.Options() with { EstablishedFlows = 3000 });
        Apply(second, Open);

        Next(second).Select(r => ((int)r.ClientPort, r.End, r.Node)).Should().Equal((port, ConnectionEnd.ClientReset, Node.Name));
    }

    [RootFact]
    public void Copy_ThatEnds_HasARecordOnlyAtTheHolderOfItsSourceAddress()
    {
        using KernelDataPlane plane = _lab.StartDataPlane(_lab.Options() with { CopyFlows = true });
        Apply(plane, Open);
        using BpfMap leases = BpfMap.OpenPinned($"{_lab.PinDirectory}/address_leases");
        IFlowCopier copier = plane.Copier!;
        uint nowMs = copier.NowMs;
        ushort port = 10_000;
        foreach (bool holds in (bool[])[false, true])
        {
            leases.Update(
                GaleAddress.From(Lab.PrivateOne), new GaleLease { Flags = GaleLeaseFlag.Source, UntilNs = holds ? ulong.MaxValue : 0 });
            Report((GaleFlowState.Closed, 0, 0), (GaleFlowState.Closed, 0, 0));
            Report((GaleFlowState.Fin, 0, 1), (GaleFlowState.Fin, 1, 0), (GaleFlowState.TimeWait, 1, 1));
            Report((GaleFlowState.TimeWait, 1, 1)); // The former holder has seen the node's FIN, and has written the record.
            Report();
            plane.EndFlows(FlowFilter.Everything);

            ConnectionRecord[] records = Take(plane);
            records.Select(r => r.End).Should().Equal(holds ? [ConnectionEnd.ClientReset, ConnectionEnd.Closed, ConnectionEnd.Ended] : []);
            records.Should().NotContain(r => r.Start > DateTimeOffset.UtcNow.AddMinutes(-59), "a copy has the start of its flow");
        }

        // Inserts the copy of another connection, and then what a replica without the source address has seen of it.
        void Report(params (GaleFlowState State, byte FinClient, byte FinNode)[] seen)
        {
            (GaleFlowKey key, GaleFlow flow) = Flow(++port, nowMs);
            copier.Insert([new FlowRecord(key, flow)], copied: 3);
            foreach ((GaleFlowState state, byte finClient, byte finNode) in seen)
                copier.Insert([new FlowRecord(key, flow with { State = state, FinClient = finClient, FinNode = finNode })], copied: 0);
        }
    }

    private static (GaleFlowKey Key, GaleFlow Flow) Flow(ushort port, uint nowMs) => (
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
            Source = GaleAddress.From(Lab.PrivateOne),
            SourcePort = new Be16(port),
            Destination = GaleAddress.From(Lab.NodeOne),
            DestinationPort = new Be16(Lab.TargetPort),
            NodeGeneration = 1,
            ServiceId = Service.Id.Value,
            State = GaleFlowState.Established,
            LastSeenMs = nowMs,
            CreatedMs = nowMs - 3_600_000,
        });

    private static ConnectionRecord[] Take(KernelDataPlane plane)
    {
        ConnectionRecord[] records = new ConnectionRecord[16];
        return records[..plane.ConnectionRecords.Read(records)];
    }

    private static ConnectionRecord[] Next(KernelDataPlane plane)
    {
        ConnectionRecord[] records = [];
        Wait.Until(() => (records = Take(plane)).Length > 0, "a record arrives");
        return records;
    }

    private void Apply(KernelDataPlane plane, ForwardingTable table)
    {
        _lab.Balancer.Do(() => plane.Apply(table));
        if (table == Open)
            Wait.Until(() => _lab.Balancer.Do(() => plane.Status).NextHops.All(hop => hop.Resolved), "the node is resolved");
    }
}
