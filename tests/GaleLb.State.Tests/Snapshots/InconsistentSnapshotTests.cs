using System.Net;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Pools;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;
using GaleLb.State.Snapshots;

namespace GaleLb.State.Tests.Snapshots;

/// <summary>Snapshots whose fields can be read, but describe a state that no rule produces.</summary>
public sealed class InconsistentSnapshotTests
{
    private readonly Cluster _cluster = Cluster.Bootstrapped(null, Cluster.Web, Cluster.Service("db", 5432)).WithRoutable(2);

    private ClusterState State => _cluster.State;

    [Fact]
    public void Decode_AddressWithTwoHolders_IsRefused()
    {
        NodePlace place = _cluster.Node("node-1").Place!;

        Refuses(With(_cluster.Node("node-2") with { Place = place }), "two nodes hold the address 10.0.0.2");
        Refuses(State with { Retired = State.Retired.Add(IpKey.Of(place.Address), new(place, "old", default)) }, "is held and retired");
    }

    [Fact]
    public void Decode_RingsThatDoNotMatchTheNodes_AreRefused()
    {
        ServiceRecord web = State.Services["web"];

        Refuses(With(web with { Ring = null }), "service 'web' has ring 0 with 2 nodes");
        Refuses(With(web with { Ring = new RingId(9) }), "ring 9 does not stand for one set of nodes");
        Refuses(With(_cluster.Node("node-2") with { Services = ["db"] }), "does not stand for one set of nodes");
    }

    [Theory]
    [InlineData("node-2")]
    [InlineData("none")]
    public void Decode_ChosenNodeThatCannotServe_IsRefused(string node)
    {
        _cluster.Apply(new ReplaceService(Cluster.Web with { Scheduler = Scheduler.First }));
        _cluster.Apply(new DrainNode("node-2", Force: true));

        Refuses(With(State.Services["web"] with { Chosen = node }), $"uses the node '{node}', which cannot serve it");
    }

    [Fact]
    public void Decode_FieldsOfALaterStateVersion_AreRefused()
    {
        ClusterState old = Cluster.BootstrappedAt(5).WithRoutable(1).State;
        byte[] snapshot = StateSnapshotCodec.Encode(old);
        ClusterState probing = old with { Nodes = old.Nodes.SetItem("node-1", old.Nodes["node-1"] with { Phase = NodePhase.Probing }) };
        int phaseAt = snapshot.AsSpan().CommonPrefixLength(StateSnapshotCodec.Encode(probing));

        foreach (byte phase in new byte[] { 4, 0x41, 0x81 })
        {
            snapshot[phaseAt] = phase;
            Refuses(snapshot, $"no phase has the number {phase}");
        }
    }

    [Fact]
    public void Decode_IdempotencyKeyTwice_IsRefused()
    {
        _cluster.Apply(new CommandEnvelope(new UndrainNode("node-1")) { IdempotencyKey = "key-1" });
        _cluster.Apply(new CommandEnvelope(new UndrainNode("node-1")) { IdempotencyKey = "key-2" });
        byte[] snapshot = StateSnapshotCodec.Encode(State);

        "key-1"u8.CopyTo(snapshot.AsSpan(snapshot.AsSpan().IndexOf("key-2"u8)));

        Refuses(snapshot, "the key 'key-1' occurs twice");
    }

    [Theory]
    [InlineData("prod", "the key 'web' has two addresses of one family")]
    [InlineData("gone", "no group is named 'gone'")]
    public void Decode_AssignmentThatNoClaimCanMake_IsRefused(string group, string fault)
    {
        Pools.PoolCluster pools = new();
        pools.Claim("prod", "web");
        IpKey address = IpKey.Of(IPAddress.Parse("192.0.2.2"));
        PoolState wrong = pools.State.Pools with { Assigned = pools.State.Pools.Assigned.Add(address, new(address, group, "web", "a")) };

        Refuses(pools.State with { Pools = wrong }, fault);
    }

    [Theory]
    [InlineData(0, 0, "format version 1 to 3 expected, 0 found")]
    [InlineData(4, 0, "format version 1 to 3 expected, 4 found")]
    [InlineData(2, 16, "format version 2 without a need for it")]
    [InlineData(3, 13, "format version 3 without a need for it")]
    public void Decode_AnotherFormatThanTheStateNeeds_IsRefused(byte format, int emptyEnding, string fault) =>
        Refuses([format, .. StateSnapshotCodec.Encode(State).Skip(1), .. new byte[emptyEnding]], fault);

    [Fact]
    public void Decode_SecondAddressWithoutAFirstOfTheOtherVersion_IsRefused()
    {
        NodeRecord node = _cluster.Node("node-1");
        NodePlace second = new(new NodeIndex(9), new Generation(9), IPAddress.Parse("fd00::1"));

        Refuses(With(node with { SecondPlace = second, Place = null }), "cannot have the second address");
        Refuses(With(node with { SecondPlace = second with { Address = IPAddress.Parse("10.0.9.9") } }), "cannot have the second address");
    }

    [Fact]
    public void Decode_RemovedNodeWithTheIndexOfAnother_IsRefused()
    {
        LingeringPlace left = new("old", "", _cluster.Node("node-1").Place!, 0, State.AppliedIndex);

        Refuses(State with { Lingering = State.Lingering.Add(left) }, "has the index of another one");
    }

    private static void Refuses(ClusterState state, string fault) => Refuses(StateSnapshotCodec.Encode(state), fault);

    private static void Refuses(byte[] snapshot, string fault) =>
        Assert.Throws<InvalidDataException>(() => StateSnapshotCodec.Decode(snapshot)).Message.Should().Contain(fault);

    private ClusterState With(NodeRecord node) => State with { Nodes = State.Nodes.SetItem(node.Name, node) };

    private ClusterState With(ServiceRecord service) => State with { Services = State.Services.SetItem(service.Name, service) };
}
