using GaleLb.Bench.Tables;

// Called by run.sh, in a namespace of its own. Usage: tables-bench PIN_PATH [--quick] [--json FILE] [--rounds N]
Arguments options = new("tables", args[1..], ["--quick"], ["--json", "--rounds"]);
bool isQuick = options.Has("--quick");
Report report = new("tables");
Case bench = new(report, args[0], options.Count("--rounds", isQuick ? 1 : 9), warmUps: isQuick ? 0 : 5);
if (isQuick)
{
    await bench.RunAsync("5 services share 100 nodes", Replica.Sharing(services: 5, nodes: 100));
}
else
{
    await bench.RunAsync("50 services share 1,000 nodes", Replica.Sharing(services: 50, nodes: 1_000));
    await bench.RunAsync("50 services, each with 1,000 nodes of 1,020", Replica.Distinct(services: 50, nodes: 1_020));
    await bench.RunAsync("50 services share 10,000 nodes", Replica.Sharing(services: 50, nodes: 10_000));
}

report.Print();
if (options.Text("--json") is { } json)
    report.Write(json);
return 0;
