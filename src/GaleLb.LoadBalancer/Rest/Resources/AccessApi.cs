using GaleLb.Api;
using GaleLb.LoadBalancer.Access;
using GaleLb.LoadBalancer.Findings;
using GaleLb.LoadBalancer.Rest.Requests;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Access;
using GaleLb.State.Commands;
using GaleLb.State.Rules;
using Microsoft.AspNetCore.Http.HttpResults;

namespace GaleLb.LoadBalancer.Rest.Resources;

/// <summary>Creates, lists and revokes tokens, and finishes changes of security.</summary>
/// <param name="tokens">Null without a cluster key.</param>
/// <param name="monitor">Knows who calls this replica; null without TLS.</param>
internal sealed class AccessApi(
    ReplicaParts parts, ClusterTokens? tokens, AccessMonitor? monitor, StateReader states, CommandRunner runner)
{
    public void Map(ApiRoutes routes)
    {
        routes.Map(ApiEndpoints.Tokens, request => states.ReadAsync(request, List));
        routes.Map(ApiEndpoints.CreateToken, CreateAsync);
        routes.Map(ApiEndpoints.RevokeToken, (request, name) => runner.RunAsync(request, options => Revoke(name, options.Force)));
        routes.Map(ApiEndpoints.FinishSecurity, FinishAsync);
        routes.Map(ApiEndpoints.ReopenSecurity, request => runner.RunAsync(request, options => Reopen(options.Force)));
    }

    private static Problem Refused(string detail, string? field = null) => new(StatusCodes.Status409Conflict, "Refused", detail, field);

    /// <summary>Returns why a member's change would not end with these credentials, even by force; null if it would.</summary>
    private static string? FindOtherChange(AccessReport? report, string credentials) => report switch
    {
        { UnappliedCredentials: [_, ..] named } =>
            $"runs with {ConfiguredCredentials.Describe(report.Credentials)}, but its files name {ConfiguredCredentials.Describe(named)}",
        not null when report.FormerKey == credentials => $"already uses {report.Credentials}, but this one still {credentials}",
        _ => null,
    };

    /// <summary>Returns why the end of the change would shut out a member or its callers; null if it would not.</summary>
    private static string? FindObstacle(AccessReport? report, string credentials, bool isFinished) => report switch
    {
        not null when report.Credentials != credentials => $"uses {report.Credentials}, but this one {credentials}",
        _ when isFinished => null,
        null => "has no TLS yet, or cannot be reached",
        { FormerCallers.Length: > 0 } => $"is still called by {report.FormerCallers}",
        { IsComplete: false } => "has only just started, and may not have seen all callers",
        _ => null,
    };

    private static string DescribeFinish(AccessState before, string credentials)
    {
        string accepted = $"the cluster accepts only TLS with {ConfiguredCredentials.Describe(credentials)}";
        if (before.SecuredBy == credentials)
            return $"nothing to change; {accepted}";
        string[] revoked = [.. before.Tokens.Values.Where(token => token.Key != credentials).Select(token => token.Name)];
        return $"{accepted}; revoked tokens: {string.Join(", ", revoked.DefaultIfEmpty("none"))}";
    }

    private IResult List()
    {
        if (tokens is { HasCaughtUp: false })
            return Problem.NoLeader("This replica does not know the tokens until it has caught up with a leader.");
        ClusterState state = states.State;
        LogTime now = new(parts.Store.LogTimeMs);
        TokensDocument all = new()
        {
            Tokens = [.. state.Access.Tokens.Values.Where(token => !JoinRules.HasExpired(state, token.Name, now)).Select(
                token => new TokenDocument { Name = token.Name, Role = token.Role, Key = token.Key, Nodes = NodesWith(token.Name) })],
        };
        return Results.Json(states.Describe(state, all), RestJson.Answers.TokensDocument);
    }

    private async Task<IResult> CreateAsync(HttpRequest request)
    {
        // A repeated request has another secret, so it must not get the first answer.
        RequestOptions options = RequestOptions.Read(request) with { IdempotencyKey = null };
        TokenRequest wanted = await RequestBody.ReadAsync(request, RestJson.Default.TokenRequest);
        if (tokens is null)
            return Refused("tokens need [security] cluster_key, which this replica lacks; see docs/operations/security.md");
        (string token, TokenRecord record) = tokens.Create(wanted.Name ?? "", TokenRoles.Parse(wanted.Role ?? ""));
        IResult result = await runner.CarryOutAsync(request, options, _ => new AddToken(record), report: null);
        (result as JsonHttpResult<WriteDocument>)?.Value!.Token = token;
        request.HttpContext.Response.Headers.CacheControl = "no-store";
        return result;
    }

    private RevokeToken Revoke(string name, bool force)
    {
        if (force)
            return new RevokeToken(name);
        if (NodesWith(name) is > 0 and var nodes)
        {
            throw Refused(
                $"the nodes that use the token ({nodes}) would lose their clients; restart them with another one, or set force", "force");
        }

        return states.State.Access.Tokens.GetValueOrDefault(name)?.Role == TokenRecord.NodeRole && FindSilent() is { } silent
            ? throw Refused($"nodes may use the token at replica {silent}, which does not report; try again later, or set force", "force")
            : new RevokeToken(name);
    }

    /// <summary>A member that misses this entry would refuse the others once they have gone back.</summary>
    private SetSecuredBy Reopen(bool force) => !force && states.State.Access.SecuredBy.Length > 0 && FindSilent() is { } silent
        ? throw Refused($"replica {silent} cannot be reached, and would stay closed; start or remove it, or set force", "force")
        : new SetSecuredBy("");

    private string? FindSilent() => Reports().Skip(1).FirstOrDefault(member => member.Report is null).Address;

    /// <summary>Returns a running member that would keep accepting calls without TLS.</summary>
    private string? FindPlain() => parts.Replica.Status.Membership.Members.FirstOrDefault(
        member => parts.Network.Accepted.Any(theirs => theirs.MemberId == member.Id.Value && theirs.Access is null))?.Address;

    private async Task<IResult> FinishAsync(HttpRequest request)
    {
        string credentials = monitor?.Report?.Credentials
            ?? throw Refused("this replica has no TLS yet, which needs a restart; see docs/operations/security.md");
        await runner.CatchUpAsync(request);
        AccessState before = states.State.Access;
        IResult result = await runner.RunAsync(request, options => Finish(credentials, before.SecuredBy == credentials, options.Force));
        (result as JsonHttpResult<WriteDocument>)?.Value!.Detail = DescribeFinish(before, credentials);
        (result as JsonHttpResult<DryRunDocument>)?.Value!.Detail = DescribeFinish(before, credentials);
        return result;
    }

    private SetSecuredBy Finish(string credentials, bool isFinished, bool force)
    {
        if (!isFinished && FindPlain() is { } plain)
            throw Refused($"replica {plain} has no TLS yet. First restart it with the key, or stop it; a reload does not turn on TLS");
        if (DescribeMembers(report => FindOtherChange(report, credentials)) is [_, ..] changes)
            throw Refused($"{changes}. First restart each replica with the key that is to stay; a reload does not change it");
        return !force && DescribeMembers(report => FindObstacle(report, credentials, isFinished)) is [_, ..] obstacles
            ? throw Refused($"{obstacles}. Try again a minute after the last change; force shuts them out", "force")
            : new SetSecuredBy(credentials);
    }

    private string DescribeMembers(Func<AccessReport?, string?> find) => string.Join(
        "; ",
        from member in Reports()
        let found = find(member.Report)
        where found is not null
        select $"replica {member.Address} {found}");

    private long NodesWith(string token) => Reports().Sum(member => member.Report?.NodeTokens.GetValueOrDefault(token) ?? 0);

    private IEnumerable<(string Address, AccessReport? Report)> Reports()
    {
        var others = parts.Replica.Status.Membership.Members.Where(member => member.Id != parts.Replica.Self && !member.Vacant);
        return others
            .Select(member => (member.Address, parts.Network.Accepted.FirstOrDefault(theirs => theirs.MemberId == member.Id.Value)?.Access))
            .Prepend((parts.Identity.Address, monitor?.Report));
    }
}
