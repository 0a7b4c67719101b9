using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using GaleLb.Api;
using GaleLb.Configuration.Options;
using GaleLb.Kube.Model;
using GaleLb.Kube.Planning;
using GaleLb.Platform;

namespace GaleLb.Kube.Reconciling;

/// <summary>Gives GaleLB the claims and the group of the plan. It sends nothing while neither the plan nor the log has changed.</summary>
internal sealed class GroupWriter(KubeOptions options, BalancerClient client, LineLog log, TimeProvider time)
{
    /// <summary>What GaleLB has refused is tried again this often. That writes nothing to its log if it is refused again.</summary>
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(10);

    /// <summary>The answer to a write changes the plan if it has new nodes, or if something of it is rejected.</summary>
    private const int AttemptsMax = 4;

    private readonly Admission _admission = new(options);

    /// <summary>The plan that GaleLB has, and what it was made of. An idle round costs nothing, however large the objects are.</summary>
    private (ClusterSnapshot Cluster, BalancerView View, PlanFacts Facts, GroupPlan Plan)? _settled;
    private (byte[] Body, ulong Index, AddressClaims Answers)? _claimed;
    private (byte[] Body, ulong? GroupIndex)? _written;
    private Rejections _rejections = Rejections.None;
    private long _retriedAt = time.GetTimestamp();
    private HashSet<string> _logged = [];
    private IReadOnlyList<string> _pools = options.Pools;

    /// <summary>The ETag that the group had after the last write; null before the first one.</summary>
    public ulong? GroupIndex => _written?.GroupIndex;

    public async Task<GroupPlan> WriteAsync(
        ClusterSnapshot cluster, BalancerView view, IReadOnlyList<IPNetwork> segment, IReadOnlySet<ObjectKey> unsettled,
        CancellationToken cancellation)
    {
        if (time.GetElapsedTime(_retriedAt) >= RetryInterval)
        {
            if (!_rejections.IsEmpty || _claimed?.Answers.HasRefusals == true)
                _settled = null;
            (_retriedAt, _rejections) = (time.GetTimestamp(), Rejections.None);
            _claimed = _claimed?.Answers.HasRefusals == true ? null : _claimed;
        }

        if (FindSettled(cluster, view, segment, unsettled) is { } settled)
            return settled;
        _settled = null;
        (Admitted admitted, KeptState kept) = await AdmitAsync(cluster, view, cancellation);
        await RenameAsync(admitted.Claims, cancellation);
        byte[] claims = Serialize(admitted);
        if (_claimed is not { } claimed || claimed.Index != view.Index || !claims.AsSpan().SequenceEqual(claimed.Body))
            _claimed = claimed = (claims, view.Index, new AddressClaims(await client.ClaimAsync(claims, isDryRun: false, cancellation)));

        (ulong? seen, IReadOnlySet<string> nodes) = (view.GroupIndex, view.Nodes);
        for (int attempt = 1; ; attempt++)
        {
            PlanFacts facts = new(segment, nodes, unsettled, _rejections, kept) { Present = view.Services };
            GroupPlan plan = GroupPlan.Of(options, cluster, admitted.Services, claimed.Answers, facts);
            byte[] body = JsonSerializer.SerializeToUtf8Bytes(plan.Group, BalancerJson.Default.GroupRequest);
            if (_written is { } last && last.GroupIndex == seen && body.AsSpan().SequenceEqual(last.Body))
                _settled = (cluster, view, facts, plan);
            if (attempt > AttemptsMax || _settled is not null)
                return plan;
            WriteDocument answer = await client.ReplaceAsync(body, seen, wait: null, isDryRun: false, cancellation);
            // An entry that has only rejections leaves the ETag as it is.
            if (seen is null || answer.Report?.Changes is not { Count: 0 })
                seen = answer.Index;
            _written = (body, seen);
            Log(answer);
            if (answer.Report?.Rejected is { Count: > 0 } rejected)
                _rejections = _rejections.With(plan.Group, rejected);
            nodes = plan.Group.Nodes!.Select(node => node.Name!).ToHashSet();
        }
    }

    /// <summary>Returns when the kernels of all reachable replicas have the last write and its first checks, or after a second.</summary>
    public Task WaitForKernelsAsync(CancellationToken cancellation) => _written is { } last
        ? client.ReplaceAsync(last.Body, last.GroupIndex, wait: "1s", isDryRun: false, cancellation)
        : Task.CompletedTask;

    /// <summary>Whether <see cref="WriteAsync"/> would change the group. Changes nothing.</summary>
    public async Task<bool> WouldChangeAsync(
        ClusterSnapshot cluster, BalancerView view, IReadOnlyList<IPNetwork> segment, CancellationToken cancellation)
    {
        (Admitted admitted, KeptState kept) = await AdmitAsync(cluster, view, cancellation);
        AddressClaims claims = new(await client.ClaimAsync(Serialize(admitted), isDryRun: true, cancellation));
        PlanFacts facts = FactsOfDryRun(view, segment, kept);
        for (int attempt = 1; ; attempt++)
        {
            GroupRequest group = GroupPlan.Of(options, cluster, admitted.Services, claims, facts).Group;
            WriteDocument answer = await TryAsync(group, view, cancellation);
            if (attempt == AttemptsMax || answer.Report?.Rejected is not { Count: > 0 } rejected)
                return answer.Report?.Changes is { Count: > 0 };
            facts = facts with { Rejections = facts.Rejections.With(group, rejected) };
        }
    }

    /// <summary>Returns the plan that <see cref="WriteAsync"/> would end with. Changes nothing, and needs no group.</summary>
    public async Task<GroupPlan> PlanAsync(
        ClusterSnapshot cluster, BalancerView view, IReadOnlyList<IPNetwork> segment, CancellationToken cancellation)
    {
        (Admitted admitted, KeptState kept) = await AdmitAsync(cluster, view, cancellation);
        AddressClaims claims = new(await client.ClaimAsync(Serialize(admitted), isDryRun: true, cancellation));
        PlanFacts facts = FactsOfDryRun(view, segment, kept);
        facts = facts with { Nodes = GroupPlan.Of(options, cluster, [], claims, facts).Group.Nodes!.Select(n => n.Name!).ToHashSet() };
        for (int attempt = 1; ; attempt++)
        {
            GroupPlan plan = GroupPlan.Of(options, cluster, admitted.Services, claims, facts);
            WriteDocument answer = await TryAsync(plan.Group, view, cancellation);
            RejectionDocument[] rejected = [.. (answer.Report?.Rejected ?? []).Where(rejection => !LacksAssignment(rejection))];
            if (attempt > AttemptsMax || rejected.Length == 0)
                return plan;
            facts = facts with { Rejections = facts.Rejections.With(plan.Group, rejected) };
        }
    }

    private static PlanFacts FactsOfDryRun(BalancerView view, IReadOnlyList<IPNetwork> segment, KeptState kept) =>
        new(segment, view.Nodes, new HashSet<ObjectKey>(), Rejections.None, kept) { Present = view.Services };

    /// <summary>A token that names pools admits only assigned addresses, and a dry run of the claims has assigned none.</summary>
    private static bool LacksAssignment(RejectionDocument rejection) => rejection.Code == RejectionDocument.UnassignedAddress;

    private Task<WriteDocument> TryAsync(GroupRequest group, BalancerView view, CancellationToken cancellation) => client.ReplaceAsync(
        JsonSerializer.SerializeToUtf8Bytes(group, BalancerJson.Default.GroupRequest), view.GroupIndex, wait: null, isDryRun: true,
        cancellation);

    private GroupPlan? FindSettled(
        ClusterSnapshot cluster, BalancerView view, IReadOnlyList<IPNetwork> segment, IReadOnlySet<ObjectKey> unsettled)
    {
        if (_settled is not { } last)
            return null;
        bool hasSameStates = ReferenceEquals(last.Cluster, cluster) && ReferenceEquals(last.View, view);
        bool hasSameFacts = last.Facts.Segment.SequenceEqual(segment) && last.Facts.Unsettled.SetEquals(unsettled);
        return hasSameStates && hasSameFacts ? last.Plan : null;
    }

    private async Task<KeptState> ReadKeptAsync(
        ClusterSnapshot cluster, BalancerView view, IReadOnlyList<AssignmentDocument> addresses, CancellationToken cancellation)
    {
        if (view.GroupIndex is null || !KeptState.IsNeeded(cluster))
            return KeptState.None;
        GroupNames names = new(options.Group);
        List<(string, NodeDocument)> nodes = [];
        foreach (string node in cluster.Nodes.Values.Where(KeptState.Keeps).Select(node => node.Metadata.Name))
        {
            string[] defined = [names.Of(node, AddressFamily.InterNetwork), names.Of(node, AddressFamily.InterNetworkV6)];
            foreach (string name in defined.Where(view.Nodes.Contains))
                nodes.Add((node, await client.ReadNodeAsync(name, cancellation)));
        }

        return KeptState.Of(cluster, names, view.Services.Values, addresses, nodes);
    }

    private async Task<(Admitted Admitted, KeptState Kept)> AdmitAsync(
        ClusterSnapshot cluster, BalancerView view, CancellationToken cancellation)
    {
        if (options.Pools is [KubeOptions.AllPools])
            _pools = await client.ListPoolsAsync(cancellation);
        IReadOnlyList<AssignmentDocument> addresses = view.GroupIndex is null ? [] : await client.ReadAddressesAsync(cancellation);
        KeptState kept = await ReadKeptAsync(cluster, view, addresses, cancellation);
        int room = view.Room - kept.Services.Sum(services => services.Count());
        return (_admission.Of(cluster, new GroupHoldings(view.Services, addresses, kept), room), kept);
    }

    /// <summary>
    /// Gives claims their new keys if a dry run shows that they keep their addresses. A Service that is created again finds its former
    /// address under that key.
    /// </summary>
    private async Task RenameAsync(IReadOnlyList<AddressSlot> claims, CancellationToken cancellation)
    {
        if (claims.All(claim => claim.NewKey is null))
            return;
        byte[] renamed = Serialize(claims.Select(claim => claim.Request with { Key = claim.NewKey ?? claim.Key }));
        AddressClaims answers = new(await client.ClaimAsync(renamed, isDryRun: true, cancellation));
        foreach (AddressSlot claim in claims.Where(answers.Confirms))
            claim.Key = claim.NewKey!;
    }

    private byte[] Serialize(Admitted admitted) => Serialize(admitted.Claims.Select(claim => claim.Request));

    private byte[] Serialize(IEnumerable<ClaimRequest> claims) =>
        JsonSerializer.SerializeToUtf8Bytes(new ClaimsRequest(_pools, [.. claims]), BalancerJson.Default.ClaimsRequest);

    private void Log(WriteDocument answer)
    {
        if (answer.Report?.Changes is { Count: > 0 } changes)
            log.Write($"index {answer.Index}: {changes[0].Summary}{(changes.Count > 1 ? $", and {changes.Count - 1} more changes" : "")}");
        if (answer.Report?.Rejected is not { Count: > 0 } rejected)
            return;
        HashSet<string> lines = [.. rejected.Select(rejection => $"GaleLB refuses {rejection.Field}: {rejection.Detail}")];
        foreach (string line in lines.Except(_logged))
            log.Write(line);
        _logged = lines;
    }
}
