using System.Net;
using System.Runtime.CompilerServices;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.Flows;

/// <summary>Tests the list of flows with a real map.</summary>
public sealed class FlowListingTests
{
    private const int Flows = 100_000;

    [Fact]
    public void Filter_ForOpenConnections_LeavesOutHandshakesAndEndedOnes() => Enum.GetValues<GaleFlowState>()
        .Where(state => (FlowFilter.Everything with { State = "open" }).Matches(default, new GaleFlow { State = state }))
        .Should().Equal(GaleFlowState.Established, GaleFlowState.Fin, GaleFlowState.Udp);

    [RootFact]
    public void Read_OfManyFlows_FindsThoseThatTheFilterNames()
    {
        using FlowTable table = Create(Flows);
        Fill(table);

        // The first 256 flows have clients in 10.0.0.0/24. Every tenth flow belongs to node 7, every third to service 2, and every
        // hundredth is closing.
        Count(FlowFilter.Everything with { Client = IPNetwork.Parse("10.0.0.0/24") }).Should().Be(256);
        Count(FlowFilter.Everything with { Node = new NodeIndex(7) }).Should().Be(Flows / 10);
        Count(FlowFilter.Everything with { Services = [new ServiceId(2), new ServiceId(9)], State = "fin" }).Should().Be((Flows / 300) + 1);
        Count(FlowFilter.Everything with { State = "fin" }).Should().Be(Flows / 100);
        Count(FlowFilter.Everything with { SourcePort = 20_003 }).Should().Be(Flows / 16);
        Count(FlowFilter.Everything with { Protocol = Protocol.Udp }).Should().Be(0);
        Count(new FlowFilter(IPNetwork.Parse("10.0.0.0/24"), [new ServiceId(2)], new NodeIndex(7), Protocol.Tcp, "fin"))
            .Should().Be(1, "flow 0 alone is all of that");
        FlowListing.Read(table, FlowFilter.Everything, 1000, nowMs: 5000).Should().HaveCount(1000);
        FlowRow row = FlowListing.Read(table, FlowFilter.Everything with { Client = IPNetwork.Parse("10.0.0.3/32") }, 10, nowMs: 5000)
            .Should().ContainSingle().Subject;
        (row.Client, row.NodeIndex, row.ServiceId, row.State, row.Idle).Should().Be(
            (IPEndPoint.Parse("10.0.0.3:40000"), new NodeIndex(1), new ServiceId(2), "established", TimeSpan.FromSeconds(4)));

        int Count(FlowFilter filter) => FlowListing.Read(table, filter, int.MaxValue, nowMs: 5000).Length;
    }

    [RootFact]
    public void Census_CountsOpenFlowsOfThisReplica()
    {
        using FlowTable table = Create(100);
        ushort port = 20_000;
        foreach (GaleFlowState state in Enum.GetValues<GaleFlowState>().Where(s => s != GaleFlowState.None))
            Put("203.0.113.9", state);
        Put("2001:db8::1", GaleFlowState.Established);
        Put("2001:db8::2", GaleFlowState.Established);
        Put("2001:db8:0:1::1", GaleFlowState.Established, source: "fd00::2");
        Put("198.51.100.1", GaleFlowState.Established, source: "10.98.2.2");
        Put("198.51.100.2", GaleFlowState.Established, source: "10.98.2.3"); // a copy whose client's packets pass here
        for (int set = 0; set < table.Sets; set++)
        {
            for (int slot = 0; slot < GaleLimit.FlowSlots; slot++)
            {
                if (table.TryRead(set, slot, out _, out GaleFlow flow) && flow.Source.Word[3].Host % 256 == 2)
                    table.At(set).Slot[slot].Copied = 1;
            }
        }

        IPAddress held = IPAddress.Parse("fd00::2");
        GaleAddress[] moving = [GaleAddress.From(held), GaleAddress.From(IPAddress.Parse("10.98.2.3"))];
        OwnFlows own = new([held], moving);

        FlowCensus census = FlowCensus.Take(table, FlowFilter.Everything, clientsMax: 2, own);

        census.Targets.Should().Equal(new Dictionary<FlowTarget, FlowCount>
        {
            [new FlowTarget(new ServiceId(1), new NodeIndex(7), new Generation(2), Protocol.Tcp, 8080)] = new(Open: 6, All: 11),
        });
        census.Clients.Should().Equal((IPNetwork.Parse("203.0.113.9/32"), 3), (IPNetwork.Parse("2001:db8::/64"), 2));
        census.RecentClients.Should().Equal((IPNetwork.Parse("203.0.113.9/32"), 5));
        census.Copies.Should().Be(2);
        FlowCensus.Take(table, FlowFilter.Everything with { State = "syn_sent" }, 2, new OwnFlows([], []))
            .Clients.Should().ContainSingle(c => c.Open == 1);
        FlowQuota[] quotas = [new([new NodeIndex(6)], 99), new([new NodeIndex(8), new NodeIndex(7)], 99)];
        OldestFlows.Find(table, FlowFilter.Everything, quotas, own, nowMs: 0).Select(found => found.Length).Should().Equal(0, 6);

        void Put(string client, GaleFlowState state, string? source = null)
        {
            GaleAddress other = GaleAddress.From(IPAddress.Parse(client.Contains(':', StringComparison.Ordinal) ? "fd00::1" : "10.98.2.1"));
            table.Put(
                new GaleFlowKey
                {
                    Source = GaleAddress.From(IPAddress.Parse(client)),
                    Destination = other,
                    SourcePort = new Be16(++port),
                    DestinationPort = new Be16(80),
                    Protocol = (byte)Protocol.Tcp,
                },
                new GaleFlow
                {
                    Source = source is null ? other : GaleAddress.From(IPAddress.Parse(source)),
                    Destination = other,
                    SourcePort = new Be16(port),
                    DestinationPort = new Be16(8080),
                    NodeIndex = 7,
                    NodeGeneration = 2,
                    ServiceId = 1,
                    State = state,
                });
        }
    }

    private static FlowTable Create(uint flows)
    {
        uint sets = FlowTable.SetsFor(2 * flows, 0);
        return new FlowTable(Map, seed: 1);

        BpfMappedArray Map(string name)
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
