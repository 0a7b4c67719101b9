using GaleLb.Consensus.Tests.Campaign;

// Runs the campaign of tests/fuzz/consensus.sh. A test runner uses this assembly as a normal test assembly.
CampaignOptions options;
try
{
    options = CampaignOptions.Parse(args);
}
catch (FormatException e)
{
    Console.Error.WriteLine(e.Message);
    Console.Error.WriteLine(CampaignOptions.Usage);
    return 2;
}

bool isClean = options.ProvePlants
    ? await CampaignRunner.ProvePlantsAsync(options, Console.WriteLine)
    : await new CampaignRunner(options, Console.WriteLine).RunAsync() == 0;
return isClean ? 0 : 1;
