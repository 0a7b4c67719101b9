using System.CommandLine;
using System.Text;
using GaleLb.Api;
using GaleLb.Cli.Api;
using GaleLb.Cli.Output;
using GaleLb.Configuration;
using GaleLb.Configuration.Writing;

namespace GaleLb.Cli.Commands;

/// <summary><c>galectl config</c>: shows and exports the cluster's settings, and stages a new configuration file.</summary>
internal static class ConfigCommand
{
    /// <summary>A replica needs some seconds for the largest export.</summary>
    private static readonly TimeSpan ExportTime = TimeSpan.FromSeconds(10);

    public static Command Create(GlobalOptions globals)
    {
        Command command = globals.Show(
            "config", "Show or change the cluster's settings, and show which replicas' files match them", CliJson.Default.ConfigDocument,
            Write);
        command.Subcommands.Add(Export(globals));
        command.Subcommands.Add(Stage(globals));
        command.Subcommands.Add(Unstage(globals));
        return command;
    }

    private static Command Export(GlobalOptions globals)
    {
        Option<bool> local = LocalRead.Option();
        Option<string?> group = new("--group") { Description = "Print the services and nodes of this group instead", HelpName = "NAME" };
        return globals.Handle(
            new Command("export", "Print what is in effect as a configuration file, with what commands have added") { local, group },
            async (call, parsed, cancellation) =>
            {
                if (call.IsJson)
                {
                    throw new UsageException("-o json: config export prints TOML; galectl state has JSON");
                }

                string query = LocalRead.Query(parsed.GetValue(local));
                if (parsed.GetValue(group) is { } name)
                {
                    char separator = query.Length > 0 ? '&' : '?';
                    query += $"{separator}group={Uri.EscapeDataString(name)}";
                }

                ApiRequest request = new(HttpMethod.Get, $"config/export{query}") { ExtraTime = ExportTime };
                byte[] file = await call.Api.SendAsync(request, cancellation);
                foreach (string line in Encoding.UTF8.GetString(file).TrimEnd('\n').Split('\n'))
                {
                    call.Output.WriteLine(line);
                    if (line.StartsWith(ExportWarnings.Prefix, StringComparison.Ordinal))
                    {
                        call.Error.WriteLine($"warning: {line[ExportWarnings.Prefix.Length..]}");
                    }
                }
            });
    }

    private static Command Stage(GlobalOptions globals)
    {
        Argument<FileInfo> file = new("FILE") { Description = "The new configuration file of gale-lb" };
        Option<bool> ignoreGuards = new("--ignore-guards")
        {
            Description = "Allow fewer nodes than min_routable, and the loss of a service's last node",
        };
        return globals.HandleWrite(
            new Command("stage", "Announce a new configuration file; it takes effect once all voters use it") { file, ignoreGuards },
            parsed => new ApiRequest(HttpMethod.Put, "config/staged" + (parsed.GetValue(ignoreGuards) ? "?ignore_guards=true" : ""))
            {
                Body = Read(parsed.GetRequiredValue(file).ToString()),
                ContentType = "application/toml",
            });
    }

    private static Command Unstage(GlobalOptions globals) =>
        globals.HandleWrite(
            new Command("unstage", "Withdraw the staged configuration"), _ => new ApiRequest(HttpMethod.Delete, "config/staged"));

    /// <summary>Reads and validates the file, so that errors contain its name.</summary>
    private static byte[] Read(string path)
    {
        if (ConfigurationFile.LoadLoadBalancer(path, out byte[] content) is { Errors: { IsEmpty: false } errors })
        {
            throw new UsageException(string.Join('\n', errors));
        }

        return content;
    }

    private static void Write(ConfigDocument config, ApiCall call)
    {
        TextTable settings = new("KEY", "VALUE", "STAGED");
        Dictionary<string, string?> staged = config.Staged?.Differences.ToDictionary(d => d.Key, d => d.Staged, StringComparer.Ordinal)
            ?? [];
        foreach (string key in config.Settings.Keys.Union(staged.Keys, StringComparer.Ordinal).Order(StringComparer.Ordinal))
        {
            string next = staged.TryGetValue(key, out string? value) ? value ?? "(removed)" : "";
            string present = config.Settings.GetValueOrDefault(key, "");
            if (call.IsBrief)
            {
                (present, next) = (SettingText.Of(key, present), SettingText.Of(key, next));
            }

            settings.Add(key, present, new Cell(next, Tone.Attention));
        }

        settings.Write(call.Output);
        call.Output.WriteLine();
        TextTable replicas = new("REPLICA", "ITS FILE IS", "DIGEST");
        foreach (ConfigurationGroupDocument group in config.Replicas)
        {
            foreach (string replica in group.Replicas)
            {
                replicas.Add(
                    replica, new Cell(group.Is, group.Is == "other" ? Tone.Bad : Tone.Good),
                    group.Digest[..Math.Min(12, group.Digest.Length)]);
            }
        }

        if (config.Replicas.Count == 0 && config.Settings.Count > 0)
            call.Output.WriteLine("no replica's file has these settings; galectl apply changes them");
        else
            replicas.Write(call.Output);
        if (config.Staged is { Index: var index })
        {
            call.Output.WriteLine($"staged at index {index}; takes effect once the files of all voters match");
        }

        if (config.Refusal is { } refusal)
        {
            call.Output.WriteLine(refusal, Tone.Bad);
        }
    }
}
