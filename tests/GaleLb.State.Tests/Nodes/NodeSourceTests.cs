using System.Net;
using GaleLb.State.Nodes;

namespace GaleLb.State.Tests.Nodes;

public sealed class NodeSourceTests
{
    private static readonly NodeSource File = new("db", "/nodes", [], 0, 100, []);
    private static readonly NodeSource Dns = File with { NameServers = [IPEndPoint.Parse("192.0.2.53:53")] };

    [Theory]
    [InlineData("db-10.0.0.1", true)]
    [InlineData("db-10.0.0.1_80", true)]
    [InlineData("db-fd00--1", true)]
    [InlineData("db-2001-db8--1", true)]
    [InlineData("db-1-fd00--1", false)]
    [InlineData("db", false)]
    [InlineData("db-primary", false)]
    [InlineData("db.10.0.0.1", false)]
    [InlineData("mx-10.0.0.1", false)]
    [InlineData("db-10.0.0.1_65536", false)]
    [InlineData("db-10.0.0.1_80_1", false)]
    public void CouldName_AnyName_HoldsOnlyForItsOwnWithAnAddress(string node, bool expected) => File.CouldName(node).Should().Be(expected);

    [Fact]
    public void Check_WrongValue_NamesItsField()
    {
        FieldOf(File with { Name = "" }).Should().Be("name");
        FieldOf(File with { Name = new string('a', 200) }).Should().BeNull();
        FieldOf(File with { Name = new string('a', 201) }).Should().Be("name");
        FieldOf(File with { Location = "" }).Should().Be("file");
        FieldOf(Dns with { Location = new string('a', 1025) }).Should().Be("dns");
        FieldOf(Dns with { UsesMachineServers = true }).Should().Be("name_servers");
        FieldOf(File with { HoldMs = 1 }).Should().Be("hold");
        FieldOf(File with { Family = SourceFamily.IPv4 }).Should().Be("family");
        FieldOf(Dns with { HoldMs = -1 }).Should().Be("hold");
        FieldOf(Dns with { HoldMs = NodeSource.HoldMsMax }).Should().BeNull();
        FieldOf(Dns with { HoldMs = NodeSource.HoldMsMax + 1 }).Should().Be("hold");
        FieldOf(Dns with { Limits = new(false, false, [new(IPAddress.Parse("10.0.0.1"), 8)]) }).Should().Be("dns");
        FieldOf(File with { Weight = 1001 }).Should().Be("weight");
        FieldOf(File with { MaxConnections = 1_000_001 }).Should().Be("max_connections");
        FieldOf(File with { Services = ["b", "a"] }).Should().Be("services");

        static string? FieldOf(NodeSource source) => source.Check()?.Field;
    }

    [Fact]
    public void Equals_OneFieldDiffers_IsFalse()
    {
        NodeSource?[] others =
            [null, Dns, File with { Port = 1 }, File with { Limits = TargetLimits.None }, File with { Services = ["web"] }];

        others.Where(other => File.Equals(other)).Should().BeEmpty();
    }

    [Fact]
    public void ShortNameHint_IsOnlyForDnsWithoutADomain() =>
        new[] { Dns with { Location = "db" }, Dns with { Location = "db.example" }, File }.Select(source => source.ShortNameHint is null)
            .Should().Equal(false, true, true);

    [Fact]
    public void Check_EmptyLocation_NamesTheKeyOfItsKind() =>
        new[] { Dns, File, File with { IsHost = true } }.Select(source => (source with { Location = "" }).Check()?.Field)
            .Should().Equal("dns", "file", "host");
}
