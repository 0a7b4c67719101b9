namespace GaleLb.Bench.Raft;

/// <summary>Measures committed writes per second and their latency, in alternating rounds for all systems.</summary>
internal static class Writes
{
    private static readonly int[] Clients = [1, 16, 256];

    public static async Task MeasureAsync(Site site, Comparison report, int rounds, TimeSpan duration, TimeSpan warmUp)
    {
        using Contenders contenders = new(site, TimeSpan.FromSeconds(1));
        await contenders.FoundAsync();
        using Anchor? anchor = site.Against is null ? new(site) : null;
        foreach (Contender contender in contenders.InTurn())
            await Load.RunAsync(contender, await contender.SettleAsync(), clients: 64, warmUp);
        for (int round = 1; round <= rounds; round++)
        {
            foreach (int clients in Clients)
            {
                foreach (Contender contender in contenders.InTurn())
                    await RunAsync(contender, report, round, clients, duration);
            }

            foreach (Contender contender in contenders.InTurn())
                await contender.CompactAsync(await contender.SettleAsync(), shrinks: round == rounds);
            if (anchor is not null)
            {
                (double p50, double p99) = anchor.Measure(duration / 2);
                report.Add(round, "1 client, p50", "us", "anchor", p50);
                report.Add(round, "1 client, p99", "us", "anchor", p99);
            }

            Console.Error.WriteLine($"round {round} of {rounds}");
        }

        foreach (Contender contender in contenders.InTurn())
        {
            for (int replica = 1; replica <= Site.Replicas; replica++)
                report.Add(rounds, "resident memory after that", "MB", contender.Name, contender.Resident(replica) / 1e6);
        }
    }

    private static async Task RunAsync(Contender contender, Comparison report, int round, int clients, TimeSpan duration)
    {
        LoadResult result = await Load.RunAsync(contender, await contender.SettleAsync(), clients, duration);
        string name = clients == 1 ? "1 client" : $"{clients} clients";
        if (result.Failures > 0)
            throw new InvalidOperationException($"{contender.Name}: {result.Failures} writes of {name} failed.");
        report.Add(round, $"{name}, writes", "1/s", contender.Name, result.PerSecond);
        report.Add(round, $"{name}, p50", "us", contender.Name, result.P50);
        report.Add(round, $"{name}, p99", "us", contender.Name, result.P99);
        report.Add(round, $"{name}, processor time each", "us", contender.Name, result.ProcessorEach);
    }
}
