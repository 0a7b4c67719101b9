using GaleLb.Api;
using GaleLb.Configuration;
using GaleLb.Configuration.Options;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Local;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Settings;

namespace GaleLb.LoadBalancer.Rest;

/// <summary>
/// The settings that all replicas share. To change them, stage a file, then install it on one replica after the other. When all voters have
/// it, the leader activates it.
/// </summary>
internal sealed class ConfigApi(StateReader states, ConfigurationDriftMonitor settings, CommandRunner orders)
{
    /// <summary>The name of the staged file in error messages.</summary>
    private const string StagedName = "body";

    public void Map(ApiRoutes routes)
    {
        routes.Map(ApiEndpoints.Config, request => states.ReadAsync(request, () => Show(request.HttpContext)));
        routes.Map(ApiEndpoints.StageConfig, request => StageAsync(request));
        routes.Map(ApiEndpoints.UnstageConfig, request => orders.RunAsync(request, _ => new UnstageSettings()));
    }

    private IResult Show(HttpContext context)
    {
        ClusterState state = states.State;
        return Preconditions.Answer(context, state.SettingsLastChange, () => Show(state));
    }

    private IResult Show(ClusterState state)
    {
        string baseline = SettingsDigest.Of(state.Baseline);
        string staged = state.Staged is null ? "" : SettingsDigest.Of(state.Staged.Settings);
        return Results.Json(
            states.Describe(state, new ConfigDocument
            {
                Index = state.SettingsLastChange.Value,
                Baseline = baseline,
                Settings = SettingsDigest.List(state.Baseline).ToDictionary(s => s.Key, s => s.Value, StringComparer.Ordinal),
                Staged = state.Staged is null ? null : Describe(state.Staged, staged, state.Baseline),
                Replicas = [.. settings.Groups.Select(
                    g => new ConfigurationGroupDocument
                    {
                        Digest = g.Digest,
                        Is = Kind(g.Digest, baseline, staged),
                        Replicas = g.Replicas,
                    })],
                Refusal = settings.Refusal,
            }),
            RestJson.Answers.ConfigDocument);
    }

    private StageSettings Stage(ClusterSettings settings)
    {
        ClusterSettings held = settings.For(states.State.StateVersion);
        if (settings.Services.FirstOrDefault(s => !held.Services.Any(h => h.Name == s.Name)) is { } left)
            throw Problem.TooNew($"services.{left.Name}");
        return held.Nodes.Length == settings.Nodes.Length && held.Sources.Length == settings.Sources.Length
            ? new StageSettings(held)
            : throw Problem.TooNew("nodes");
    }

    private static StagedDocument Describe(StagedSettings staged, string digest, ClusterSettings baseline) => new()
    {
        Index = staged.Index.Value,
        Digest = digest,
        Differences = [
            .. SettingsDigest.Differences(baseline, staged.Settings)
                .Select(d => new StagedDifferenceDocument { Key = d.Key, Baseline = d.Ours, Staged = d.Theirs }),
        ],
    };

    private static string Kind(string digest, string baseline, string staged) =>
        digest == baseline ? "baseline" : digest == staged ? "staged" : "other";

    private static Problem Invalid(string detail, string key) =>
        new(StatusCodes.Status422UnprocessableEntity, "Invalid configuration", detail, key.Length > 0 ? key : null);

    private async Task<IResult> StageAsync(HttpRequest request)
    {
        byte[] body = await RequestBody.ReadBytesAsync(request, ConfigurationFile.BytesMax);
        ConfigurationResult<LoadBalancerOptions> file = ConfigurationFile.ReadLoadBalancer(StagedName, body);
        if (file.Options is not { } options)
            return Invalid(string.Join("\n", file.Errors.Select(e => e.ToString())), file.Errors[0].Key);
        ClusterSettings staged = new FileSettings(options).Cluster;
        return staged.Check() is { } wrong
            ? Invalid($"{StagedName}: {wrong.Field}: {wrong.Message}", wrong.Field)
            : await orders.CarryOutAsync(request, _ => Stage(staged));
    }
}
