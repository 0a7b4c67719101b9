namespace GaleLb.E2E.Tests.Harness;

/// <summary>The files in docs/operations/bgp.md and docs/reference/bgp.md. Each block begins with a comment that names it.</summary>
public static class BgpPage
{
    private static readonly string[] Folders = ["operations", "reference"];

    public static string Block(string comment)
    {
        var lines = Folders.SelectMany(folder => File.ReadLines(Path.Combine(Repository.Root, "docs", folder, "bgp.md")))
            .SkipWhile(line => line != $"    {comment}").TakeWhile(line => line is "" or [' ', ..]);
        var block = string.Concat(lines.Select(line => $"{line[Math.Min(4, line.Length)..]}\n"));
        return block.Length > 0 ? block : throw new InvalidDataException($"bgp.md has no block that begins with \"{comment}\"");
    }

    public static string Bird(params IEnumerable<string> additions) =>
        Block("# /etc/bird/bird.conf") + string.Concat(additions.Select(name => Block($"# Add to bird.conf: {name}")));

    /// <summary>Replaces texts, each of which must be there.</summary>
    public static string Edit(string file, params IEnumerable<(string Written, string Here)> changes) => changes.Aggregate(
        file, (text, change) => text.Contains(change.Written)
            ? text.Replace(change.Written, change.Here)
            : throw new InvalidDataException($"bgp.md has no {change.Written} in:\n{file}"));
}
