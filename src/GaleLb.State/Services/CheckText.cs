using System.Collections.Immutable;
using System.Globalization;
using GaleLb.State.Keys;

namespace GaleLb.State.Services;

/// <summary>The text of a check in digests and events. Replicas of all releases must write the same one.</summary>
internal static class CheckText
{
    public static string Of(ServiceCheck check) => string.Join(
        ", ", CheckKeys.All.Stored.Where(key => key.InDigest == InDigest.Always || key.IsSetIn(check)).Select(key => Of(key, check)));

    private static string Of(Key<ServiceCheck> key, ServiceCheck check) => key.ValueIn(check) switch
    {
        long ms when key.Kind is DurationKind => $"{key.Name}_ms = {ms}",
        long number when key.Kind is NumberKind => $"{key.Name} = {number}",
        ImmutableArray<CheckStep> steps => $"{key.Name} = [{string.Join(", ", steps.Select(s => $"{{ {s.Key} = {Quote(s.Text)} }}"))}]",
        ImmutableArray<CheckHeader> all => $"{key.Name} = {{ {string.Join(", ", all.Select(h => $"{h.Name} = {Quote(h.Value)}"))} }}",

        // The first release with checks did not escape the values of its keys.
        _ when CheckKeys.IsBasic(key) => $"{key.Name} = \"{key.TextIn(check)}\"",
        _ => $"{key.Name} = {Quote(key.TextIn(check))}",
    };

    private static string Quote(string text) => '"' + string.Concat(text.Select(c => c switch
    {
        '"' or '\\' => $"\\{c}",
        '\r' => "\\r",
        '\n' => "\\n",
        _ => char.IsControl(c) ? string.Create(CultureInfo.InvariantCulture, $"\\u{(int)c:X4}") : c.ToString(),
    })) + '"';
}
