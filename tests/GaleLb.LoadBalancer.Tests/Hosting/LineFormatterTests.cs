using GaleLb.LoadBalancer.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace GaleLb.LoadBalancer.Tests.Hosting;

public sealed class LineFormatterTests
{
    [Fact]
    public void Write_AMessageAndAnException_IsOneLineWithoutControls()
    {
        using StringWriter output = new();
        LogEntry<string> entry = new(
            LogLevel.Warning, "gale-lb.rest", new EventId(3), "asked by x\n2026-01-01T00:00:00.000Z info: forged\e[2J",
            new InvalidDataException("one\ntwo"),
            (state, _) => state);

        new LineFormatter(new ManualTime()).Write(entry, scopeProvider: null, output);

        output.ToString().Should().Be(
            "2026-01-01T00:00:00.000Z warn: gale-lb.rest[3] asked by x\\n2026-01-01T00:00:00.000Z info: forged\\x1b[2J "
            + "System.IO.InvalidDataException: one two\n");
    }

    [Theory]
    [InlineData(LogLevel.Information, "20")]
    [InlineData(LogLevel.Warning, "<4>20")]
    [InlineData(LogLevel.Error, "<3>20")]
    [InlineData(LogLevel.Critical, "<2>20")]
    public void Write_ToTheJournal_BeginsWithThePriority(LogLevel level, string start)
    {
        using StringWriter output = new();

        new LineFormatter(new ManualTime(), toJournal: true).Write(
            new LogEntry<string>(level, "c", default, "text", null, (text, _) => text), scopeProvider: null, output);

        output.ToString().Should().StartWith(start);
    }
}
