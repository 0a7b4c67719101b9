using System.IO.Hashing;
using GaleLb.Api;
using GaleLb.Configuration;
using GaleLb.LoadBalancer.Findings;
using GaleLb.LoadBalancer.Rest.Guards;
using GaleLb.LoadBalancer.Rest.Requests;
using GaleLb.LoadBalancer.Rest.Responses;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Rules;
using GaleLb.State.Settings;

namespace GaleLb.LoadBalancer.Rest.Resources;

/// <summary>Groups: the services and nodes of one owner, which one request replaces.</summary>
internal sealed class GroupApi(ReplicaParts parts, StateReader states, GroupRequestParser requests, GroupGuard guard, CommandRunner runner)
{
    /// <summary>How often a request without conditions is compared again with a group that has changed meanwhile.</summary>
    private const int AttemptsMax = 5;

    /// <summary>Of JSON. A file has the limit of applied files.</summary>
    internal const int BodyBytesMax = 16 << 20;

    public void Map(ApiRoutes routes)
    {
        routes.Map(ApiEndpoints.Groups, request => states.ReadAsync(request, Groups));
        routes.Map(ApiEndpoints.Group, (request, name) => states.ReadAsync(request, () => Group(request.HttpContext, name)));
        routes.Map(ApiEndpoints.ReplaceGroup, ReplaceAsync);
        routes.Map(ApiEndpoints.RemoveGroup, RemoveAsync);
    }

    private static GroupDocument Describe(GroupRecord group, ClusterState state)
    {
        IEnumerable<string> services =
            state.Services.Values.Where(service => service.Definition.Group == group.Name).Select(service => service.Name);
        return new()
        {
            Name = group.Name,
            Services = [.. services],
            Nodes = [.. state.Nodes.Values.Where(node => node.Group == group.Name).Select(node => node.Name)],
            Sources = [.. group.Sources.Select(source => source.Name)],
            Controller = state.ControllerOf(group.Name),
            Index = group.LastChange.Value,
        };
    }

    private IResult Groups()
    {
        ClusterState state = states.State;
        return Results.Json(
            states.Describe(state, new GroupsDocument { Groups = [.. state.Groups.Values.Select(group => Describe(group, state))] }),
            RestJson.Answers.GroupsDocument);
    }

    private IResult Group(HttpContext context, string name)
    {
        ClusterState state = states.State;
        return state.Groups.GetValueOrDefault(name) is { } group
            ? Preconditions.Answer(
                context, group.LastChange,
                () => Results.Json(states.Describe(state, Describe(group, state)), RestJson.Answers.GroupDocument))
            : Problem.NotFound("group", name, state.Groups.Keys);
    }

    private async Task<IResult> ReplaceAsync(HttpRequest request, string name)
    {
        RequestOptions options = RequestOptions.Read(request, ApiEndpoints.ReplaceGroup);
        if (GroupRecord.CheckName(name) is { } wrong)
            return Problem.Invalid("name", wrong);
        await runner.RequireFloorAsync(request);
        // The addresses of the services may just have been assigned through another replica.
        if (ApiAccess.GroupOf(request)?.Pools is not null)
            await runner.CatchUpAsync(request);
        GroupContent Read(byte[] body) => requests.Read(name, body, request.ContentType, ApiAccess.GroupOf(request), states.State);
        int bytesMax = GroupRequestParser.IsToml(request.ContentType) ? ConfigurationFile.AppliedBytesMax : BodyBytesMax;
        (GroupContent wanted, ulong hash) =
            await runner.Bodies.ReadAsync(request, bytesMax, body => (Read(body), XxHash64.HashToUInt64(body)));
        for (int attempt = 1; ; attempt++)
        {
            await runner.CatchUpAsync(request);
            ClusterState state = states.State;
            if (GroupBindingApi.FindRefusal(request, name, state) is { } refusal)
                return refusal;
            GroupContent content =
                await guard.AdmitAsync(wanted, name, ApiAccess.GroupOf(request), state, request.HttpContext.RequestAborted);
            ChangeReport report = Report(name, content);
            ChangeGroup command = ChangeGroup.To(content.Settings, content.Kept, state, name, hash, options.Overrides);
            bool isRepeated = options.IdempotencyKey is { } key && CommandRules.IsRepeated(state, key);
            bool hasPendingChange = state.Services.Values.Any(s => s.Definition.Group == name && s.Pending?.Former is not null);
            bool mustRun = options.DryRun || isRepeated || hasPendingChange;
            if (!mustRun && command.AnswerIfUnchanged(state) is { } unchanged)
            {
                // Controllers repeat their requests all the time. Nothing is written for that.
                return options.Conditions.Check(command.Seen) ?? await runner.RespondAsync(
                    unchanged, "unchanged", options, request.HttpContext.RequestAborted, report.Of(unchanged, state, state));
            }

            IResult result = await runner.CarryOutAsync(request, options, _ => command, report);
            if (result is not Problem { Status: StatusCodes.Status412PreconditionFailed } || !options.Conditions.IsEmpty
                || attempt == AttemptsMax)
            {
                return result;
            }
        }
    }

    private async Task<IResult> RemoveAsync(HttpRequest request, string name)
    {
        if (RequestFields.FindMisplaced(await RequestBody.ReadBytesAsync(request, RequestBody.BytesMax)) is { } misplaced)
            return misplaced;
        await runner.RequireFloorAsync(request);
        if (request.Headers.ContainsKey(BindingRequest.Header))
            await runner.CatchUpAsync(request);
        return GroupBindingApi.FindRefusal(request, name, states.State) ?? await runner.CarryOutAsync(
            request, RequestOptions.Read(request), options => new RemoveGroup(name, options.Force), Report(name));
    }

    private ChangeReport Report(string group, GroupContent? content = null) =>
        new(parts, state => SettingsInEffect.Of(state, group))
        {
            Group = group,
            Warnings = content?.Warnings ?? [],
            Rejected = content?.Rejected ?? [],
        };
}
