using System.Collections.Immutable;
using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Formats;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;
using GaleLb.State.Texts;

namespace GaleLb.State.Rules;

/// <summary>
/// Builds the next state from a log entry. Rules read <see cref="State"/>, and change nodes and services only through these methods, which
/// also update all derived data.
/// </summary>
internal sealed class Transition(ClusterState state, LogIndex index, CommandEnvelope envelope, Term term = default)
{
    private ImmutableSortedSet<string> _servicesWithChangedInput = [];

    public ClusterState State { get; set; } = state with
    {
        AppliedIndex = index,
        LogTime = LogTime.Later(state.LogTime, envelope.LogTime),
    };

    /// <summary>The state before the entry.</summary>
    public ClusterState Before { get; } = state;

    /// <summary>Of the entry.</summary>
    public Command Command => envelope.Command;

    /// <summary>The overrides of this entry, if it applies a file or a group.</summary>
    public Overrides Overrides => (Command as ApplySettings)?.Overrides ?? (Command as ChangeGroup)?.Overrides ?? Overrides.None;

    public LogIndex Index { get; } = index;

    /// <summary>Of the entry.</summary>
    public Term Term { get; } = term;

    public LogTime Now => State.LogTime;

    /// <summary>
    /// Nodes whose failures reached the limit with this entry, and the cause. <see cref="LastNodeRules"/> decides which of them are
    /// blacklisted.
    /// </summary>
    public List<(string Node, StateText Cause)> AtFailLimit { get; } = [];

    public CommandAnswer Ok() => Ok("");
    public CommandAnswer Ok(StateText message) => new(Index, CommandOutcome.Ok, message.For(State.StateVersion), "", []);
    public CommandAnswer NotFound(string message) => Refuse(CommandOutcome.NotFound, message);
    public CommandAnswer Conflict(string message, string field = "") => Refuse(CommandOutcome.Conflict, message, field);
    public CommandAnswer Invalid(string field, string message) => Refuse(CommandOutcome.Invalid, message, field);
    public CommandAnswer Stale(string message) => Refuse(CommandOutcome.PreconditionFailed, message);
    public CommandAnswer UnknownNode(string name) => NotFound($"no node is named '{name}'");

    /// <summary>Runs a rule that may refuse after it has changed the state. In that case, nothing changes.</summary>
    public CommandAnswer Attempt(Func<CommandAnswer> rule)
    {
        Savepoint before = Save();
        CommandAnswer answer = rule();
        if (!answer.IsOk)
            GoBackTo(before);
        return answer;
    }

    public Savepoint Save() => new(State, _servicesWithChangedInput, HasChangedServices);

    public void GoBackTo(Savepoint saved) => (State, _servicesWithChangedInput, HasChangedServices) = saved;

    public void Record(EventKind kind, string subject, StateText cause, MemberRequestKind memberRequest = MemberRequestKind.None)
    {
        StateEvent added = new(Index, Now, envelope.WallTimeMs, kind, subject, envelope.Origin, cause.For(State.StateVersion))
        {
            MemberRequest = memberRequest,
        };
        State = State with { Events = State.Events.Add(added) };
    }

    /// <summary>
    /// Stores a new or changed record and updates derived data. <paramref name="before"/> is the stored record, if there is one.
    /// </summary>
    public NodeRecord PutNode(NodeRecord? before, NodeRecord after)
    {
        if (before is null)
            after = ForgottenDrainRules.Resume(this, after);
        ImmutableArray<string> bypassed = FindingRules.BypassesAfter(State, before, after);
        foreach (string service in before?.Bypassed ?? [])
        {
            if (!bypassed.Contains(service))
                Record(EventKind.NodeBypassEnded, after.Name, new(TextCode.BypassEnded, service));
        }

        return Store(before, after with
        {
            LastChange = Index,
            Departures = DepartureRules.After(State, before, after),
            Bypassed = bypassed,
            Closed = ClosedPortRules.After(State, before, after),
            IsUnansweredSuspect = after.IsUnansweredSuspect && after.IsSuspect,
            IsSpared = after.IsSpared && after.IsSuspect,
        });
    }

    /// <summary>Does not change <see cref="NodeRecord.LastChange"/>, so that decisions and requests about the node stay valid.</summary>
    public void SetLoadShare(NodeRecord node, byte percent) => Store(node, node with { LoadShare = percent });

    /// <summary>Does not change <see cref="NodeRecord.LastChange"/> either.</summary>
    public void SetDepartures(NodeRecord node, ImmutableArray<ServiceDeparture> departures) =>
        Store(node, node with { Departures = departures });

    private NodeRecord Store(NodeRecord? before, NodeRecord after)
    {
        bool sameTokens = before is not null && before.Place == after.Place
            && Schedulers.All.All(scheduler => scheduler.WeightOf(before) == scheduler.WeightOf(after));
        after = after with { RingTokens = sameTokens ? before!.RingTokens : RingInput.Tokens(State.HashSeed, after) };
        Exchange(before, after);
        State = State with { Nodes = State.Nodes.SetItem(after.Name, after) };
        return after;
    }

    /// <summary>Replaces a record by one at the same place, which may have another name. The caller counts all services again.</summary>
    public void Overwrite(NodeRecord before, NodeRecord after)
    {
        // A rename can drop the last drain request. A snapshot then lacks this mark, and its reader would count the node differently.
        if (after.DrainRequests.IsEmpty && State.StateVersion >= StateVersions.SafeDefaults)
            after = after with { IsDrainRequested = false };
        after = after with { LastChange = Index, RingTokens = RingInput.Tokens(State.HashSeed, after) };
        ImmutableSortedSet<NodeAtAddress> holders = State.AddressHolders.Except(AddressesOf(before)).Union(AddressesOf(after));
        State = State with
        {
            Nodes = State.Nodes.Remove(before.Name).Add(after.Name, after),
            AddressHolders = holders,
            Tally = State.Tally.With(before, after),
            Size = State.Size.With(before, null).With(null, after),
        };
    }

    public void DropNode(NodeRecord node)
    {
        Exchange(node, null);
        State = State with { Nodes = State.Nodes.Remove(node.Name) };
    }

    /// <summary>A service was added, replaced or removed.</summary>
    public bool HasChangedServices { get; private set; }

    public void PutService(ServiceRecord service)
    {
        HasChangedServices = true;
        State = State with
        {
            Services = State.Services.SetItem(service.Name, service),
            Size = State.Size.With(State.FindService(service.Name)?.Definition, service.Definition),
        };
        _servicesWithChangedInput = _servicesWithChangedInput.Add(service.Name);
    }

    /// <summary>Does not change the definition of the service.</summary>
    public void SetSlowStart(ServiceRecord service, SlowStart start)
    {
        State = State with { Services = State.Services.SetItem(service.Name, service with { SlowStart = start }) };
        _servicesWithChangedInput = _servicesWithChangedInput.Add(service.Name);
    }

    public void DropService(ServiceRecord service)
    {
        HasChangedServices = true;
        State = State with
        {
            Services = State.Services.Remove(service.Name),
            Size = State.Size.With(service.Definition, null),
            Rings = service.Ring is null ? State.Rings : RingAssignment.Release(State.Rings, service.RingInput),
        };
        _servicesWithChangedInput = _servicesWithChangedInput.Remove(service.Name);
    }

    /// <summary>
    /// Assigns rings to the services whose nodes have changed. This is done once for each entry, so that a batch changes each ring only
    /// once.
    /// </summary>
    public void AssignRings(ClusterState before)
    {
        foreach (string name in _servicesWithChangedInput)
            Choose(State.Services[name]);
        State = RingAssignment.Assign(before, State, _servicesWithChangedInput);
    }

    private void Choose(ServiceRecord service)
    {
        if (!service.ChoosesNode && service.Chosen is null)
            return;
        ServiceRecord next = service.Choose(NodeChoice.Of(service, State.Nodes.Values, State.StateVersion));
        if (next.Chosen != service.Chosen && State.StateVersion >= StateVersions.SafeDefaults)
            next = next.WithWriterAfter(service.Chosen, Index);
        State = State with { Services = State.Services.SetItem(service.Name, next) };
        if (next.Chosen != service.Chosen && service.Definition.Scheduler == Scheduler.First)
        {
            StateText cause = next.Chosen is null ? new(TextCode.NoNodeChosen, service.Chosen!) : new(TextCode.NodeChosen, next.Chosen);
            Record(EventKind.ServiceChanged, service.Name, cause);
        }
    }

    private void Exchange(NodeRecord? before, NodeRecord? after)
    {
        ImmutableSortedSet<NodeAtAddress> holders = State.AddressHolders;
        if (before?.Place != after?.Place || before?.SecondPlace != after?.SecondPlace)
            holders = holders.Except(AddressesOf(before)).Union(AddressesOf(after));

        State = State with { AddressHolders = holders, Tally = State.Tally.With(before, after), Size = State.Size.With(before, after) };
        // A choice also waits for nodes that are probing.
        if (before?.InRing == true || after?.InRing == true || before?.Phase == NodePhase.Probing)
            ExchangeInRings(before, after);
    }

    private static NodeAtAddress[] AddressesOf(NodeRecord? node) =>
        node is null ? [] : [.. node.Places.Select(place => new NodeAtAddress(IpKey.Of(place.Address), node.Name))];

    private void ExchangeInRings(NodeRecord? before, NodeRecord? after)
    {
        ImmutableSortedDictionary<string, ServiceRecord> services = State.Services;
        foreach (ServiceRecord service in State.Services.Values)
        {
            ServiceRecord changed = service.Exchange(before, after, Now);
            if (!ReferenceEquals(changed, service))
                services = services.SetItem(service.Name, changed);
            else if (!service.ChoosesNode || before is null || !service.Includes(before))
                continue;
            _servicesWithChangedInput = _servicesWithChangedInput.Add(service.Name);
        }

        State = State with { Services = services };
    }

    private CommandAnswer Refuse(CommandOutcome outcome, string message, string field = "") =>
        new(Index, outcome, CanonicalWriter.Fit(message), field, []);

    public readonly record struct Savepoint(
        ClusterState State, ImmutableSortedSet<string> ServicesWithChangedInput, bool HasChangedServices);
}
