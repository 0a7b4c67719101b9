using System.Net;
using System.Runtime.CompilerServices;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.Flows;

/// <summary>Tests the list of flows with a real map.</summary>
public sealed class FlowListingTests
{
    private const int Flows = 100_000;

    [RootFact]
    public void Read_OfManyFlows_FindsThoseThatTheFilterNames()
    {
        uint sets = FlowTable.SetsFor(2 * Flows, 0);
        using FlowTable table = new(Create, seed: 1);
        Fill(table);

        // The first 256 flows have clients in 10.0.0.0/24. Every tenth flow belongs to node 7, every third to service 2, and every
        // hundredth is closing.
        Count(FlowFilter.Everything with { Client = IPNetwork.Parse("10.0.0.0/24") }).Should().Be(256);
        Count(FlowFilter.Everything with { Node = new NodeIndex(7) }).Should().Be(Flows / 10);
        Count(FlowFilter.Everything with { Services = [new ServiceId(2), new ServiceId(9)], State = "fin" }).Should().Be((Flows / 300) + 1);
        Count(FlowFilter.Everything with { State = "fin" }).Should().Be(Flows / 100);
        Count(FlowFilter.Everything with { Protocol = Protocol.Udp }).Should().Be(0);
        Count(new FlowFilter(IPNetwork.Parse("10.0.0.0/24"), [new ServiceId(2)], new NodeIndex(7), Protocol.Tcp, "fin"))
            .Should().Be(1, "flow 0 alone is all of that");
        FlowListing.Read(table, FlowFilter.Everything, 1000, nowMs: 5000).Should().HaveCount(1000);
        FlowRow row = FlowListing.Read(table, FlowFilter.Everything with { Client = IPNetwork.Parse("10.0.0.3/32") }, 10, nowMs: 5000)
            .Should().ContainSingle().Subject;
        (row.Client, row.NodeIndex, row.ServiceId, row.State, row.Idle).Should().Be(
            (IPEndPoint.Parse("10.0.0.3:40000"), new NodeIndex(1), new ServiceId(2), "established", TimeSpan.FromSeconds(4)));

        BpfMappedArray Create(string name)
        {
            (int size, uint entries) = name switch
            {
                FlowTable.Buckets => (Unsafe.SizeOf<GaleFlowSet>(), sets),
                FlowTable.Addresses => (Unsafe.SizeOf<GaleFlowAddresses>(), sets),
                _ => (sizeof(ulong), 1u << FlowTable.PortBitsFor(sets)),
            };
            using BpfMap map = BpfMap.Create(BpfMapType.Array, name, sizeof(uint), size, entries, BpfMap.Mmapable);
            return map.MapMemory();
        }

        int Count(FlowFilter filter) => FlowListing.Read(table, filter, int.MaxValue, nowMs: 5000).Length;
    }

    /// <summary>Adds the forward and the reverse entry of each flow.</summary>
    private static void Fill(FlowTable table)
    {
        GaleAddress service = GaleAddress.From(IPAddress.Parse("203.0.113.80")), replica = GaleAddress.From(IPAddress.Parse("10.98.2.1"));
        for (int flow = 0; flow < Flows; flow++)
        {
            GaleAddress client = GaleAddress.From(new IPAddress([10, (byte)(flow >> 16), (byte)(flow >> 8), (byte)flow]));
            GaleAddress node = GaleAddress.From(new IPAddress([172, (byte)(16 + (flow >> 20)), (byte)(flow >> 12), (byte)(flow >> 4)]));
            GaleFlow forward = new()
            {
                Source = replica,
                Destination = node,
                SourcePort = new Be16((ushort)(20_000 + (flow & 15))),
                DestinationPort = new Be16(8080),
                NodeIndex = (ushort)(flow % 10 == 0 ? 7 : 1),
                ServiceId = (ushort)(flow % 3 == 0 ? 2 : 1),
                State = flow % 100 == 0 ? GaleFlowState.Fin : GaleFlowState.Established,
                LastSeenMs = 1000,
                CreatedMs = 500,
            };
            table.Put(
                new GaleFlowKey
                {
                    Source = client,
                    Destination = service,
                    SourcePort = new Be16(40_000),
                    DestinationPort = new Be16(80),
                    Protocol = (byte)Protocol.Tcp,
                },
                forward);
        }
    }
}
