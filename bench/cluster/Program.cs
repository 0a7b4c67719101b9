using GaleLb.Bench.Cluster;

// Called by run.sh, in the nodes' namespace, with PREFIX DATA and the options of that script.
Arguments options = new(
    "cluster", args[2..], ["--quick"],
    ["--json", "--nodes", "--seconds", "--idle", "--elections", "--checks", "--services", "--defined", "--connections"]);
bool isQuick = options.Has("--quick");
Site site = new(args[0], args[1]);
int count = options.Count("--nodes", isQuick ? 30 : Math.Min(10_000, 2_500 * Environment.ProcessorCount));
TimeSpan seconds = options.Seconds("--seconds", isQuick ? 1 : 20);
TimeSpan idle = options.Seconds("--idle", seconds.TotalSeconds);
int elections = options.Count("--elections", 0);
int checkedNodes = options.Count("--checks", 0);
int connections = options.Count("--connections", 0);
int services = options.Count("--services", 0);
int defined = Math.Max(options.Count("--defined", 0), 2 * services);
Report report = new("cluster");
using Replicas replicas = new(site, site.HasKey ? await ClusterKey.CreateAsync(site.Data) : null) { HasPriority = connections > 0 };
replicas.Start(defined > 0 ? DefinedSizes.Write(Math.Max(1, services), defined) : "");
NodeCredentials credentials = await replicas.AdmitNodesAsync();
Reconnections reconnections = new(replicas, credentials, connections, report);
try
{
    await (connections > 0 ? ReconnectAsync() : RunScenarioAsync());
}
finally
{
    report.Print();
}

if (options.Text("--json") is { } json)
    report.Write(json);
foreach (string failure in reconnections.Failures)
    Console.Error.WriteLine($"bench cluster: {failure}");
return reconnections.Failures.Count > 0 ? 1 : 0;

async Task ReconnectAsync()
{
    using CheckedServers servers = new(site.Prefix);
    await reconnections.RestartAsync();
    if (!isQuick)
        await reconnections.LoseAsync();
}

async Task RunScenarioAsync()
{
    await using Fleet fleet = new(count, credentials);
    Scenario scenario = new(replicas, fleet, report, seconds, idle);
    using CheckedServers? servers = checkedNodes > 0 ? new CheckedServers(site.Prefix) : null;
    await (defined > 0 ? scenario.RunDefinedAsync(defined)
        : checkedNodes > 0 ? scenario.RunChecksAsync(checkedNodes)
        : elections > 0 ? scenario.RunElectionsAsync(elections)
        : isQuick ? scenario.RunQuicklyAsync() : scenario.RunAsync());
}
