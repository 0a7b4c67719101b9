using System.CommandLine;
using GaleLb.Kube.Connecting;
using GaleLb.Platform;

namespace GaleLb.Kube.Hosting;

/// <summary>Keeps the replica's file as the chart's ConfigMap says. A mounted ConfigMap would take up to 90 seconds.</summary>
/// <param name="write">As <see cref="ReplicaFile.TryWrite"/>, for the text of the ConfigMap.</param>
internal sealed class ConfigMapFollower(KubeApi api, string space, string name, Func<string, string?> write, LineLog log, TimeProvider time)
{
    private const string Key = "lb-end.toml";

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    private string? _written;

    /// <summary>Why the ConfigMap cannot be used; null if it can. New pods cannot start until then.</summary>
    public string? Problem { get; private set; }

    public static Option<string[]> CreateOption() => new("--follow-replica")
    {
        Description = "In the pods of the Helm chart: write that file again whenever a ConfigMap changes its end",
        HelpName = "TEMPLATE FILE NAMESPACE NAME",
        Arity = new ArgumentArity(4, 4),
        AllowMultipleArgumentsPerToken = true,
    };

    public async Task RunAsync(CancellationToken cancellation)
    {
        while (true)
        {
            await RoundAsync(cancellation);
            await Task.Delay(Interval, time, cancellation);
        }
    }

    internal async Task RoundAsync(CancellationToken cancellation)
    {
        string? problem = await FollowAsync(cancellation) is { } failure
            ? $"the ConfigMap {space}/{name} is not applied, and the replica keeps its file: {failure}"
            : null;
        if (problem is not null && problem != Problem)
            log.Warn(problem);
        Problem = problem;
    }

    private async Task<string?> FollowAsync(CancellationToken cancellation)
    {
        try
        {
            string path = $"api/v1/namespaces/{Uri.EscapeDataString(space)}/configmaps/{Uri.EscapeDataString(name)}";
            if ((await api.GetAsync(path, WireJson.Default.ConfigMap, cancellation)).Data?.GetValueOrDefault(Key) is not { } end)
                return $"it lacks the key {Key}";
            if (end != _written && write(end) is { } failure)
                return failure;
            _written = end;
            return null;
        }
        catch (HttpRequestException e)
        {
            return e.Message;
        }
    }
}
