using System.Net;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using GaleLb.State.Services;
using GaleLb.State.Settings;
using GaleLb.State.Snapshots;

namespace GaleLb.State.Tests.Services;

/// <summary>Services with port ranges: how they are stored, with which services they conflict, and which ports nodes receive.</summary>
public sealed class PortRangeTests
{
    private static readonly ServiceDefinition Rtp = Cluster.Service("rtp", 10000) with { LastPort = 10999 };

    [Fact]
    public void Encode_Range_HasItsLastPortBehindTheFlags()
    {
        byte[] encoded = CommandCodec.Encode(new CommandEnvelope(new AddService(Rtp)), CommandCodec.LastUntagged);

        Convert.ToHexStringLower(encoded).Should().EndWith("1027" + "060000" + "1027" + "80" + "02" + "f72a");
    }

    [Fact]
    public void Apply_RangeBeforeItsStateVersion_IsRefused()
    {
        Cluster cluster = Cluster.BootstrappedAt(StateVersions.PortRanges - 1);

        cluster.Apply(new AddService(Rtp)).Outcome.Should().Be(CommandOutcome.Invalid);

        Rtp.For(3).Should().BeNull("a single port is another service");
        new ClusterSettings(new NodeHealthSettings(), [Cluster.Web, Rtp]).For(3).Services.Should().Equal(Cluster.Web);
    }

    [Theory]
    [InlineData(9999, 9999, null)]
    [InlineData(11000, 11000, null)]
    [InlineData(10000, 10000, 10000)]
    [InlineData(10999, 12000, 10999)]
    [InlineData(9000, 10000, 10000)]
    [InlineData(1, 65535, 10000)]
    public void Apply_PortsWithinARange_AreRefusedByTheFirstOfThem(ushort first, ushort last, int? collides)
    {
        Cluster cluster = Cluster.Bootstrapped();
        cluster.Apply(new AddService(Rtp)).IsOk.Should().BeTrue();
        cluster.Apply(new RemoveService("web"));

        CommandAnswer answer = cluster.Apply(new AddService(Cluster.Service("other", first) with { LastPort = last }));

        (answer.IsOk, answer.Message).Should().Be(
            collides is null ? (true, "") : (false, $"service 'rtp' is already at self:{collides}/tcp"));
        cluster.Apply(new AddService(Cluster.Service("udp", 10500) with { Protocol = Protocol.Udp })).IsOk.Should().BeTrue();
        cluster.Apply(new AddService(Cluster.Service("elsewhere", 10500, "192.0.2.1"))).IsOk.Should().BeTrue();
    }

    [Theory]
    [InlineData(10000, 9999, 10000, "last_port")]
    [InlineData(10000, 10999, 64537, "target_port")]
    public void Check_BadRange_NamesTheField(ushort first, ushort last, ushort target, string field) =>
        (Rtp with { Port = first, LastPort = last, TargetPort = target }).Check()!.Value.Field.Should().Be(field);

    [Fact]
    public void Derive_Range_ShiftsEachPortAndIgnoresTheNodesOwn()
    {
        Cluster cluster = Cluster.Bootstrapped();
        cluster.Apply(new NodeRegister("node-1", LogIndex.Zero, Cluster.At("10.0.0.1", port: 8080), Serving: true)).IsOk
            .Should().BeTrue();
        cluster.Apply(new AddService(Rtp with { Nodes = Cluster.AllNodes })).IsOk.Should().BeTrue();
        string digest = cluster.Table().Digest;
        Port(10500).Should().Be(10500);

        cluster.Apply(new ReplaceService(Rtp with { TargetPort = 20000 })).IsOk.Should().BeTrue();
        Port(10999).Should().Be(20999);
        cluster.Apply(new ReplaceService(Rtp with { LastPort = 10998 })).IsOk.Should().BeTrue();

        cluster.Table().Digest.Should().NotBe(digest, "the last port is a part of it");

        int Port(ushort port)
        {
            ForwardingTable table = cluster.Table();
            return table.Services.Single(s => s.Name == "rtp").PortAt(table.Nodes[0], port);
        }
    }

    [Fact]
    public void Snapshot_WithARange_IsTheSameState()
    {
        Cluster cluster = Cluster.Bootstrapped();
        cluster.Apply(new AddService(Rtp with { Addresses = [IPAddress.Parse("192.0.2.1")] }));

        byte[] bytes = StateSnapshotCodec.Encode(cluster.State);

        StateSnapshotCodec.Encode(StateSnapshotCodec.Decode(bytes)).Should().Equal(bytes);
    }

    [Fact]
    public void List_Range_IsWrittenAsInTheFile() =>
        SettingsDigest.List(new ClusterSettings(new NodeHealthSettings(), [Rtp]))
            .Should().Contain(new Setting("services.rtp.port", "10000-10999"));
}
