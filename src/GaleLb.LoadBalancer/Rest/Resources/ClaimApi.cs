using System.Collections.Immutable;
using System.IO.Hashing;
using GaleLb.Api;
using GaleLb.Decisions.Pools;
using GaleLb.LoadBalancer.Addresses;
using GaleLb.LoadBalancer.Rest.Requests;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Nodes;
using GaleLb.State.Pools;
using GaleLb.State.Rules;
using GaleLb.State.Settings;
using GaleLb.State.Texts;

namespace GaleLb.LoadBalancer.Rest.Resources;

/// <summary>Replaces the claims of a group to addresses of pools.</summary>
internal sealed class ClaimApi(StateReader states, MachineAddresses machines, CommandRunner runner)
{
    /// <summary>How often a request is planned. Groups that ask at the same time choose the same address, and one of them wins.</summary>
    private const int AttemptsMax = 10;

    private const int BodyBytesMax = 8 << 20;
    private const int ShownMax = 100;

    public void Map(ApiRoutes routes) => routes.Map(ApiEndpoints.ClaimAddresses, ReplaceAsync);

    private async Task<IResult> ReplaceAsync(HttpRequest request, string group)
    {
        RequestOptions options = RequestOptions.Read(request);
        if (GroupRecord.CheckName(group) is { } wrong)
            return Problem.Invalid("name", wrong);
        (ClaimsRequest wanted, ulong hash) = await runner.Bodies.ReadAsync(
            request, BodyBytesMax,
            body => (RequestFields.Read(body, request.ContentType, RestJson.Default.ClaimsRequest), XxHash64.HashToUInt64(body)));
        string[] pools = ReadPools(wanted, ApiAccess.GroupOf(request));
        AddressClaim[] claims = ReadClaims(wanted);
        await runner.RequireFloorAsync(request);
        for (int attempt = 1; attempt <= AttemptsMax; attempt++)
        {
            await runner.CatchUpAsync(request);
            ClusterState state = states.State;
            if (GroupBindingApi.FindRefusal(request, group, state) is { } refusal)
                return refusal;
            if (state.IsBootstrapIncomplete)
                return Problem.NoLeader("The cluster is still being created, and may not have its pools yet.");
            (ChangeClaims command, ImmutableArray<ClaimResult> results) =
                ClaimPlanner.Plan(state, machines.UsersIn(state), group, pools, claims);
            bool isRepeated = options.IdempotencyKey is { } key && CommandRules.IsRepeated(state, key);
            IResult result = command.IsEmpty && !options.DryRun && !isRepeated
                ? options.Conditions.Check(command.Seen) ?? await runner.RespondAsync(
                    new(command.Seen, CommandOutcome.Ok, TextCode.NothingToChange, "", []), "unchanged", options,
                    request.HttpContext.RequestAborted)
                : await runner.CarryOutAsync(request, options, _ => command with { Request = hash }, report: null);
            bool isStale = result is Problem { Status: StatusCodes.Status412PreconditionFailed };
            if (!isStale || options.Conditions.Check(command.Seen) is not null)
                return WithAddresses(result, isRepeated ? AsTheyAre(results, state, group) : results, state.Pools);
        }

        return new Problem(
            StatusCodes.Status503ServiceUnavailable, "Busy", "Other requests have taken the chosen addresses each time; try again.",
            retryAfter: TimeSpan.FromSeconds(1));
    }

    private static string[] ReadPools(ClaimsRequest wanted, GroupScope? scope)
    {
        string[] pools = [.. (wanted.Pools ?? []).Distinct(StringComparer.Ordinal)];
        if (pools.Length > AddressPool.PoolsMax)
            throw Problem.Invalid("pools", $"at most {AddressPool.PoolsMax} expected");
        if (pools.Select(AddressPool.CheckName).OfType<string>().FirstOrDefault() is { } wrong)
            throw Problem.Invalid("pools", wrong);
        return scope?.Pools is { } allowed && pools.Except(allowed).FirstOrDefault() is { } other
            ? throw new Problem(
                StatusCodes.Status403Forbidden, "This caller may not use the pool",
                $"The token is limited to the pool {string.Join(" or ", allowed)}; not {other}.", "pools")
            : pools;
    }

    /// <summary>A claim that can be identified but not served gets a fault, and does not keep the others from being served.</summary>
    private static AddressClaim[] ReadClaims(ClaimsRequest wanted)
    {
        // A body without it is more likely a mistake than the wish to release all addresses.
        if (wanted.Claims is null)
            throw Problem.Invalid("claims", "the claims of the group expected; [] for none");
        HashSet<(string, bool)> seen = [];
        return [.. wanted.Claims.Select(Read)];

        AddressClaim Read(ClaimRequest given, int i)
        {
            if (string.IsNullOrEmpty(given.Key))
                throw Problem.Invalid($"claims[{i}].key", "a key such as \"default/web\" expected");
            bool v6 = KeyRequests.Choice(given.Family ?? "", $"claims[{i}].family", [("ipv4", false), ("ipv6", true)]);
            if (!seen.Add((given.Key, v6)))
                throw Problem.Invalid($"claims[{i}].key", $"\"{Cut(given.Key)}\" is given twice; expected every key once in each family");
            return new AddressClaim(given.Key, v6)
            {
                Pool = given.Pool,
                Address = Parse(given.Address),
                Preferred = Parse(given.Preferred),
                Fault = FindFault(given),
            };
        }

        static string? FindFault(ClaimRequest given)
        {
            string?[] addresses = [given.Address, given.Preferred];
            if (addresses.FirstOrDefault(text => text is not null && Parse(text) is null) is { } bad)
                return $"\"{Cut(bad)}\" is not an IP address";
            return given.Pool is null ? null : AddressPool.CheckName(given.Pool);
        }

        static IpKey? Parse(string? text) => text is not null && RequestValues.ReadAddress(text) is { } address ? IpKey.Of(address) : null;

        static string Cut(string text) => text.Length <= ShownMax ? text : string.Concat(text.EnumerateRunes().Take(ShownMax)) + "…";
    }

    /// <summary>A repeated request changes nothing, so its claims have what they have now and not what the plan gives them.</summary>
    private static IEnumerable<ClaimResult> AsTheyAre(IEnumerable<ClaimResult> planned, ClusterState state, string group)
    {
        Dictionary<(string, bool), PoolAssignment> held = state.Pools.Of(group).ToDictionary(a => (a.Key, a.Address.V6));
        return planned.Select(result => held.GetValueOrDefault(result.Claim.Id) is var now && now == result.Assignment ? result
            : new ClaimResult(result.Claim, now, "a request with this Idempotency-Key was carried out before, so nothing is assigned now"));
    }

    private static IResult WithAddresses(IResult result, IEnumerable<ClaimResult> results, PoolState pools)
    {
        return (result as IValueHttpResult)?.Value switch
        {
            WriteDocument done => Results.Json(done with { Addresses = [.. results.Select(Describe)] }, RestJson.Answers.WriteDocument),
            DryRunDocument dry => Results.Json(dry with { Addresses = [.. results.Select(Describe)] }, RestJson.Answers.DryRunDocument),
            _ => result,
        };

        ClaimDocument Describe(ClaimResult one) => new()
        {
            Key = one.Claim.Key,
            Family = PoolApi.Family(one.Claim.V6),
            Address = one.Assignment?.Address.ToAddress().ToString(),
            Pool = one.Assignment is { } assigned ? pools.PoolOf(assigned) : null,
            Refusal = one.Refusal,
        };
    }
}
