using GaleLb.Api;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Rest.Requests;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Settings;

namespace GaleLb.LoadBalancer.Rest.Resources;

/// <summary>Binds groups to controllers. That protects against mistakes: a caller chooses its identity, and needs none.</summary>
internal sealed class GroupBindingApi(StateReader states, ControllerReports reports, CommandRunner runner)
{
    /// <summary>Refuses a request whose identity is not that of the group's controller; null for all others.</summary>
    /// <param name="state">The state from which the command is made. A later binding makes that command stale.</param>
    public static Problem? FindRefusal(HttpRequest request, string group, ClusterState state) =>
        CallerOf(request) is { } caller && state.ControllerOf(group) is { } bound && caller != bound
            ? new Problem(
                StatusCodes.Status409Conflict, "Another controller",
                $"group '{group}' is bound to the controller {bound}; to hand it over: `galectl groups bind {group} {caller}`",
                BindingRequest.Header)
            : null;

    public void Map(ApiRoutes routes)
    {
        routes.Map(ApiEndpoints.GroupBinding, (request, name) => states.ReadAsync(request, () => Describe(name)));
        routes.Map(ApiEndpoints.BindGroup, BindAsync);
    }

    private static string? CallerOf(HttpRequest request)
    {
        string? caller = request.Headers[BindingRequest.Header];
        return caller is not null && GroupBinding.CheckController(caller) is { } wrong
            ? throw Problem.Invalid(BindingRequest.Header, wrong)
            : caller;
    }

    private IResult Describe(string name)
    {
        ClusterState state = states.State;
        return Results.Json(
            states.Describe(state, new BindingDocument { Controller = state.ControllerOf(name) }), RestJson.Answers.BindingDocument);
    }

    private async Task<IResult> BindAsync(HttpRequest request, string name)
    {
        RequestOptions options = RequestOptions.Read(request);
        string controller = (await RequestBody.ReadAsync(request, RestJson.Default.BindingRequest)).Controller ?? "";
        await runner.CatchUpAsync(request);
        ClusterState state = states.State;
        GroupRecord? group = state.Groups.GetValueOrDefault(name);
        // An operator has more likely misspelled the name.
        if (group is null && CallerOf(request) is null)
            return Problem.NotFound("group", name, state.Groups.Keys);
        bool mayBeFollowed = group is not null && reports.Of(group) is { Follows: true };
        if (FindRefusal(request, name, state) is { } refusal && mayBeFollowed)
            return refusal;
        return await runner.CarryOutAsync(
            request, options, _ => new BindGroup(name, controller, state.ControllerOf(name) ?? ""), report: null);
    }
}
