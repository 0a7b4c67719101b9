using System.Text.Json.Serialization.Metadata;
using GaleLb.Api;
using GaleLb.Consensus;
using GaleLb.Decisions.Preview;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Rest.Requests;
using GaleLb.LoadBalancer.Rest.Responses;
using GaleLb.Platform;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Rules;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Rest;

/// <summary>
/// Runs write requests: checks conditions, submits the command and answers. With <c>?dry_run=true</c> it only shows what would
/// change.
/// </summary>
/// <param name="endingsReport">Finds the side effects of a request for one node or service, such as connections that end.</param>
internal sealed class CommandRunner(
    CommandProposer proposer, IReplica replica, StateReader states, AppliedWait applied, PendingChanges pending, ChangeReport endingsReport,
    TimeProvider time)
{
    // Less than the 5 s that galectl waits, so that it gets the reason instead of a timeout.
    public static readonly TimeSpan WriteTimeout = TimeSpan.FromSeconds(4);

    /// <summary>A change waits so long for the results of its checks, including the time of the write.</summary>
    public static readonly TimeSpan ChecksTimeout = TimeSpan.FromSeconds(3.5);

    /// <summary>A large entry takes longer to send, store and apply. galectl waits longer still.</summary>
    private static readonly TimeSpan WriteTimePerMiB = TimeSpan.FromSeconds(2);

    public LargeBodies Bodies { get; } = new();

    /// <summary>Runs a request without fields. Its body is ignored, unless it contains dry_run, which belongs in the query.</summary>
    public async Task<IResult> RunAsync(HttpRequest request, Func<RequestOptions, Command> build)
    {
        byte[] body = await RequestBody.ReadBytesAsync(request, RequestBody.BytesMax);
        return RequestFields.FindMisplaced(body) ?? await CarryOutAsync(request, build);
    }

    /// <summary>Runs a request whose body has already been read.</summary>
    public Task<IResult> CarryOutAsync(HttpRequest request, Func<RequestOptions, Command> build) =>
        CarryOutAsync(request, RequestOptions.Read(request), build, report: null);

    /// <param name="report">Adds the list of changes to the response; null for none.</param>
    public async Task<IResult> CarryOutAsync(
        HttpRequest request, RequestOptions options, Func<RequestOptions, Command> build, ChangeReport? report)
    {
        CancellationToken aborted = request.HttpContext.RequestAborted;
        await RequireFloorAsync(request);
        // Fields that the request omits keep their values from the version in If-Match, which this replica may not have applied yet.
        if (options.Conditions.Index > states.State.AppliedIndex && !await ReadBarrier.PassAsync(replica, time, aborted))
            return Problem.NoLeader("No leader could confirm that this replica is up to date, so it cannot check If-Match.");
        Command command = build(options);
        if (!options.Force && states.State.GroupChangedBy(command) is { } group)
        {
            return new Problem(
                StatusCodes.Status409Conflict, "Refused",
                $"it belongs to group '{group.Name}', whose owner would undo this; change the group, or set force to do it anyway",
                "force");
        }

        CommandEnvelope envelope = new(command)
        {
            Origin = options.Origin,
            IdempotencyKey = options.IdempotencyKey,
            IfMatch = await CheckAsync(options, command, aborted),
        };
        if (CommandTexts.Check(envelope) is { } wrong)
            return Problem.Invalid(wrong.Field, wrong.Message);
        if (CommandCodec.FindLaterKey(command, states.State.StateVersion) is { } key)
            return Problem.TooNew(key);
        if (EntrySize.FindExcess(command) is { } excess)
            return new Problem(StatusCodes.Status413PayloadTooLarge, "Change too large", excess);
        if (options.DryRun)
            return await PreviewAsync(envelope, options, report, aborted);
        TimeSpan limit = WriteTimeout + (WriteTimePerMiB * ((request.ContentLength ?? 0) >> 20));
        return await SubmitAsync(envelope, options, report, limit, aborted);
    }

    public async Task<IResult> RunAsync<T>(HttpRequest request, JsonTypeInfo<T> type, Func<T, RequestOptions, Command> command)
        where T : class
    {
        T body = await RequestBody.ReadAsync(request, type);
        return await CarryOutAsync(request, options => command(body, options));
    }

    /// <summary>Refuses a request as long as the state takes no changes. This replica may only be behind.</summary>
    public async Task RequireFloorAsync(HttpRequest request)
    {
        if (states.State.IsBelowFloor)
            await CatchUpAsync(request);
        if (states.State.IsBelowFloor)
            throw Problem.NoLeader($"Try again in a moment: {CommandProposer.BelowFloor}.");
    }

    /// <summary>Refuses a request that the cluster's state version cannot store. This replica may only be behind.</summary>
    public async Task RequireVersionAsync(uint version, HttpRequest request)
    {
        await RequireFloorAsync(request);
        if (states.State.StateVersion < version)
            await CatchUpAsync(request);
        if (states.State.StateVersion < version)
            throw Problem.TooNew("body");
    }

    /// <summary>Waits until this replica has applied all that is committed.</summary>
    public async Task CatchUpAsync(HttpRequest request)
    {
        if (!await ReadBarrier.PassAsync(replica, time, request.HttpContext.RequestAborted))
            throw Problem.NoLeader("No leader could confirm that this replica is up to date.");
    }

    /// <summary>
    /// Answers a completed request. With <c>?wait=applied</c>, it first waits until the kernels of all replicas have the change. That of a
    /// service includes the first results of its check, and of the new nodes that it depends on.
    /// </summary>
    public async Task<IResult> RespondAsync(
        CommandAnswer answer, string outcome, RequestOptions options, CancellationToken aborted, ChangesDocument? changes = null,
        ChangedServices? changed = null, LogIndex? forcedAt = null, bool addsService = false)
    {
        LogIndex last = forcedAt ?? answer.Index;
        AppliedReport? report = options.Wait is { } limit
            ? await applied.WaitAsync(last, () => FindCompletion(last), limit, aborted)
            : null;
        string[] held = changed is null ? [] : await pending.AwaitAsync(changed, TimeSpan.Zero, aborted);
        string detail = forcedAt is null ? answer.Message : "";
        if (report is not null && FindWaiting(states.State, last) is { } waiting)
        {
            string service = changes is null || addsService ? "the service" : $"service {waiting.Name}";
            detail = $"{service} still waits for the checks of its nodes";
        }
        return Results.Json(
            new WriteDocument
            {
                Index = answer.Index.Value,
                Outcome = outcome,
                Detail = detail.Length > 0 ? detail : null,
                NoEffect = answer.HasNoEffect && forcedAt is null ? true : null,
                Mentions = detail.Length > 0 ? Mentions.In(detail) : null,
                AppliedOn = report?.AppliedOn,
                Missing = report?.Missing,
                Unreachable = report?.Unreachable,
                Report = changes,
                Pending = held.Length > 0 ? held : null,
            },
            RestJson.Answers.WriteDocument);
    }

    /// <summary>Returns an index at which the change of an entry is complete; null if there is none yet.</summary>
    private LogIndex? FindCompletion(LogIndex index)
    {
        State.ClusterState state = states.State;
        if (state.AppliedIndex < index || FindWaiting(state, index) is not null)
            return null;
        return ServicesChangedAt(state, index).Any() || NodesDefinedAt(state, index).Any() ? state.AppliedIndex : index;
    }

    /// <summary>Returns a service that does not answer as an entry wants it to, until checks have their first results.</summary>
    private static ServiceRecord? FindWaiting(State.ClusterState state, LogIndex index) =>
        ServicesChangedAt(state, index).FirstOrDefault(service => service.Pending is not null)
        ?? NodesDefinedAt(state, index).Where(node => node is { State: NodeState.Probing, EffectiveWeight: > 0 })
            .SelectMany(state.ServicesOf).FirstOrDefault(service => service.Input.Nodes == 0);

    private static IEnumerable<ServiceRecord> ServicesChangedAt(State.ClusterState state, LogIndex index) =>
        state.Services.Values.Where(service => service.CheckChange == index && index != LogIndex.Zero);

    /// <summary>The instance of a defined node is the index at which its checks began.</summary>
    private static IEnumerable<NodeRecord> NodesDefinedAt(State.ClusterState state, LogIndex index) =>
        state.Nodes.Values.Where(node => node.IsStatic && node.Instance == index.Value);

    /// <summary>
    /// Checks the conditions of a request. The state machine can compare only one index; if there is a result, it must still do so.
    /// </summary>
    private async Task<LogIndex?> CheckAsync(RequestOptions options, Command command, CancellationToken aborted)
    {
        if (options.Conditions.IsEmpty || options.Conditions.Index is not null)
            return options.Conditions.Index;
        if (!await ReadBarrier.PassAsync(replica, time, aborted))
        {
            throw Problem.NoLeader(
                "No leader could confirm that this replica is up to date, so it cannot check If-Match and If-None-Match.");
        }

        State.ClusterState state = states.State;
        // A repeated request gets the first answer, even if that request changed the resource.
        if (options.IdempotencyKey is { } key && CommandRules.IsRepeated(state, key))
            return null;
        LogIndex? lastChange = CommandRules.LastChangeOf(state, command);
        // A missing resource leads to 404, with or without conditions (RFC 9110, section 13.2.1).
        if (lastChange is null && command is not (BanNode or DefineNode or AddService or BlockClients or ChangeGroup))
            return null;
        if (options.Conditions.Check(lastChange) is { } failed)
            throw failed;
        return options.Conditions.IfMatch is null || options.Conditions.IsAnyMatch ? null : lastChange;
    }

    private async Task<IResult> SubmitAsync(
        CommandEnvelope envelope, RequestOptions options, ChangeReport? report, TimeSpan limit, CancellationToken aborted)
    {
        long started = time.GetTimestamp();
        using TimeLimit timeout = new(limit, time, aborted);
        CommandResult result = await proposer.SubmitAsync(envelope, timeout.Token);
        if (result.Answer is not { } answer)
            return Problem.NoLeader(result.Failure + (result.Unknown ? ". To be sure, repeat it with the same Idempotency-Key." : "."));
        if (!answer.IsOk)
            return Refused(answer, envelope.Command);
        bool mayChangeChecks = MayChangeChecks(envelope.Command);
        bool addsService = envelope.Command is AddService;
        bool needsEntry = report is not null || mayChangeChecks || addsService;
        // The report compares the states before and after the entry. It says so if they are missing.
        if (needsEntry && states.State.AppliedIndex < answer.Index)
            await ReadBarrier.PassAsync(replica, time, aborted);
        ChangesDocument? changes = report?.Of(answer);
        if (addsService)
            changes = WithNotes(changes, endingsReport.DescribeNewServices(answer));
        if (!mayChangeChecks)
            return await RespondAsync(answer, "committed", options, aborted, changes, addsService: addsService);

        ChangedServices changed = pending.Of(envelope.Command, answer.Index);
        string[] forcing = options.Overrides.HasFlag(Overrides.SkipChecks) ? pending.DescribeForcing(changed) : [];
        LogIndex? forcedAt = forcing.Length > 0 ? await pending.ForceAsync(changed, options.Origin) : null;
        if (forcedAt is not null)
            changes = WithNotes(changes, forcing);
        if (options.RequiresChecks && await RequireChecksAsync(changed, answer.Index, options) is { } failure)
            return failure;
        if (options.Wait is null)
            await pending.AwaitAsync(changed, pending.UsualTimeout - time.GetElapsedTime(started), aborted);
        return await RespondAsync(answer, "committed", options, aborted, changes, changed, forcedAt);
    }

    private static bool MayChangeChecks(Command command) => command is ReplaceService or DefineNode or ChangeGroup or ApplySettings;

    private static ChangesDocument? WithNotes(ChangesDocument? report, string[] notes) =>
        notes.Length == 0 ? report : (report ?? new() { Changes = [] }) with { Notes = [.. report?.Notes ?? [], .. notes] };

    /// <summary>Returns null if the change has passed. It is withdrawn even if its caller has left.</summary>
    private async Task<Problem?> RequireChecksAsync(ChangedServices changed, LogIndex index, RequestOptions options)
    {
        if (changed.State.AppliedIndex < index)
            return Problem.NoLeader($"The change is committed at index {index}, but this replica cannot follow its checks. Repeat it.");
        return await pending.RequireAsync(changed, MemberId.None, options.Origin, CancellationToken.None) is { } failure
            ? new Problem(StatusCodes.Status409Conflict, "Checks failed", failure, RequestOptions.RequireChecks)
            : null;
    }

    /// <summary>Evaluates the request against the current state without changing it.</summary>
    private async Task<IResult> PreviewAsync(
        CommandEnvelope envelope, RequestOptions options, ChangeReport? report, CancellationToken aborted)
    {
        if (!await ReadBarrier.PassAsync(replica, time, aborted))
        {
            return Problem.NoLeader(
                "No leader could confirm that this replica is up to date, so it cannot show what the request would change.");
        }

        State.ClusterState state = states.State;
        CommandPreview preview = CommandPreview.Of(state, envelope);
        if (!preview.Answer.IsOk)
            return Refused(preview.Answer, envelope.Command);
        ChangeReport? endings = envelope.Command is NodeCommand or SetNodeDrains or ServiceCommand ? endingsReport : null;
        string[] forcing = options.Overrides.HasFlag(Overrides.SkipChecks) && MayChangeChecks(envelope.Command)
            ? pending.DescribeForcing(pending.Of(envelope.Command, preview.Answer.Index, preview.After))
            : [];
        ChangesDocument? changes = report?.OfDryRun(preview.Answer, state, preview.After) ?? endings?.OfEnding(state, preview.After);
        return Results.Json(
            states.Describe(state, new DryRunDocument
            {
                DryRun = true,
                Outcome = "would_commit",
                Detail = forcing.Length > 0 ? null : Text(preview.Answer),
                NoEffect = preview.Answer.HasNoEffect && forcing.Length == 0 ? true : null,
                Services = [.. preview.Impacts.Select(Describe)],
                Report = WithNotes(changes, forcing),
            }),
            RestJson.Answers.DryRunDocument);
    }

    private Problem Refused(CommandAnswer answer, Command command) => command switch
    {
        NodeCommand wanted => Problem.Refused(answer, wanted.Node, states.State.Nodes.Keys),
        SetNodeDrains wanted =>
            Problem.Refused(answer, wanted.Nodes.Except(states.State.Nodes.Keys).FirstOrDefault(""), states.State.Nodes.Keys),
        ServiceCommand wanted => Problem.Refused(answer, wanted.Service, states.State.Services.Keys),
        _ => Problem.Refused(answer),
    };

    internal static ImpactDocument Describe(ServiceImpact impact) => new()
    {
        Service = impact.Service,
        Slots = impact.Slots,
        Moved = impact.Moved,
        Share = Math.Round((double)impact.Moved / impact.Slots, 6),
        Moves = [.. impact.Moves.Select(m => new SlotMoveDocument { From = m.From, To = m.To, Slots = m.Slots })],
        Summary = impact.ToString(),
    };

    private static string? Text(CommandAnswer answer) => answer.Message.Length > 0 ? answer.Message : null;
}
