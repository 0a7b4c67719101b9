// Plants a random sample of mutants in files, and prints each as a line of JSON.
// tests/scripts/mutants.py calls it in a copy of the repository.
// Arguments: SEED COUNT FILE[:LINE...]...
using System.Globalization;
using System.Text.Json;
using GaleLb.Mutants;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.Text;

Random random = new(int.Parse(args[0], CultureInfo.InvariantCulture));
Site[] sites = [.. args[2..].Select(argument => argument.Split(':')).SelectMany(parts => Find(parts[0], parts[1..]))];
random.Shuffle(sites);
(Site Site, int Number)[] mutants = [.. sites.Take(int.Parse(args[1], CultureInfo.InvariantCulture)).Select((site, i) => (site, i + 1))];

using StreamReader resource = new(typeof(Site).Assembly.GetManifestResourceStream("Switch.txt")!);
string mutantSwitch = resource.ReadToEnd();
foreach (IGrouping<string, (Site Site, int Number)> file in mutants.GroupBy(mutant => mutant.Site.File, StringComparer.Ordinal))
{
    // Of two conditions that end at the same place, the inner one closes first.
    IEnumerable<TextChange> changes = file.OrderBy(mutant => mutant.Site.Condition.Span.Length)
        .SelectMany(mutant => mutant.Site.Plant(mutant.Number)).OrderBy(change => change.Span.Start);
    File.WriteAllText(file.Key, file.First().Site.Condition.SyntaxTree.GetText().WithChanges(changes) + mutantSwitch);
}

foreach ((Site site, int number) in mutants)
{
    string condition = string.Join(' ', site.Condition.ToString().Split('\n', StringSplitOptions.TrimEntries));
    Console.WriteLine(JsonSerializer.Serialize(new { number, file = site.File, line = site.Line, condition, value = site.Value }));
}

static IEnumerable<Site> Find(string file, string[] lines) => Site.Find(CSharpSyntaxTree.ParseText(File.ReadAllText(file), path: file))
    .Where(site => lines.Length == 0 || lines.Contains(site.Line.ToString(CultureInfo.InvariantCulture), StringComparer.Ordinal));
