using System.Text;
using GaleLb.Configuration;
using GaleLb.Configuration.Options;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.Cli.Tests.Import;

/// <summary>The result of <c>galectl import</c>, with the file that it wrote as gale-lb reads it.</summary>
internal sealed record ImportedFiles(GalectlRun Run, LoadBalancerOptions Options)
{
    /// <summary>The notes, without the directory of the file.</summary>
    public IReadOnlyList<string> Notes => Run.Error.Split('\n', StringSplitOptions.RemoveEmptyEntries)[..^1];

    public string Verdict => Run.Error.TrimEnd().Split('\n')[^1];

    /// <param name="beginnings">How each note begins, from its line number on. A "*" stands for any text.</param>
    public void ShouldHaveNotes(params string[] beginnings)
    {
        Notes.Should().HaveCount(beginnings.Length);
        foreach ((string note, string beginning) in Notes.Zip(beginnings))
            note.Split(':', 2)[1].Should().Match($"{beginning}*");
    }

    /// <summary>Imports the first of the files, which must succeed.</summary>
    public static async Task<ImportedFiles> OfAsync(params (string Name, string Content)[] files)
    {
        GalectlRun run = await RunAsync(files);
        run.ExitCode.Should().Be(0, run.Error);

        ConfigurationResult<LoadBalancerOptions> result = ConfigurationFile.ReadLoadBalancer("lb.toml", Encoding.UTF8.GetBytes(run.Output));
        result.Errors.Should().BeEmpty();
        return new ImportedFiles(run, result.Options!);
    }

    public static Task<GalectlRun> RunAsync(params (string Name, string Content)[] files) => RunAsync([files[0].Name], files);

    /// <param name="arguments">Options and the names of files.</param>
    public static async Task<GalectlRun> RunAsync(string[] arguments, params (string Name, string Content)[] files)
    {
        string directory = Directory.CreateTempSubdirectory("galelb-import-").FullName;
        try
        {
            foreach ((string name, string content) in files)
            {
                string path = Path.Combine(directory, name);
                Directory.CreateDirectory(Path.GetDirectoryName(path)!);
                await File.WriteAllTextAsync(path, content);
            }

            GalectlRun run = await GalectlRun.OfAsync(["import", .. arguments.Select(a => a[0] == '-' ? a : Path.Combine(directory, a))]);
            return run with { Error = run.Error.Replace(directory + "/", "", StringComparison.Ordinal) };
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }
    }

    /// <summary>Describes a service on one line, with the settings that are not the default.</summary>
    public static string Describe(ServiceDefinition service) =>
        $"{service.Name} {string.Join(',', service.Addresses)} "
        + $"{service.Protocol}/{service.Port}{(service.LastPort == service.Port ? "" : $"-{service.LastPort}")}"
        + $">{service.TargetPort} {service.Forwarding} {service.Scheduler} {service.Hash}";

    public static string Describe(NodeDefinition node) =>
        $"{node.Name} {node.Address}:{node.Port} {node.Weight} {string.Join(',', node.Services)}";
}
