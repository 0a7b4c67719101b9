using GaleLb.Api;
using GaleLb.Configuration;
using GaleLb.Configuration.Options;
using GaleLb.Configuration.Writing;
using GaleLb.LoadBalancer.Access;
using GaleLb.LoadBalancer.Addresses;
using GaleLb.LoadBalancer.Findings;
using GaleLb.LoadBalancer.Rest.Guards;
using GaleLb.LoadBalancer.Rest.Requests;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.State;
using GaleLb.State.Access;
using GaleLb.State.Commands;
using GaleLb.State.Rules;
using Microsoft.AspNetCore.Http.HttpResults;

namespace GaleLb.LoadBalancer.Rest.Resources;

/// <summary>Stores tokens for joining, and gives the cluster key to a machine that spends one.</summary>
/// <param name="tokens">Null without a cluster key.</param>
internal sealed class JoinApi(ReplicaParts parts, ClusterTokens? tokens, MachineAddresses machines, CommandRunner runner)
{
    private const int DigestLength = 64;

    public void Map(ApiRoutes routes)
    {
        routes.Map(ApiEndpoints.CreateJoinToken, CreateAsync);
        routes.Map(ApiEndpoints.Join, JoinAsync);
    }

    private static Problem Refused(string detail) => new(StatusCodes.Status409Conflict, "Refused", detail);

    /// <summary>The caller computes the digest, so a caller without the key can store no token that works.</summary>
    private async Task<IResult> CreateAsync(HttpRequest request)
    {
        JoinTokenRequest wanted = await RequestBody.ReadAsync(request, RestJson.Default.JoinTokenRequest);
        if (tokens is null)
            return Refused("tokens need [security] cluster_key, which this replica lacks; see docs/operations/security.md");
        if (wanted.Key != tokens.Key.Id)
            return Problem.Invalid("key", $"this replica runs with the cluster key {tokens.Key.Id}; expected a token of that key");
        if (wanted.Digest is not { Length: DigestLength } digest || !digest.All(char.IsAsciiHexDigitLower))
            return Problem.Invalid("digest", $"{DigestLength} hexadecimal digits in lower case expected");
        if (!DurationText.TryParse(wanted.Expires ?? "", out TimeSpan validity))
            return Problem.Invalid("expires", $"{DurationText.Expected} expected");
        await runner.RequireVersionAsync(StateVersions.JoinTokens, request);
        TokenRecord token = new(wanted.Name ?? "", TokenRecord.JoinRole, tokens.Key.Id, digest);
        return await runner.CarryOutAsync(request, _ => new AddJoinToken(token, (long)validity.TotalMilliseconds));
    }

    private async Task<IResult> JoinAsync(HttpRequest request)
    {
        // A repeated request must not get the key again.
        RequestOptions options = RequestOptions.Read(request) with { IdempotencyKey = null };
        JoinRequest wanted = await RequestBody.ReadAsync(request, RestJson.Default.JoinRequest);
        TokenRecord token = ApiAccess.JoinTokenOf(request)!;
        await runner.CatchUpAsync(request);
        if (JoinRules.HasExpired(parts.Store.State, token.Name, new LogTime(parts.Store.LogTimeMs)))
            return Refused("the token has expired; on a member, `galectl invite` makes a new one");
        LoadBalancerOptions file = parts.File.Started;
        if (file.Security.AcceptsPlain || file.Security.FormerClusterKeyFile is not null)
        {
            return Refused(
                "this replica's file has a change of security; run `galectl security finish`, and remove its line from the file");
        }

        JoinPlan plan = JoinPlan.Of(wanted, parts, machines);
        Dictionary<string, string> secrets = ReadSecrets(file.Security.SecretsDirectory);
        JoinDocument answer = new()
        {
            Address = plan.Invitation.Address,
            Replaces = plan.Replaced?.Address,
            FormerSourceAddress = plan.FormerSource?.ToString(),
            AwaitsAnother = parts.Replica.Status.Membership.Members.Length == 1 && !DoesAnotherWait(plan.Invitation.Address),
            SeparatePublicInterface = !file.Quorum.IsWitness && !file.OneInterface,
            Settings = MachineFile.CommonKeysOf(file),
        };

        IResult result = await runner.CarryOutAsync(request, options, _ => new InviteReplica(plan.Invitation, token), report: null);
        request.HttpContext.Response.Headers.CacheControl = "no-store";
        return result switch
        {
            // Only a committed entry has this answer.
            JsonHttpResult<WriteDocument> =>
                Results.Json(answer with { Key = tokens!.Key.Export(), Secrets = secrets }, RestJson.Answers.JoinDocument),
            JsonHttpResult<DryRunDocument> => Results.Json(answer, RestJson.Answers.JoinDocument),
            _ => result,
        };
    }

    private bool DoesAnotherWait(string address) => parts.Store.State.Invitations.Any(
        other => other.Address != address && parts.Network.IsAvailable(parts.Network.Directory.Find(other.Address)));

    private Dictionary<string, string> ReadSecrets(string directory)
    {
        try
        {
            return SecretFiles.Read(directory);
        }
        catch (InvalidDataException error)
        {
            throw Refused($"on {parts.Identity.Endpoint.Address}, {error.Message}");
        }
    }
}
