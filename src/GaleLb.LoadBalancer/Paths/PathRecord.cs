namespace GaleLb.LoadBalancer.Paths;

internal enum PathHealth
{
    /// <summary>No probe can tell.</summary>
    Unknown,
    Works,

    /// <summary>Probes have failed for a short time.</summary>
    Suspect,
    Broken,

    /// <summary>Probes fail, but clients have succeeded, and have not failed since. A firewall may drop only the probes.</summary>
    /// <remarks>A link that works for a moment between two probes looks the same, so only a second refutation lasts.</remarks>
    Refuted,
}

/// <summary>A series of probes with the same result.</summary>
/// <param name="Fails">Whether they show that this replica cannot use the node.</param>
internal readonly record struct ProbeRun(bool Fails, TimeSpan Since, TimeSpan Last);

/// <summary>What is known about one path. <see cref="After"/> and <see cref="AfterClient"/> are all of its transitions.</summary>
internal sealed record PathRecord
{
    /// <summary>The number of probes in a row after which a failure counts.</summary>
    public const int ProbesMin = 3;

    public static readonly PathRecord None = new();

    /// <summary>The default checks remove a dead node sooner.</summary>
    private static readonly TimeSpan Lasting = TimeSpan.FromSeconds(11);

    /// <summary>For faults that a dead node does not have.</summary>
    private static readonly TimeSpan LastingInPart = TimeSpan.FromSeconds(7);

    /// <summary>The handshakes of the next round may be from before the first probe.</summary>
    private static readonly TimeSpan RefutableAfter = TimeSpan.FromSeconds(3);

    public PathHealth Health { get; private init; }

    /// <summary>The last outcome that has told something.</summary>
    public ProbeOutcome Outcome { get; private init; } = ProbeOutcome.Unknown;

    /// <summary>When the probes of <see cref="Outcome"/> were sent.</summary>
    public TimeSpan OutcomeAt { get; private init; }

    /// <summary>When outcomes of this kind began, and how many there were. Their first refutation begins the count anew.</summary>
    public (TimeSpan At, int Probes) Since { get; private init; }

    public TimeSpan? ProbedAt { get; private init; }

    /// <summary>Null if the last probe has told nothing, or clients contradict it.</summary>
    public ProbeRun? Run { get; private init; }

    /// <summary>The probes in a row that have not reached the node by any path.</summary>
    public int Misses { get; private init; }

    /// <summary>Whether a probe or a client suggests that a failure is over, and further probes have to confirm that.</summary>
    public bool IsRecovering { get; private init; }

    /// <summary>Since when probes can tell nothing, as while a source address is away.</summary>
    private TimeSpan? UnknownSince { get; init; }

    /// <summary>How often clients have succeeded after new failures of this kind. It is zero again when clients fail.</summary>
    private int Refutations { get; init; }

    private bool IsRefutedOnce => Health == PathHealth.Refuted && Refutations == 1;

    /// <summary>Whether clients speak against these probes, also if a first refutation has ended for want of further clients.</summary>
    public bool WasRefuted => Health == PathHealth.Refuted || Refutations > 0;

    /// <summary>Whether a client has contradicted silent probes for the first time. Replicas compare only probes, so one is due.</summary>
    public bool LacksProof => this is { Health: PathHealth.Unknown, Outcome.Fails: true, Run: null, Refutations: 1 };

    public bool IsFaulty => Health is PathHealth.Suspect or PathHealth.Broken;

    /// <summary>Whether it is probed out of turn.</summary>
    public bool IsTroubled => IsFaulty || IsRecovering || Run is { Fails: true };

    /// <summary>Whether nothing speaks against sending clients.</summary>
    public bool Answers => Health == PathHealth.Refuted || (Run is not { Fails: true } && !IsRecovering);

    public bool HasLostNode => Misses >= ProbesMin || (Health == PathHealth.Broken && Run is { Fails: true });

    /// <param name="now">When the probes were sent.</param>
    public PathRecord After(ProbeOutcome outcome, bool clientsFail, TimeSpan now)
    {
        // A probe from before the first refutation says nothing about the time after it.
        if (IsRefutedOnce && now < Since.At && !outcome.HasPassed)
            return this with { ProbedAt = now };
        // Lost packets look like one fault after the other, and none of them may inherit the age of the last.
        bool continues = (outcome.Code is null, outcome.IsRefutable) == (Outcome.Code is null, Outcome.IsRefutable);
        (TimeSpan At, int Probes) since = continues && Since.Probes > 0 ? (Since.At, Since.Probes + 1) : (now, 1);
        bool lasts = since.Probes >= ProbesMin && now - since.At >= (outcome.IsRefutable ? Lasting : LastingInPart);
        bool waits = outcome.IsUnknown && IsFaulty && now - (UnknownSince ?? now) < Lasting;
        // A first refutation ends with the second failed probe after it, unless a client has renewed it by then.
        bool endsRefutation = clientsFail || (IsRefutedOnce && Since.Probes > 0);
        PathHealth health = (Health, outcome) switch
        {
            (_, { HasPassed: true }) => PathHealth.Works,
            (_, { IsUnknown: true }) => waits ? Health : PathHealth.Unknown,
            (PathHealth.Refuted, _) when outcome.Code == Outcome.Code && !endsRefutation => PathHealth.Refuted,
            _ => lasts ? PathHealth.Broken : PathHealth.Suspect,
        };
        bool fails = outcome.Fails;
        bool tells = health != PathHealth.Refuted && (fails || outcome.ReachesNode == true);
        TimeSpan runSince = Run is { } run && run.Fails == fails ? run.Since : now;
        bool awaitsSecondClient = IsRefutedOnce && health == PathHealth.Refuted;
        bool isSameFailure = (continues || waits) && !outcome.HasPassed;
        return (waits ? this : this with { Outcome = outcome, OutcomeAt = now, Since = since }) with
        {
            Health = health,
            ProbedAt = now,
            UnknownSince = waits ? UnknownSince ?? now : null,
            Run = tells ? new ProbeRun(fails, runSince, now) : null,
            Misses = tells && outcome.ReachesNode == false ? Misses + 1 : 0,
            IsRecovering = (HasLostNode && !fails) || awaitsSecondClient,
            Refutations = isSameFailure && !clientsFail ? Refutations : 0,
        };
    }

    /// <summary>Returns the record after a client has succeeded.</summary>
    public PathRecord AfterClient(TimeSpan now) => this switch
    {
        { Outcome.IsRefutable: true, Since.Probes: > 0 } when (IsFaulty || IsRefutedOnce) && now - Since.At >= RefutableAfter => this with
        {
            Health = PathHealth.Refuted,
            Refutations = Refutations + 1,
            Since = Refutations == 0 ? (now, 0) : Since,
            Run = null,
            Misses = 0,
            IsRecovering = IsFaulty,
        },
        { Run: { Fails: true } run } when now - run.Since >= RefutableAfter =>
            this with { Run = null, Misses = 0, Refutations = IsFaulty ? Refutations : Refutations + 1 },
        _ => this,
    };
}
