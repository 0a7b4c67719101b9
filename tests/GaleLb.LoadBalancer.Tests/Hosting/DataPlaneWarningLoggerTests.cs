using System.Collections.Immutable;
using GaleLb.LoadBalancer.Hosting;
using GaleLb.LoadBalancer.Tests.Support;

namespace GaleLb.LoadBalancer.Tests.Hosting;

public sealed class DataPlaneWarningLoggerTests
{
    [Fact]
    public async Task Round_OfAWarning_ReportsItOnceEachTimeItBegins()
    {
        ToldLogger<DataPlaneWarningLogger> log = new();
        ImmutableArray<string> warnings = [];
        await using DataPlaneWarningLogger watch = new(() => warnings, new ManualTime(), log);
        ImmutableArray<string>[] rounds = [["slow"], ["slow"], ["slow", "blind"], ["blind"], ["slow", "blind"]];
        foreach (ImmutableArray<string> now in rounds)
        {
            warnings = now;
            await watch.RunOnceAsync(CancellationToken.None);
        }

        log.Lines.Should().Equal("Data plane: slow", "Data plane: blind", "Data plane: slow");
    }
}
