using System.Net;
using GaleLb.Decisions.Leases;
using GaleLb.Simulation.Tests.Leases;
using GaleLb.Simulation.Tests.Serving;
using GaleLb.State;
using GaleLb.State.Addresses;
using GaleLb.State.Commands;
using GaleLb.State.Log;

namespace GaleLb.Simulation.Tests;

/// <summary>
/// One process of a replica, with the least of Raft that keeps the promises of <see cref="ILeaseReplica"/>: terms, votes, and rounds that a
/// quorum answers. Each heartbeat carries the whole log.
/// </summary>
/// <remarks>
/// Leases must be safe with any elections, so in their runs a leader steps down only when it hears of a later term. With a
/// <see cref="Machine.Balancer"/>, elections are those of the engine: there are pre-votes, and a leader without a quorum steps down.
/// </remarks>
internal sealed class ModelReplica : ILeaseReplica
{
    private readonly World _world;
    private readonly Machine _machine;
    private readonly LeaseGranter _granter;
    private readonly Dictionary<MemberId, TimeSpan> _answeredAt = [];
    private MemberId _leader;
    private TimeSpan _campaignsAt, _electedAt;

    /// <summary>When the newest round began that a quorum has answered in this leadership.</summary>
    private TimeSpan? _quorumAt;

    /// <summary>The last leader that this replica confirmed, when it did, and when it confirmed the one before.</summary>
    private (Term Term, TimeSpan At, TimeSpan EarlierAt) _confirmed;

    public ModelReplica(World world, Machine machine)
    {
        (_world, _machine) = (world, machine);
        _granter = new LeaseGranter(this, world.Random, world.Bug, FitnessOf);
        // An earlier process may have confirmed leaders until now.
        _confirmed = (machine.Term, Clock, Clock);
    }

    public MemberId Self => _machine.Id;

    public TimeSpan Clock => _machine.Clock;

    public (Term Term, MemberId Leader) Leadership => (Term, _leader);

    public bool Leads => _leader == Self;

    /// <summary>Whether it has lately heard its leader or, as the leader, a quorum.</summary>
    public bool HasLeader => !_leader.IsNone && IsFresh(Leads ? _quorumAt ?? _electedAt : _confirmed.At);

    public Membership Members => _machine.Log.Members;

    /// <summary>The committed state. A new process has none until it hears a leader.</summary>
    public ClusterState State { get; private set; } = ClusterState.Empty;

    public FailoverTime Configured => _machine.FailoverTime;

    private Term Term => _machine.Term;

    public void Start()
    {
        DelayCampaign();
        After(TimeSpan.Zero, Tick);
        ModelBalancer? balancer = _machine.Balancer;
        LeaseHolder holder = new(this, _machine.Kernel, _world.Random, _world.Bug)
        {
            Networks = () => _machine.Networks,
            IsReady = balancer is null ? null : () => balancer.TakesLeases,
            OnlySources = balancer is { Layout.IsRouted: true },
        };
        if (balancer is not { Layout.HasLeases: false })
            After(TimeSpan.Zero, holder.Run);
    }

    /// <summary>Whether a member has lately answered this leader.</summary>
    public bool Hears(MemberId member) => _answeredAt.TryGetValue(member, out TimeSpan at) && IsFresh(at);

    public bool MayBeLeased(IPAddress address) => _granter.MayBeLeased(address);

    /// <summary>Asks a voter to campaign at once, and steps down if that has had no effect after an election timeout.</summary>
    public void TransferTo(MemberId successor)
    {
        Term term = Term;
        Send(_world.Find(successor), asked => asked.Campaign());
        After(Configured.ElectionTimeout, () =>
        {
            if (Leads && Term == term)
                StepDown(term);
        });
    }

    /// <summary>Lets the leader propose a command, if this replica knows and reaches one.</summary>
    public void Submit(Command command)
    {
        if (!_leader.IsNone)
            Send(_world.Find(_leader), leader => leader.Propose(command));
    }

    public TimeSpan? SinceLeaderBefore(Term term) => Clock - (_confirmed.Term < term ? _confirmed.At : _confirmed.EarlierAt);

    public TimeSpan? SinceConfirmed(Term term)
    {
        if (!Leads || Term != term)
            return null;
        Confirm();
        return Clock - _quorumAt;
    }

    public void ReadBarrier(Action passed) => Round(passed);

    public void Propose(Command command) => After(_world.Faults.ProposalDelay(), () =>
    {
        if (_world.Bug == LeaseBug.DecideInAnyTerm && command is AssignAddress assign)
            command = assign with { Term = Term };
        if (Leads)
            Append(_machine.Log.Append(Term, command, _world.LogTime), command);
    });

    /// <summary>Makes a voter a learner, or a learner a voter. A leader changes one member at a time, and never itself.</summary>
    public void ChangeRole(MemberId id)
    {
        if (!Leads || id == Self || State.AppliedIndex != _machine.Log.Index)
            return;
        Member member = Members.Find(id)! with { Role = Members.IsVoter(id) ? MemberRole.Learner : MemberRole.Voter };
        Append(_machine.Log.Append(Term, Members.With(member)), $"replica {id.Value} is a {member.Role}");
    }

    public void Call(MemberId leader, LeaseRequest request, Action<LeaseAnswer> answered) => Send(
        _world.Find(leader), callee => callee._granter.Receive(request, answer => callee.Reply(this, () => answered(answer))));

    public void After(TimeSpan delay, Action action) => _world.After(delay * 100 / _machine.Rate, _machine, running =>
    {
        if (running == this)
            action();
    });

    /// <summary>Begins an election. Voters do not wait for their leader to fail, so this is also a transfer of leadership.</summary>
    public void Campaign()
    {
        DelayCampaign();
        if (!Members.IsVoter(Self))
            return;
        Follow(Term.Next(), MemberId.None);
        (Term term, ModelEntry log) = (Term, _machine.Log);
        AskQuorum(voter => voter.Vote(term, log), () =>
        {
            (_leader, _quorumAt, _electedAt) = (Self, null, Clock);
            Append(_machine.Log.Append(term, Members), "it leads");
        });
    }

    /// <summary>A new source address has no holder.</summary>
    private ReplicaFitness FitnessOf(MemberId member) =>
        member.IsNone ? ReplicaFitness.Unknown : _machine.Balancer?.Fitness.Of(member) ?? _world.Find(member).Fitness;

    private bool IsFresh(TimeSpan at) => Clock - at <= 2 * Configured.ElectionTimeout;

    private void Tick()
    {
        bool isLikeEngine = _machine.Balancer is not null;
        if (Leads && isLikeEngine && !HasLeader)
            StepDown(Term);
        else if (Leads)
            Round();
        else if (Clock >= _campaignsAt && isLikeEngine)
            AskForPreVotes();
        else if (Clock >= _campaignsAt)
            Campaign();
        After(Configured.Interval, Tick);
    }

    private void AskForPreVotes()
    {
        DelayCampaign();
        _leader = MemberId.None;
        ModelEntry log = _machine.Log;
        AskQuorum(voter => !voter.HasLeader && !voter._machine.Log.IsNewerThan(log), Campaign);
    }

    private void StepDown(Term term)
    {
        Follow(term, MemberId.None);
        DelayCampaign();
    }

    /// <summary>Refuses the heartbeat of an earlier term. In the engine, that ends its leadership.</summary>
    private bool Refuse(MemberId leader)
    {
        Term term = Term;
        if (_machine.Balancer is null)
            return false;
        Send(_world.Find(leader), refused =>
        {
            if (refused.Term < term)
                refused.StepDown(term);
        });
        return false;
    }

    private void Append(ModelEntry entry, object what)
    {
        _world.Trace?.Invoke($"{_machine.Name} appends entry {entry.Index} in term {Term}: {what}");
        if (what is AssignAddress assignment)
            _world.Assigned?.Invoke(assignment);
        _machine.Log = entry;
        Round();
    }

    /// <summary>Sends the log to all members. It is committed when a quorum has answered, since it ends in this term.</summary>
    private void Round(Action? confirmed = null)
    {
        (Term term, ModelEntry log, ClusterState committed, TimeSpan sentAt) = (Term, _machine.Log, State, Clock);
        Confirm();
        AskQuorum(follower => follower.Hear(Self, term, log, committed), () =>
        {
            Commit(log.State);
            _quorumAt = _quorumAt > sentAt ? _quorumAt : sentAt;
            confirmed?.Invoke();
        });
    }

    /// <summary>Asks all others, and calls back when a quorum with this replica has agreed within the present term.</summary>
    private void AskQuorum(Func<ModelReplica, bool> agrees, Action agreed)
    {
        Term term = Term;
        HashSet<MemberId> answered = [];
        bool isDone = false;
        void Count(MemberId member)
        {
            answered.Add(member);
            _answeredAt[member] = Clock;
            if (isDone || Term != term || Members.Voters.Count(answered.Contains) < Members.Quorum)
                return;
            isDone = true;
            agreed();
        }

        After(TimeSpan.Zero, () => Count(Self));
        foreach (Machine other in _world.Machines.Where(m => m != _machine))
        {
            Send(other, asked =>
            {
                if (agrees(asked))
                    asked.Reply(this, () => Count(other.Id));
            });
        }
    }

    private bool Vote(Term term, ModelEntry log)
    {
        if (term <= Term)
            return false;
        Follow(term, MemberId.None);
        if (_machine.Log.IsNewerThan(log))
            return false;
        DelayCampaign();
        return true;
    }

    private bool Hear(MemberId leader, Term term, ModelEntry log, ClusterState committed)
    {
        if (term < Term)
            return Refuse(leader);
        Follow(term, leader);
        DelayCampaign();
        Confirm();
        if (log.IsNewerThan(_machine.Log))
            _machine.Log = log;
        Commit(committed);
        return true;
    }

    private void Follow(Term term, MemberId leader) => (_machine.Term, _leader) = (term, leader);

    private void Confirm() => _confirmed = (Term, Clock, _confirmed.Term == Term ? _confirmed.EarlierAt : _confirmed.At);

    private void Commit(ClusterState state) => State = state.AppliedIndex > State.AppliedIndex ? state : State;

    private void DelayCampaign() => _campaignsAt = Clock + (Configured.ElectionTimeout * (1 + _world.Random.NextDouble()));

    private void Send(Machine to, Action<ModelReplica> receive) => _world.Send(_machine, to, receive);

    /// <summary>Only the process that has asked gets an answer.</summary>
    private void Reply(ModelReplica caller, Action receive) => Send(caller._machine, running =>
    {
        if (running == caller)
            receive();
    });
}
