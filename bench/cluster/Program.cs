using GaleLb.Bench;
using GaleLb.Bench.Cluster;
using GaleLb.Bench.Raft;

// Called by run.sh, in the nodes' namespace. Usage: cluster-bench ROOT PREFIX DATA [--quick] [--json FILE] [--nodes N] [--seconds N]
// [--idle SECONDS] [--elections N] [--checks N] [--services N] [--defined N]
Arguments options = new(
    "cluster", args[3..], ["--quick"], ["--json", "--nodes", "--seconds", "--idle", "--elections", "--checks", "--services", "--defined"]);
bool isQuick = options.Has("--quick");
Site site = new(args[0], args[1], args[2]);
int count = options.Count("--nodes", isQuick ? 30 : Math.Min(10_000, 2_500 * Environment.ProcessorCount));
TimeSpan seconds = options.Seconds("--seconds", isQuick ? 1 : 20);
TimeSpan idle = options.Seconds("--idle", seconds.TotalSeconds);
int elections = options.Count("--elections", 0);
int checkedNodes = options.Count("--checks", 0);
int services = options.Count("--services", 0);
int defined = Math.Max(options.Count("--defined", 0), 2 * services);
Report report = new("cluster");
using Replicas replicas = new(site);
replicas.Start(defined > 0 ? DefinedSizes.Write(Math.Max(1, services), defined) : "");
await using Fleet fleet = new(count);
try
{
    Scenario scenario = new(replicas, fleet, report, seconds, idle);
    using CheckedServers? servers = checkedNodes > 0 ? new CheckedServers(site.Prefix) : null;
    await (defined > 0 ? scenario.RunDefinedAsync(defined)
        : checkedNodes > 0 ? scenario.RunChecksAsync(checkedNodes)
        : elections > 0 ? scenario.RunElectionsAsync(elections)
        : isQuick ? scenario.RunQuicklyAsync() : scenario.RunAsync());
}
finally
{
    report.Print();
}

if (options.Text("--json") is { } json)
    report.Write(json);
return 0;
