namespace GaleLb.Consensus.Tests.Campaign;

/// <summary>Shows with one plan that the campaign works. Its faults are fixed, but the order of all other events is random.</summary>
[Trait("Category", "Search")]
public sealed class CampaignTests
{
    [Fact]
    public async Task Run_LeaderIsKilled_AddressesAreHeldAndStatesAreEqual()
    {
        StormPlan plan = new()
        {
            Seed = 1,
            Count = 3,
            Starts = [0, 0, 0],
            Loss = 0,
            Repetition = 0,
            DelayMax = 0,
            SyncTime = 0,
            SnapshotEntries = 60,
            SnapshotTime = 0,
            LeaseReads = false,
            Faults = [new Fault(FaultKind.Kill, At: 2000, Lasts: null, [Fault.Leader])],
            HasState = true,
        };
        await using PunctualClock clock = new(Storm.ElectionTimeout);

        StormResult result = await Storm.RunAsync(plan, PlantedBug.None, clock);

        result.Violations.Should().BeEmpty();
        result.Acknowledged.Should().BePositive();
        result.Taken.Should().BeGreaterThanOrEqualTo(2);
        result.Compared.Should().BePositive();
    }
}
