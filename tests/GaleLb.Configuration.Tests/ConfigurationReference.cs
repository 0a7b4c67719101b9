using System.Text;
using System.Text.RegularExpressions;
using GaleLb.Configuration.Schema;

namespace GaleLb.Configuration.Tests;

/// <summary>Generates docs/configuration.md from the declarations that the programs use to read their configuration.</summary>
internal static class ConfigurationReference
{
    public static string Write()
    {
        StringBuilder text = new();
        text.Append(
            """
            # Configuration

            <!-- Generated from the declarations in src/GaleLb.Configuration/Schema; a test compares. To write it again:
                 GALELB_WRITE_DOCS=1 ./build.sh test Configuration -->

            `gale-lb` and `gale-node` each read one file in TOML 1.0 or 1.1, given by `--config FILE`. A file has at most 1 MiB.
            [configs](../configs) has samples with all keys.

            `--check-config` checks the file without starting anything. The exit code is 0 for a valid file and 2 for an invalid
            one. The check does not look at the machine, such as its interfaces. It reports all errors at once, also unknown keys:

                FILE:LINE:COLUMN: KEY: what is wrong; what was expected

            The columns of the tables:

            - **Expected**: a duration has whole numbers with the units `d`, `h`, `m`, `s` and `ms`, the largest unit first:
              `"500ms"`, `"1m30s"`, `"24h"`.
            - **Changed by**: for *restart*, change the file and restart this process. For *API*, the value is the same for
              the whole cluster: [`galectl apply`, a reload](operations/changes.md) or a command changes it at once.
            - **Compared**: whether replicas compare the value and report differences (see `enforce_single_configuration`).

            """);
        WriteProgram(text, "gale-lb", LoadBalancerSchema.Sections);
        WriteProgram(text, "gale-node", NodeSchema.Sections);
        return text.ToString();
    }

    private static void WriteProgram(StringBuilder text, string program, IReadOnlyList<ConfigurationSection> sections)
    {
        text.Append($"\n## {program}\n");
        foreach (ConfigurationSection section in sections)
        {
            text.Append($"\n### `{section.Header}`\n\n{Wrap(section.Description)}\n");
            text.Append("| Key | Expected | Default | Changed by | Compared | Meaning |\n|---|---|---|---|---|---|\n");
            foreach (ConfigurationKey key in section.Keys)
            {
                string defaultText = key.HasLiteralDefault ? $"`{key.DefaultText}`" : key.DefaultText ?? "**required**";
                text.Append(
                    $"| `{key.Name}` | {Cell(key.TypeName)} | {defaultText} | {(key.Change == KeyChange.Restart ? "restart" : "API")} | "
                    + $"{(key.InDigest ? "yes" : "no")} | {Cell(key.Description)} |\n");
            }
        }
    }

    private static string Wrap(string text) =>
        Regex.Replace(text, "(?<line>.{1,120})(?: |$)", "${line}\n", RegexOptions.None, Regex.InfiniteMatchTimeout);

    private static string Cell(string text) => text.Replace("|", "\\|", StringComparison.Ordinal);
}
