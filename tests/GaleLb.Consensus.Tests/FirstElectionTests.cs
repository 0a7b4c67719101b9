using GaleLb.Testing;

namespace GaleLb.Consensus.Tests;

public sealed class FirstElectionTests
{
    [Fact]
    public async Task Start_WithAnElectionTimeoutOfADay_CampaignsAfterTheFirstTimeout()
    {
        await using TestCluster cluster = new(3, time: new ManualTime())
        {
            Configure = options => options with
            {
                Raft = options.Raft with { ElectionTicks = (int)(TimeSpan.FromDays(1) / options.Tick) },
                FirstElectionTimeout = TimeSpan.FromSeconds(2),
            },
        };

        cluster.StartAll();

        await cluster.BeatUntilAsync("a replica campaigns", () => cluster.Running.Any(n => n.Engine.Term.Value > 0));
    }
}
