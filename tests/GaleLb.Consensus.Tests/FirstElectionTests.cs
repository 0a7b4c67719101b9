namespace GaleLb.Consensus.Tests;

public sealed class FirstElectionTests
{
    [Fact]
    public async Task Start_WithAnElectionTimeoutOfADay_CampaignsAfterTheFirstTimeout()
    {
        await using TestCluster cluster = new(3)
        {
            ElectsByTimeout = true,
            Configure = options => options with
            {
                Raft = options.Raft with { ElectionTicks = (int)(TimeSpan.FromDays(1) / options.Tick) },
                FirstElectionTimeout = TestCluster.ElectionTimeout,
            },
        };

        cluster.StartAll();

        await cluster.BeatUntilAsync("a replica campaigns", () => cluster.Running.Any(n => n.Engine.Term.Value > 0));
    }
}
