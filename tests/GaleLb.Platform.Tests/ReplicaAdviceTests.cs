namespace GaleLb.Platform.Tests;

public sealed class ReplicaAdviceTests
{
    [Theory]
    [InlineData("galelb-x7k2p", "edge", "kubectl -n edge delete pod galelb-x7k2p")]
    [InlineData(null, null, "systemctl restart gale-lb")]
    [InlineData("galelb-x7k2p", "", "systemctl restart gale-lb")]
    public void Restart_WithAndWithoutAPod_NamesTheCommandThatWorks(string? pod, string? space, string expected) =>
        ReplicaAdvice.For(name => name == "GALE_POD_NAME" ? pod : space).Restart.Should().Be(expected);

    [Fact]
    public void AllAdvice_InAPod_NamesNoToolOfSystemd()
    {
        ReplicaAdvice advice = ReplicaAdvice.For(_ => "a");

        var texts = typeof(ReplicaAdvice).GetProperties().Select(property => property.GetValue(advice)).OfType<string>();

        string.Join('\n', texts).Should().Contain("kubectl").And.NotContainAny("systemctl", "journalctl", "coredumpctl");
    }
}
