namespace GaleLb.Bench.Raft;

/// <summary>Measures committed writes per second and their latency, in alternating rounds for all systems.</summary>
internal static class Writes
{
    private static readonly int[] Clients = [1, 16, 256];

    public static async Task MeasureAsync(Site site, Report report, int rounds, TimeSpan duration, TimeSpan warmUp)
    {
        for (int round = 1; round <= rounds; round++)
        {
            (double p50, double p99) = Anchor.Measure(site, duration / 2);
            report.Add("1 client, p50", "us", "anchor", p50);
            report.Add("1 client, p99", "us", "anchor", p99);
            foreach (Contender contender in Contender.All(site, TimeSpan.FromSeconds(1)))
            {
                using (contender)
                    await RunAsync(contender, report, duration, warmUp);
            }
        }
    }

    private static async Task RunAsync(Contender contender, Report report, TimeSpan duration, TimeSpan warmUp)
    {
        await contender.FoundAsync();
        int leader = await contender.SettleAsync();
        await Load.RunAsync(contender, leader, clients: 64, warmUp);
        foreach (int clients in Clients)
        {
            LoadResult result = await Load.RunAsync(contender, leader, clients, duration);
            string name = clients == 1 ? "1 client" : $"{clients} clients";
            report.Add($"{name}, writes", "1/s", contender.Name, result.PerSecond);
            report.Add($"{name}, p50", "us", contender.Name, result.P50);
            report.Add($"{name}, p99", "us", contender.Name, result.P99);
            report.Add($"{name}, processor time each", "us", contender.Name, result.ProcessorEach);
            Console.Error.WriteLine($"{contender.Name}: {name}: {result}");
            if (result.Failures > 0)
                throw new InvalidOperationException($"{contender.Name}: {result.Failures} writes of {name} failed.");
        }

        for (int replica = 1; replica <= Site.Replicas; replica++)
            report.Add("resident memory after that", "MB", contender.Name, contender.Resident(replica) / 1e6);
    }
}
