using System.Text;
using GaleLb.Api;
using GaleLb.Configuration;
using GaleLb.Configuration.Options;
using GaleLb.Configuration.Writing;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Findings;
using GaleLb.LoadBalancer.Rest.Guards;
using GaleLb.LoadBalancer.Rest.Requests;
using GaleLb.LoadBalancer.Rest.Responses;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Services;
using GaleLb.State.Settings;

namespace GaleLb.LoadBalancer.Rest.Resources;

/// <summary>
/// The settings that all replicas share. A file that is applied changes them at once. A staged one is activated by the leader when all
/// voters run with it.
/// </summary>
internal sealed class ConfigApi(
    ReplicaParts parts, StateReader states, MemberDigests members, DefinitionObstacles obstacles, CommandRunner runner)
{
    private const string MediaType = "application/toml; charset=utf-8";

    /// <summary>The name of the file in error messages.</summary>
    public const string BodyName = ProblemDocument.BodyName;

    public void Map(ApiRoutes routes)
    {
        routes.Map(ApiEndpoints.Config, request => states.ReadAsync(request, () => Show(request.HttpContext)));
        routes.Map(ApiEndpoints.ExportConfig, request => states.ReadAsync(request, () => Export(request)));
        routes.Map(ApiEndpoints.ApplyConfig, request => ApplyAsync(request));
        routes.Map(ApiEndpoints.StageConfig, request => StageAsync(request));
        routes.Map(ApiEndpoints.UnstageConfig, request => runner.RunAsync(request, _ => new UnstageSettings()));
    }

    /// <summary>Returns the settings of a valid file.</summary>
    /// <exception cref="Problem">The file has errors.</exception>
    public static ClusterSettings Require(ConfigurationResult<LoadBalancerOptions> file)
    {
        if (file.Options?.ToClusterSettings() is not { } settings)
            throw Invalid(string.Join("\n", file.Errors.Select(e => e.ToString())), file.Errors[0].Key);
        return settings.Check(mayNameOthers: true) is { } wrong
            ? throw Invalid($"{BodyName}: {wrong.Field}: {wrong.Message}", wrong.Field)
            : settings;
    }

    private IResult Export(HttpRequest request)
    {
        ClusterState state = states.State;
        string? group = request.Query["group"];
        ClusterSettings settings = group is null ? SettingsInEffect.Of(state) : SettingsInEffect.Of(state, group);
        IEnumerable<ServiceCheck?> checks =
            settings.Services.Select(s => s.HealthCheck).Concat(settings.Floating.Select(f => f.HealthCheck));
        if (CheckTextFilter.Of(request.HttpContext)?.Refuses(checks) == true)
            return ApiAccess.TokenExpected("this export has texts that checks send, which need a token");
        if (group is not null)
        {
            return state.Groups.GetValueOrDefault(group) is { } found
                ? Export(
                    $"The group {group}. For --if-match: {found.LastChange}", state, group,
                    SettingsWriter.WriteDefinitions(settings, node => CommentOn(state, node)))
                : Problem.NotFound("group", group, state.Groups.Keys);
        }

        return state.IsBootstrapped
            ? Export(
                $"The configuration in effect. For --if-match: {state.SettingsLastChange}", state, group: "",
                SettingsWriter.Write(settings, parts.File.Started, node => CommentOn(state, node)))
            : Problem.NoLeader("This replica does not have the settings of a cluster yet.");
    }

    private static string? CommentOn(ClusterState state, string name) => state.FindNode(name) is { WeightOverride: { } weight } node
        ? $"The weight {weight} of galectl node weight applies in place of {node.Weight}."
        : null;

    private static IResult Export(string title, ClusterState state, string group, string file)
    {
        string heading = $"# {title}\n";
        long bytes = Encoding.UTF8.GetByteCount(file) + heading.Length + 1;
        string warning = ExportWarnings.Find(state, group, bytes) is { } text ? $"{ExportWarnings.Prefix}{text}\n" : "";
        return Results.Text($"{heading}{warning}\n{file}", MediaType);
    }

    private async Task<IResult> ApplyAsync(HttpRequest request)
    {
        (ConfigurationResult<LoadBalancerOptions> file, int bytes) = await runner.Bodies.ReadAsync(
            request, ConfigurationFile.AppliedBytesMax,
            body => (ConfigurationFile.ReadSettings(BodyName, body, parts.File.Started), body.Length));
        List<string> warnings = [.. file.Warnings.Select(warning => warning.ToString())];
        if (bytes > ConfigurationFile.BytesMax)
            warnings.Add($"{BodyName}: {ExportWarnings.TooLargeForReplicas}");
        if (file.Options is { Programs.IsEmpty: false })
        {
            warnings.Add(
                $"{BodyName}: exec, on_hold and on_release are not applied; write them with their section's name into the lb.toml of each "
                + "replica, and reload it");
        }

        RequestOptions options = RequestOptions.Read(request, ApiEndpoints.ApplyConfig);
        ClusterSettings settings = Require(file);
        await runner.RequireFloorAsync(request);
        settings = settings.SpelledFor(states.State.StateVersion);
        bool prunes = TableQuery.Flag(request, "prune");
        return obstacles.Find(settings) ?? obstacles.FindOnBalancers(settings, prunes) ?? await runner.CarryOutAsync(
            request, options, _ => new ApplySettings(settings, members.List(), prunes, options.Overrides),
            new ChangeReport(parts, SettingsInEffect.Of)
            {
                Warnings = warnings,
                NeedsRestart = OwnSections.Differences(parts.File.Started, file.Options!),
            });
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
                Replicas = [.. parts.Settings.Groups.Select(
                    g => new ConfigurationGroupDocument
                    {
                        Digest = g.Digest,
                        Is = Kind(g.Digest, baseline, staged),
                        Replicas = g.Replicas,
                    })],
                Refusal = parts.Settings.Refusal,
            }),
            RestJson.Answers.ConfigDocument);
    }

    private StageSettings Stage(ClusterSettings settings)
    {
        ClusterSettings held = settings.For(states.State.StateVersion);
        return settings.Services.FirstOrDefault(s => !held.Services.Any(h => h.Name == s.Name)) is { } left
            ? throw Problem.TooNew($"services.{left.Name}")
            : new StageSettings(held);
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

    private static string Kind(string digest, string baseline, string staged)
    {
        if (digest == baseline)
            return "baseline";
        return digest == staged ? "staged" : "other";
    }

    private static Problem Invalid(string detail, string key) =>
        new(StatusCodes.Status422UnprocessableEntity, "Invalid configuration", detail, key.Length > 0 ? key : null);

    private async Task<IResult> StageAsync(HttpRequest request)
    {
        byte[] body = await RequestBody.ReadBytesAsync(request, ConfigurationFile.BytesMax);
        ClusterSettings staged = Require(ConfigurationFile.ReadLoadBalancer(BodyName, body));
        RequestOptions options = RequestOptions.Read(request, ApiEndpoints.StageConfig);
        // Earlier state versions have no guards to ignore here.
        bool ignoresGuards = options.Overrides.HasFlag(Overrides.IgnoreGuards) && states.State.StateVersion >= StateVersions.EditsOnce;
        return obstacles.FindTakenPort(staged) ?? obstacles.FindMachineAddress(staged) ?? obstacles.FindOnBalancers(staged)
            ?? await runner.CarryOutAsync(
                request, options, _ => Stage(staged) with { IgnoresGuards = ignoresGuards },
                options.DryRun ? new ChangeReport(parts, SettingsInEffect.Of) : null);
    }
}
