using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace GaleLb.Bench.Raft;

/// <summary>A result over the rounds.</summary>
/// <param name="Ratio">The ratio of the median to that of etcd; null for etcd itself, or if etcd was not measured.</param>
internal sealed record Figure(
    string Bench, string Name, string Variant, string Unit, double Min, double Median, double Max, double? Ratio);

/// <summary>Collects samples by name and variant, and compares each result with those of the other variants.</summary>
internal sealed class Report
{
    private readonly List<(string Name, string Unit, string Variant, List<double> Samples)> _rows = [];

    public void Add(string name, string unit, string variant, double sample)
    {
        int at = _rows.FindIndex(r => r.Name == name && r.Variant == variant);
        if (at < 0)
            _rows.Add((name, unit, variant, [sample]));
        else
            _rows[at].Samples.Add(sample);
    }

    public IReadOnlyList<Figure> Figures() =>
    [
        .. _rows.GroupBy(r => r.Name).SelectMany(name => name.Select(row =>
        {
            List<double> sorted = [.. row.Samples.Order()];
            double? RatioTo(string variant) =>
                row.Variant == variant || name.FirstOrDefault(r => r.Variant == variant).Samples is not { } other
                ? null : Median(sorted) / Median([.. other.Order()]);
            return new Figure(
                "raft", row.Name, row.Variant, row.Unit, sorted[0], Median(sorted), sorted[^1], RatioTo("etcd"));
        })),
    ];

    public void Print()
    {
        Console.WriteLine($"{"",-44} {"",-8} {"min",10} {"median",10} {"max",10} {"to etcd",8}");
        foreach (Figure f in Figures())
        {
            Console.WriteLine(string.Create(
                CultureInfo.InvariantCulture,
                $"{f.Name + ", " + f.Unit,-44} {f.Variant,-8} {f.Min,10:0.#} {f.Median,10:0.#} {f.Max,10:0.#} {f.Ratio,8:0.00}"));
        }
    }

    public void Write(string path) =>
        File.WriteAllText(path, JsonSerializer.Serialize(Figures(), FigureJson.Default.IReadOnlyListFigure) + "\n");

    private static double Median(List<double> sorted) =>
        sorted.Count % 2 == 1 ? sorted[sorted.Count / 2] : (sorted[(sorted.Count / 2) - 1] + sorted[sorted.Count / 2]) / 2;
}

[JsonSourceGenerationOptions(WriteIndented = true, PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower)]
[JsonSerializable(typeof(IReadOnlyList<Figure>))]
internal sealed partial class FigureJson : JsonSerializerContext;
