using System.Net;
using GaleLb.State.Addresses;
using GaleLb.State.Services;

namespace GaleLb.State.Tests.Addresses;

public sealed class FloatingDefinitionTests
{
    private static readonly FloatingDefinition Front = new("front", [IPAddress.Parse("192.0.2.1")]);

    [Fact]
    public void Check_Fault_NamesItsKey()
    {
        FieldOf(Front).Should().BeNull();
        FieldOf(Front, Front with { Addresses = [IPAddress.Parse("192.0.2.2")] }).Should().Be("floating.front.name");
        FieldOf(Front with { Addresses = [] }).Should().Be("floating.front.addresses");
        IEnumerable<IPAddress> tooMany = Enumerable.Range(1, FloatingDefinition.PreferMax + 1).Select(n => IPAddress.Parse($"10.0.0.{n}"));
        FieldOf(Front with { Prefer = [.. tooMany] }).Should().Be("floating.front.prefer");
        FieldOf(Front with { HealthCheck = new() { Port = 80, FallbackPort = 81 } }).Should().Be("floating.front.check");
    }

    [Theory]
    [InlineData(CheckType.Tcp, 0, null)]
    [InlineData(CheckType.Http, 80, null)]
    [InlineData(CheckType.Http, 0, "floating.front.check.port")]
    public void Check_WithoutAPort_HasOnlyTimes(CheckType type, ushort port, string? field) =>
        FieldOf(Front with { HealthCheck = new() { Type = type, Port = port, Fall = 7 } }).Should().Be(field);

    [Theory]
    [InlineData(false, "", "", false)]
    [InlineData(true, "", "", true)]
    [InlineData(false, "nginx", "", true)]
    [InlineData(false, "", "nginx", true)]
    public void NeedsRunner_ForProgramsUnitsAndProcesses(bool hasPrograms, string unit, string process, bool needsRunner) =>
        (Front with { HasPrograms = hasPrograms, Unit = unit, Process = process }).NeedsRunner.Should().Be(needsRunner);

    private static string? FieldOf(params FloatingDefinition[] all) => FloatingDefinition.Check([.. all])?.Field;
}
