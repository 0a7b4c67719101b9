using System.Globalization;

namespace GaleLb.Bench.Raft;

/// <summary>Collects samples for bench/report.py, which compares those of the same round.</summary>
internal sealed class Comparison
{
    private readonly List<string> _lines = [];

    public void Add(int round, string name, string unit, string variant, double sample) =>
        _lines.Add(string.Create(CultureInfo.InvariantCulture, $"{round}\t{variant}\t{name}, {unit}\t{sample}"));

    /// <summary>Prints the tables, and writes the records to <paramref name="json"/> unless that is null.</summary>
    public void Print(Site site, string? json)
    {
        string results = Path.Combine(site.Data, "results.tsv");
        File.WriteAllLines(results, _lines);
        string first = site.Against is null ? "etcd" : "against";
        List<string> arguments = [Path.Combine(Repository.Root, "bench", "report.py"), "raft", results, first];
        if (json is not null)
            arguments.Add(json);
        Console.Write(Command.Succeed("python3", arguments));
    }
}
