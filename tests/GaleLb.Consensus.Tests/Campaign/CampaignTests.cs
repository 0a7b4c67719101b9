namespace GaleLb.Consensus.Tests.Campaign;

/// <summary>A short part of the campaign. `./build.sh fuzz consensus` runs as much of it as you want.</summary>
public sealed class CampaignTests
{
    [Fact]
    public async Task Run_AFewSeeds_BreaksNoRule()
    {
        List<string> output = [];

        int failed = await new CampaignRunner(new CampaignOptions { Seeds = 12 }, output.Add).RunAsync();

        failed.Should().Be(0, string.Join('\n', output));
    }
}
