using System.Collections.Immutable;
using System.Net;
using GaleLb.Api;
using GaleLb.Configuration;
using GaleLb.Consensus;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Findings;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Rest.Requests;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.Platform;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Log;
using GaleLb.State.Settings;
using static GaleLb.LoadBalancer.Documents.StateDocuments;

namespace GaleLb.LoadBalancer.Rest.Resources;

/// <summary>The members of the cluster, and requests that add and remove members or transfer leadership.</summary>
/// <remarks>
/// Members have no ETag, so <c>If-Match</c> is refused. Adding a member again, or removing one that is gone, changes nothing. With an
/// Idempotency-Key a transfer can be repeated.
/// </remarks>
internal sealed class ClusterApi(
    ReplicaParts parts, MembershipService membership, StateReader states, CommandRunner runner, TimeProvider time)
{
    public void Map(ApiRoutes routes)
    {
        routes.Map(ApiEndpoints.Cluster, _ => Results.Json(Describe(), RestJson.Answers.ClusterDocument));
        routes.Map(ApiEndpoints.AdmitMember, request => AdmitAsync(request));
        routes.Map(ApiEndpoints.RemoveMember, (request, id) => ExpelAsync(request, Uri.UnescapeDataString(id)));
        routes.Map(ApiEndpoints.TransferLeadership, request => TransferAsync(request));
    }

    private ClusterDocument Describe()
    {
        ReplicaStatus status = parts.Replica.Status;
        ImmutableArray<MemberDocument> members = [.. status.Membership.Members.Select(m => Describe(m, status))];
        var nonMembers = parts.Network.Directory.All
            .Where(p => p.Introduction is not null && status.Membership.Find(p.Id) is null)
            .ToLookup(p => p.Refusal is not null);
        var atEqualIndex = members
            .Where(m => m is { Reachable: true, TableDigest: not null })
            .GroupBy(m => m.AppliedIndex);
        ClusterState state = states.State;
        QuorumLossAdvice? advice = parts.Advice;
        ClusterDocument cluster = new()
        {
            ClusterId = state.ClusterId.ToString(),
            Leader = status.Leader.IsNone ? null : status.Leader.ToString(),
            Term = status.Term.Value,
            Members = members,
            Waiting = [.. nonMembers[false].Select(p => NonMember(p, WhyWaiting(p))).UnionBy(Newcomers(status), one => one.Address)],
            Refused = [.. parts.Network.Directory.All.Where(p => p.Refusal is not null).Select(p => NonMember(p, p.Refusal!))],
            Founding = WaitingReason.Of(parts) is { Waiting: true, Reason: var reason } ? reason : null,
            NoQuorum = advice is { LacksQuorum: true } ? advice.Text : null,
            NoLeader = advice is { LacksQuorum: false } ? advice.Text : null,
            DigestsAgree = parts.Digests.Alarm is null
            && atEqualIndex.All(same => same.Select(m => m.TableDigest).Distinct(StringComparer.Ordinal).Count() == 1),
        };
        cluster.Mentions = Mentions.In(
        [
            cluster.Founding, advice?.Text, .. members.Select(member => member.Obstacle),
            .. cluster.Waiting.Concat(cluster.Refused).Select(replica => replica.Reason),
        ]);
        return states.DescribeWithoutDigest(state, cluster);
    }

    private MemberDocument Describe(Member member, ReplicaStatus status)
    {
        // Read once: index and digest must belong to one table.
        TableView own = parts.Tables.View;
        if (member.Id == status.Self)
        {
            return new MemberDocument
            {
                Id = member.Id.ToString(),
                Address = member.Address,
                Role = RoleName(member, status),
                Vacant = member.Vacant,
                Witness = parts.Identity.IsWitness,
                Drained = states.State.DrainedMembers.Contains(member.Id),
                Reachable = true,
                MatchIndex = status.LastIndex.Value,
                ConfigDigest = parts.File.Digest,
                AppliedIndex = own.Index.Value,
                TableDigest = own.Digest,
                ApiAddress = parts.Identity.ApiAddress,
                Version = parts.Identity.Version,
                Differences = Differences(parts.Settings.OwnDifferences, fromTheCluster: true),
            };
        }

        PeerRecord? peer = parts.Network.Directory.Find(member.Id);
        ulong? match = status.Progress.FirstOrDefault(p => p.Id == member.Id)?.Match.Value;
        return new MemberDocument
        {
            Id = member.Id.ToString(),
            Address = member.Address,
            Role = RoleName(member, status),
            Vacant = member.Vacant,
            Witness = peer?.Introduction?.Witness ?? false,
            Drained = states.State.DrainedMembers.Contains(member.Id),
            Reachable = parts.Network.IsAvailableBothWays(peer),
            Obstacle = parts.Network.FindObstacle(parts.Network.Directory.Find(member.Address)),
            MatchIndex = match,
            ConfigDigest = peer?.Introduction?.ConfigDigest,
            AppliedIndex = peer?.Introduction?.AppliedIndex,
            TableDigest = peer?.Introduction?.TableDigest,
            ApiAddress = peer?.Introduction?.ApiAddress,
            Version = peer?.Introduction?.Version,
            Differences = Differences(peer?.Differences ?? [], peer is { FromTheCluster: true }),
        };
    }

    private string WhyWaiting(PeerRecord peer) => parts.Replica.Status.DirectoryEmpty
        ? "this replica has not joined a cluster, so it knows no members"
        : "not a member; to add it: POST /api/v1/cluster/members";

    private IEnumerable<NonMemberDocument> Newcomers(ReplicaStatus status) =>
        parts.Network.UnknownMembers.Newcomers.Where(address => status.Membership.Find(address) is null).Select(
            address => new NonMemberDocument
            {
                Address = address,
                Reason = $"it calls, but is neither listed nor a member; if it is your new replica: `galectl cluster add {address}`",
            });

    private static NonMemberDocument NonMember(PeerRecord peer, string reason) =>
        new()
        {
            Id = peer.Id.ToString(),
            Address = peer.Address,
            Reason = reason,
            Differences = Differences(peer.Differences, peer.FromTheCluster),
        };

    private static ImmutableArray<DifferenceDocument> Differences(ImmutableArray<SettingDifference> differences, bool fromTheCluster) =>
    [
        .. differences.Select(d => fromTheCluster
            ? new DifferenceDocument { Key = d.Key, ComparedWith = "cluster", Cluster = d.Ours, Here = null, Replica = d.Theirs }
            : new DifferenceDocument { Key = d.Key, ComparedWith = "here", Cluster = null, Here = d.Ours, Replica = d.Theirs }),
    ];

    private static string RoleName(Member member, ReplicaStatus status) => member.Id == status.Leader ? "leader" : Word(member.Role);

    private async Task<IResult> AdmitAsync(HttpRequest request)
    {
        MemberRequest body = await RequestBody.ReadAsync(request, RestJson.Default.MemberRequest);
        if (!AddressText.TryParseReplica(body.Address ?? "", out IPEndPoint? address))
        {
            return Problem.Invalid(
                "address", $"the address of the waiting replica, such as \"10.0.0.4:9090\", expected; not \"{body.Address}\"");
        }

        string role = body.Role?.ToLowerInvariant() ?? "voter";
        return role is "voter" or "observer"
            ? await RunAsync(request, "committed", _ => new MembersRequest
            {
                Admit = new AdmitMember { Address = address.ToString(), Observer = role == "observer" },
            })
            : Problem.Invalid("role", $"voter or observer expected, not \"{body.Role}\"");
    }

    private async Task<IResult> ExpelAsync(HttpRequest request, string id)
    {
        if (RequestFields.FindMisplaced(await RequestBody.ReadBytesAsync(request, RequestBody.BytesMax)) is { } misplaced)
            return misplaced;
        // When a request is repeated, its address belongs to nobody, or already to the successor of the removed member.
        Member[] removed = membership.FindRemoved(RequestOptions.Read(request).IdempotencyKey) is { } earlier ? [earlier] : [];
        return (ReadId(id) ?? FindMemberOfPath(removed, id)?.Id ?? FindMemberOfPath(states.Members.Members, id)?.Id) is { } member
            ? await RunAsync(request, "committed", options => new MembersRequest
            {
                Expel = new ExpelMember { MemberId = member.Value, Force = options.Force },
            })
            : Problem.NotFound("member", id);
    }

    private async Task<IResult> TransferAsync(HttpRequest request)
    {
        TransferRequest body = await RequestBody.ReadAsync(request, RestJson.Default.TransferRequest, whenEmpty: new TransferRequest(null));
        MemberId? named = body.To is null ? MemberId.None : ReadId(body.To) ?? FindMember(states.Members.Members, body.To, "to")?.Id;
        return named is { } to
            ? await RunAsync(request, "transferred", _ => new MembersRequest { HandOver = new HandOver { To = to.Value } })
            : Problem.Invalid("to", $"a member's id or address, or no value to let the leader choose, expected; not \"{body.To}\"");
    }

    /// <summary>Passes an id on as it is, because the leader may know members that this replica does not know yet.</summary>
    private static MemberId? ReadId(string name) => MemberId.TryParse(name, out MemberId id) ? id : null;

    /// <exception cref="Problem">Several members have this name.</exception>
    internal static Member? FindMember(IEnumerable<Member> members, string name, string field) =>
        FindMember(members, name, detail => Problem.Invalid(field, detail));

    /// <exception cref="Problem">Several members have this name, so the path leads to none.</exception>
    internal static Member? FindMemberOfPath(IEnumerable<Member> members, string name) =>
        FindMember(members, name, detail => new Problem(StatusCodes.Status404NotFound, "Not found", detail));

    private static Member? FindMember(IEnumerable<Member> members, string name, Func<string, Exception> refuse) =>
        ReplicaNames.Find(members, name, member => (member.Id.ToString(), member.Address), refuse);

    /// <summary>Reads the options of a request about members, and refuses conditions.</summary>
    internal static RequestOptions ReadOptions(HttpRequest request)
    {
        RequestOptions options = RequestOptions.Read(request);
        if (options.Conditions.IfNoneMatch is not null || options.Conditions is { IfMatch: not null, IsAnyMatch: false })
        {
            throw Problem.Invalid(
                options.Conditions.IfNoneMatch is null ? "If-Match" : "If-None-Match",
                "the members of a cluster have no ETag; omit this header");
        }

        return options;
    }

    private async Task<IResult> RunAsync(HttpRequest request, string outcome, Func<RequestOptions, MembersRequest> build)
    {
        RequestOptions options = ReadOptions(request);
        MembersRequest asked = build(options);
        asked.DryRun = options.DryRun;
        asked.Origin = options.Origin.At(parts.Replica.Self).ToString();
        asked.IdempotencyKey = options.IdempotencyKey ?? "";
        return await CarryOutAsync(asked, outcome, options, request.HttpContext.RequestAborted);
    }

    private async Task<IResult> CarryOutAsync(MembersRequest command, string outcome, RequestOptions options, CancellationToken aborted)
    {
        using TimeLimit timeout = new(CommandRunner.WriteTimeout, time, aborted);
        CommandResult result = await membership.SubmitAsync(command, timeout.Token);
        if (result.Answer is not { } answer)
        {
            string? advice = result.Unknown ? "GET /api/v1/cluster shows the result." : parts.Advice?.Text;
            return Problem.NoLeader(advice is null ? $"{result.Failure}." : $"{result.Failure}; {advice}");
        }

        if (!answer.IsOk)
            return Problem.Refused(answer);
        return command.DryRun
            ? Results.Json(
                new DryRunDocument
                {
                    DryRun = true,
                    Outcome = "would_commit",
                    Detail = answer.Message,
                    Services = [],
                    AppliedIndex = answer.Index.Value,
                }, RestJson.Answers.DryRunDocument)
            : await runner.RespondAsync(answer, outcome, options, aborted);
    }
}
