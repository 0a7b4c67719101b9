using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Connections;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Planning;
using GaleLb.State.Forwarding;

namespace GaleLb.Bpf.Tests;

/// <summary>The names in records, after another node has taken the index and the address of a flow's node.</summary>
[Trait("Category", "Short")]
public sealed class RecordNameTests
{
    [Theory]
    [InlineData(1u)]
    [InlineData(30u)]
    public void NodeOf_EndedFlowOfAReplacedNode_IsTheFormerNode(uint days)
    {
        uint nowMs = days * 86_400_000;
        NodeRow former = new(new NodeIndex(0), new Generation(1), "former", World.NodeFour(0), 0, NodeFlows.Keep);
        ForwardingTable table = new(default, [], [], [former]) { Digest = "" };
        RecentTables tables = new();
        tables.Add(table, new LocalBinding([]), 0);
        tables.Add(table with { Nodes = [former with { Generation = new Generation(2), Name = "next" }] }, new LocalBinding([]), nowMs);
        GaleFlow flow = new() { Destination = GaleAddress.From(former.Address), NodeGeneration = GaleLimit.GenerationEnded };

        tables.NodeOf(flow with { CreatedMs = 1000 })!.Name.Should().Be("former");
        tables.NodeOf(flow with { CreatedMs = nowMs + 1000 })!.Name.Should().Be("next");
    }
}
