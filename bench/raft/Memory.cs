namespace GaleLb.Bench.Raft;

/// <summary>
/// Measures the resident memory with many records: registered nodes in gale-lb, and keys with values of the same size in etcd.
/// </summary>
internal static class Memory
{
    private const int Records = 10_000;

    public static async Task MeasureAsync(Site site, Comparison report)
    {
        foreach (Contender contender in Contender.All(site, TimeSpan.FromSeconds(1)))
        {
            using (contender)
            {
                await contender.FoundAsync();
                int leader = await contender.SettleAsync();
                await contender.FillAsync(leader, Records);
                for (int replica = 1; replica <= Site.Replicas; replica++)
                {
                    report.Add(
                        round: 1, $"resident memory with {Records:N0} nodes or keys", "MB", contender.Name,
                        contender.Resident(replica) / 1e6);
                }
            }
        }
    }
}
