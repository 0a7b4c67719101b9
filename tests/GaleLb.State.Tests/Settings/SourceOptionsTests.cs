using System.Net;
using GaleLb.State.Commands;
using GaleLb.State.Nodes;
using GaleLb.State.Settings;

namespace GaleLb.State.Tests.Settings;

/// <summary>The options for DNS that sources have from state version 7 on.</summary>
public sealed class SourceOptionsTests
{
    private static readonly NodeSource Plain = new("db", "db.example", [IPEndPoint.Parse("10.0.0.53:53")], 0, 100, []);

    private static readonly NodeSource[] WithOptions =
    [
        Plain with { NameServers = [], UsesMachineServers = true },
        Plain with { Family = SourceFamily.IPv4 },
        Plain with { Family = SourceFamily.IPv6, MaxConnections = 9 },
        Plain with { HoldMs = 30_000 },
    ];

    [Fact]
    public void Source_WithoutOptions_HasTheEncodingAndSettingsOfVersion6()
    {
        Decode(Encode(Plain), 6).Should().Be(Plain);
        With(Plain).StateVersionMin.Should().Be(6);
        SettingsDigest.List(With(Plain)).Select(s => $"{s.Key}={s.Value}").Where(s => s.StartsWith("nodes.", StringComparison.Ordinal))
            .Should().Equal(
                "nodes.db.dns=db.example", "nodes.db.name_servers=10.0.0.53:53", "nodes.db.port=0", "nodes.db.services=",
                "nodes.db.weight=100");
    }

    [Fact]
    public void Source_WithAnOption_IsStoredFromVersion7On()
    {
        foreach (NodeSource source in WithOptions)
        {
            Decode(Encode(source), 7).Should().Be(source);
            FluentActions.Invoking(() => Decode(Encode(source), 6)).Should().Throw<InvalidDataException>();
            With(source).StateVersionMin.Should().Be(7);
            With(source).For(6).Sources.Should().BeEmpty();
        }

        WithOptions.Append(Plain).Select(source => SettingsDigest.Of(With(source))).Should().OnlyHaveUniqueItems();
    }

    [Fact]
    public void Check_OptionsThatMakeNoSense_NamesTheKey()
    {
        (Plain with { UsesMachineServers = true }).Check()!.Value.Field.Should().Be("name_servers");
        (Plain with { IsHost = true }).Check()!.Value.Field.Should().Be("host");
        (Plain with { HoldMs = -1 }).Check()!.Value.Field.Should().Be("hold");
        (Plain with { NameServers = [], Family = SourceFamily.IPv4 }).Check().Should().Be(("family", "is only for dns or host"));
    }

    private static ClusterSettings With(NodeSource source) => new(new NodeHealthSettings(), [Cluster.Web]) { Sources = [source] };

    private static byte[] Encode(NodeSource source) => CommandCodec.Encode(
        new CommandEnvelope(new StageSettings(With(source))), CommandCodec.LastUntagged);

    private static NodeSource Decode(byte[] bytes, uint version) =>
        ((StageSettings)CommandCodec.Decode(bytes, version).Command).Settings.Sources.Single();
}
