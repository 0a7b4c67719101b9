using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Findings;
using GaleLb.LoadBalancer.Tests.Support;

namespace GaleLb.LoadBalancer.Tests.Findings;

public sealed class FindingLogTests
{
    private readonly ManualTime _time = new();
    private readonly ToldLogger<FindingLog> _told = new();
    private readonly FindingLog _log;

    public FindingLogTests() => _log = new(_time, _told);

    [Theory]
    [InlineData("node_refused")]
    [InlineData("node_token_refused")]
    public void Write_EverNewRefusedNodes_StopsForADayAndSaysSo(string code)
    {
        for (int node = 0; node < 1000; node++)
            _log.Write([Of(code, node)], []);

        _told.Lines.Should().HaveCount(FindingLog.RefusalLinesPerDayMax + 1);
        _told.Lines.Last().Should().Contain("not logged");
        _log.Write([Of("node_failed", 1)], []);
        _told.Lines.Last().Should().Be("Risk: node_failed, node n1: the cause");
        _time.Advance(TimeSpan.FromDays(1));
        _log.Write([Of(code, 1)], []);
        _told.Lines.Last().Should().Be($"Risk: {code}, node n1: the cause");
    }

    [Fact]
    public void Write_ManyFailedNodes_ShareALine()
    {
        _log.Write(Enumerable.Range(1, 6).Select(node => Of("node_failed", node)), []);
        _log.Write([], []);

        _told.Lines.Should().Equal(
            "Risk: node_failed, nodes n1, n2, n3 and 3 more", "No longer found: node_failed, nodes n1, n2, n3 and 3 more");
    }

    private static VisibleFinding Of(string code, int node) => VisibleFinding.Of(new Finding(code, "the cause") { Node = $"n{node}" }, "");
}
