using System.Net;
using GaleLb.Bench.Raft;

// Called by run.sh, in a client's namespace. Usage:
// raft-bench PREFIX DATA [--quick] [--json FILE] [--rounds N] [--seconds N] [--kills N] [--entries N] [--only
// orders,failover,memory,restart] [--against DIRECTORY]
//   raft-bench anchor FILE ADDRESS [PEER]
if (args is ["anchor", var file, var own, ..])
{
    Anchor.Serve(file, IPAddress.Parse(own), args.Length > 3 ? IPAddress.Parse(args[3]) : null);
    return 0;
}

Arguments options = new(
    "raft", args[2..], ["--quick"], ["--json", "--rounds", "--seconds", "--kills", "--entries", "--only", "--against"]);
bool isQuick = options.Has("--quick");
Site site = new(args[0], args[1]) { HasEtcd = !isQuick, Against = options.Text("--against") };
if (site.Against is not null && !File.Exists(Path.Combine(site.Against, "gale-lb")))
{
    Console.Error.WriteLine($"bench raft: --against {site.Against}: a directory with gale-lb is expected");
    return 2;
}

int rounds = options.Count("--rounds", isQuick ? 1 : 31);
TimeSpan seconds = options.Seconds("--seconds", isQuick ? 0.2 : 0.5);
int kills = options.Count("--kills", 20);
int entries = options.Count("--entries", 1_000_000);
string[] parts = isQuick && options.Text("--only") is null
    ? ["orders"]
    : options.Parts("--only", "orders", "failover", "memory", "restart");

// Two parts ask with a new connection every few milliseconds. With TLS, they would measure the handshakes.
Site plain = site with { HasKey = false };
Comparison report = new();
if (parts.Contains("orders"))
    await Writes.MeasureAsync(site, report, rounds, seconds, warmUp: TimeSpan.FromSeconds(isQuick ? 0.2 : 4));
if (parts.Contains("failover"))
{
    foreach (int milliseconds in new[] { 1000, 300 })
        await Failover.MeasureAsync(plain, report, TimeSpan.FromMilliseconds(milliseconds), kills);
}

if (parts.Contains("memory"))
    await Memory.MeasureAsync(site, report);
if (parts.Contains("restart"))
    await Restart.MeasureAsync(plain, report, rounds, entries);
report.Print(site, options.Text("--json"));
return 0;
