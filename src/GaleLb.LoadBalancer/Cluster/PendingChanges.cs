using GaleLb.Consensus;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Local;
using GaleLb.Platform;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using GaleLb.State.Settings;

namespace GaleLb.LoadBalancer.Cluster;

/// <summary>Follows the changed checks, ports and lists of a request until nodes have passed them, and forces or withdraws them.</summary>
/// <param name="findFailure">Returns what the new check of a service has found on a node; null if this replica does not know.</param>
internal sealed class PendingChanges(
    StateStore store, IReplica replica, CommandProposer proposer, MemberDigests members, Func<string, string?> findFailure,
    TimeProvider time)
{
    /// <summary>How long a change that has to pass may take for its first results.</summary>
    public static readonly TimeSpan RequiredTimeout = TimeSpan.FromSeconds(30);

    private const int AttemptsMax = 3;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20), ProposalTimeout = TimeSpan.FromSeconds(4);

    /// <summary>How long other changes wait for their first results, so that their answers can have them.</summary>
    public required TimeSpan UsualTimeout { get; init; }

    public IEnumerable<Finding> Findings => store.State.Services.Values.Where(service => service.HasFailedChange)
        .Select(service => new Finding(FindingCode.ChangePending, Describe(service)) { Service = service.Name });

    /// <summary>Returns the services of a request that could still keep their former check, as they were after its entry.</summary>
    /// <param name="command">Null for a file.</param>
    /// <param name="preview">The state after a dry run.</param>
    public ChangedServices Of(Command? command, LogIndex index, ClusterState? preview = null)
    {
        ClusterState state = preview ?? store.History.Find(index) ?? store.State;
        return new ChangedServices(state, [.. state.Services.Values.Where(s => s.Pending?.Former is not null && IsMeant(s))]);

        bool IsMeant(ServiceRecord service) => command switch
        {
            ReplaceService replace => service.Name == replace.Service,
            DefineNode define => state.FindNode(define.Node) is { FormerPort: not null } node && service.Includes(node),
            ChangeGroup change => service.Definition.Group == change.Group,
            _ => service.Definition.Group.Length == 0
                && (service.CheckChange == index || state.Baseline.Services.Any(listed => listed.Name == service.Name)),
        };
    }

    /// <summary>Waits for the first results. Returns a sentence for each service that still has its former check and port.</summary>
    public async Task<string[]> AwaitAsync(ChangedServices changed, TimeSpan limit, CancellationToken cancellation)
    {
        long started = time.GetTimestamp();
        while (StillPending(changed, store.State).Any(service => !service.IsHeld) && time.GetElapsedTime(started) < limit)
            await Task.Delay(PollInterval, time, cancellation);
        return [.. StillPending(changed, store.State).Select(Describe)];
    }

    /// <summary>Lets the changes take effect whatever their results are. Returns the entry of that; null if there is none.</summary>
    public async Task<LogIndex?> ForceAsync(ChangedServices changed, EventOrigin origin)
    {
        Batch forced = new([.. StillPending(changed, store.State).Select(s => new RetryCheck(s.Name, s.CheckChange, Force: true))]);
        return forced.Commands.IsEmpty ? null : (await SubmitAsync(new CommandEnvelope(forced) { Origin = origin })).Answer?.Index;
    }

    /// <summary>Says what <see cref="ForceAsync"/> does. The request's own entry may change nothing.</summary>
    public string[] DescribeForcing(ChangedServices changed) =>
    [
        .. changed.Services.Select(service => $"service {service.Name} switches to its new {ChangedPart(service)}, "
            + (service.HasFailedChange ? $"which no node passes, so its clients may fail{FailureOf(service)}" : "even if no node passes")),
    ];

    /// <summary>Withdraws the changes that no node passes. Returns why the request fails; null if all are in effect.</summary>
    /// <param name="member">The replica whose file has the changes, or none.</param>
    public async Task<string?> RequireAsync(ChangedServices changed, MemberId member, EventOrigin origin, CancellationToken cancellation)
    {
        await AwaitAsync(changed, RequiredTimeout, cancellation);
        for (int attempt = 1; ; attempt++)
        {
            ClusterState state = store.State;
            if (changed.Services.FirstOrDefault(service => IsReplaced(service, changed.State, state)) is { } replaced)
                return $"the new {ChangedPart(replaced, "or")} of service {replaced.Name} was withdrawn or replaced by another request";
            if (StillPending(changed, state) is not { Length: > 0 } failed)
                return null;
            string reason = string.Join(
                "; ", failed.Select(s => $"no node passes the new {ChangedPart(s, "or")} of service {s.Name}{FailureOf(s)}"));
            string group = failed[0].Definition.Group;
            Command withdrawal = new ChangeWithdrawal(state, group, failed).Build(members.List(), member);
            CommandResult result = await SubmitAsync(new(withdrawal) { Origin = origin, IfMatch = state.LastChangeOfOwner(group) });
            if (result.Answer is { IsOk: true, Items.IsEmpty: true })
                return $"{reason}. That change is withdrawn, and the other changes are in effect; correct the file";
            if (attempt == AttemptsMax)
                return $"{reason}. That change could not be withdrawn, and stays pending: {result.Failure ?? RefusalOf(result.Answer!)}";
        }
    }

    private static string RefusalOf(CommandAnswer answer) => (answer.Items.FirstOrDefault() ?? answer).Message;

    private static ServiceRecord[] StillPending(ChangedServices changed, ClusterState state) =>
        [.. changed.Services.Select(s => state.FindService(s.Name)).OfType<ServiceRecord>().Where(s => s.Pending?.Former is not null)];

    private static bool IsReplaced(ServiceRecord service, ClusterState then, ClusterState now)
    {
        IEnumerable<NodeRecord> nodes = then.Nodes.Values.Where(node => node.FormerPort is not null && service.Includes(node));
        if (now.FindService(service.Name)?.Definition is not { } present || !present.HasTargetOf(service.Definition))
            return true;
        bool hasOtherList = service.IsSwitching && !present.Nodes.Equals(service.Definition.Nodes);
        return hasOtherList || nodes.Any(node => now.FindNode(node.Name)?.Port != node.Port);
    }

    private static string ChangedPart(ServiceRecord service, string conjunction = "and") =>
        service.IsSwitching ? "list of nodes" : $"check {conjunction} port";

    private string Describe(ServiceRecord service)
    {
        string keeps = $"service {service.Name} keeps its former {ChangedPart(service)}";
        string passes = service.IsSwitching ? "of the new one passes" : "passes the new ones";
        return service.HasFailedChange
            ? $"{keeps}, because no node {passes}. The change is pending, and takes effect when a node passes{FailureOf(service)}"
            : $"{keeps} until a node {passes}; galectl status says if none does";
    }

    private string FailureOf(ServiceRecord service) => findFailure(service.Name) is { } failure ? $" ({failure})" : "";

    private async Task<CommandResult> SubmitAsync(CommandEnvelope envelope)
    {
        using TimeLimit timeout = new(ProposalTimeout, time, CancellationToken.None);
        CommandResult result = await proposer.SubmitAsync(envelope, timeout.Token);
        await ReadBarrier.PassAsync(replica, time, CancellationToken.None);
        return result;
    }
}

/// <summary>The services whose checks or ports a request has changed, and the state after it.</summary>
internal sealed record ChangedServices(ClusterState State, ServiceRecord[] Services);
