using System.Text;
using System.Text.RegularExpressions;
using GaleLb.Configuration.Schema;

namespace GaleLb.Configuration.Tests;

/// <summary>Generates docs/reference/configuration.md from the declarations that the programs use to read their configuration.</summary>
internal static class ConfigurationReference
{
    public static string Write()
    {
        StringBuilder text = new();
        text.Append(
            """
            # Configuration

            <!-- Generated from src/GaleLb.Configuration/Schema and src/GaleLb.State/Keys; a test compares. To write it again:
                 GALELB_WRITE_DOCS=1 ./build.sh test Configuration -->

            `gale-lb`, `gale-node` and `gale-kube` each read one file in TOML 1.0 or 1.1, given by `--config FILE`. A file has at
            most 1 MiB. [configs](../../configs) has commented samples.

            `--check-config` checks the file without starting anything. The exit code is 0 for a valid file and 2 for an invalid
            one. It warns of interfaces, addresses, programs and password files that this machine lacks. It reports all errors at
            once, also unknown keys:

                FILE:LINE:COLUMN: KEY: what is wrong; what was expected

            Editors that know JSON Schema, such as those with Taplo, complete and check the keys, and show their help. Begin the file
            with the line `#:schema /usr/share/gale-lb/lb.schema.json`, or with `#:schema /usr/share/gale-node/node.schema.json`.
            Only `--check-config` checks whether the keys fit together.

            A duration has numbers with the units `d`, `h`, `m`, `s` and `ms`, the largest unit first: `"500ms"`, `"1.5s"`,
            `"1m30s"`, `"24h"`. It must be a whole number of milliseconds.

            A changed key takes effect when its process restarts, unless its section calls it *shared*. A shared key has one value
            for the whole cluster, which [`galectl apply`, a reload](../operations/changes.md) or a command changes at once. Replicas
            compare most shared keys of their files and report differences (see `enforce_single_configuration`).

            """);
        WriteProgram(text, "gale-lb", LoadBalancerSchema.Sections);
        WriteProgram(text, "gale-node", NodeSchema.Sections);
        WriteProgram(text, "gale-kube", KubeSchema.Sections);
        return text.ToString();
    }

    private static void WriteProgram(StringBuilder text, string program, IReadOnlyList<ConfigurationSection> sections)
    {
        text.Append($"\n## {program}\n");
        foreach (ConfigurationSection section in sections)
        {
            text.Append(section.Name.Length > 0 ? $"\n### `{section.Header}`\n" : "");
            text.Append($"\n{Wrap(section.Description + DescribeShared(section.Keys))}");
            text.Append(section.Keys.Count > 0 ? "\n| Key | Expected | Default | Meaning |\n|---|---|---|---|\n" : "");
            foreach (ConfigurationKey key in section.Keys)
            {
                string defaultText = key.HasLiteralDefault ? $"`{key.DefaultText}`" : key.DefaultText ?? "**required**";
                text.Append($"| `{key.Name}` | {Cell(key.TypeName)} | {defaultText} | {Cell(key.Description)} |\n");
            }
        }
    }

    private static string DescribeShared(IEnumerable<ConfigurationKey> keys)
    {
        ConfigurationKey[] all = [.. keys];
        ConfigurationKey[] shared = Array.FindAll(all, key => key.Change != KeyChange.Restart);
        all.Except(shared).Should().NotContain(key => key.InDigest, "the reference says that replicas compare only shared keys");
        if (shared.Length == 0)
            return "";
        ConfigurationKey[] uncompared = Array.FindAll(shared, key => !key.InDigest);
        return (shared.Length == all.Length ? " All keys are shared." : $" Shared: {Names(shared)}.")
            + (uncompared.Length == 0 ? "" : $" `enforce_single_configuration` accepts a file that differs in {Names(uncompared)}.");

        static string Names(ConfigurationKey[] named) => string.Join(", ", named.Select(key => $"`{key.Name}`"));
    }

    private static string Wrap(string text) =>
        Regex.Replace(text, "(?<line>.{1,120})(?: |$)", "${line}\n", RegexOptions.None, Regex.InfiniteMatchTimeout);

    private static string Cell(string text) => text.Replace("|", "\\|", StringComparison.Ordinal);
}
