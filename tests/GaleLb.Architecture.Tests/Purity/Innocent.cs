namespace GaleLb.Architecture.Tests.Purity;

/// <summary>
/// Code that is similar to a violation of each rule but is allowed. It shows that the scanner reports no false positives.
/// </summary>
internal static class Innocent
{
    private static readonly Dictionary<string, int> Counts = [];
    private static readonly SortedDictionary<int, string> Sorted = [];

    public static int LooksUp(string key) => Counts.TryGetValue(key, out var count) ? count : Counts.Count;

    public static string VisitsInOrder()
    {
        var text = "";
        foreach (var (key, value) in Sorted)
        {
            text += $"{key}={value.ToLowerInvariant()};";
        }

        return text;
    }

    public static bool AsksSortedPairs(int key) => Sorted.Any(pair => pair.Key > key);

    public static IEnumerable<int> Iterates(int from)
    {
        for (var at = from; at < 10; at++)
        {
            yield return at;
        }
    }

    public static TimeSpan Adds(TimeSpan left, DateTime at) => left + at.TimeOfDay;

    public static string Writes(IEnumerable<string> names) =>
        string.Join(',', names.Where(name => name.Length > 0).OrderBy(name => name, StringComparer.Ordinal));

    internal sealed record Row(string Name, int Count);
}
