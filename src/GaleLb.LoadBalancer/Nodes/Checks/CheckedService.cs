using System.Net;
using GaleLb.Checks;
using GaleLb.State.Forwarding;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Nodes.Checks;

/// <summary>Counts the results of one check of a static node, and turns them into this replica's verdict.</summary>
/// <remarks>
/// <see cref="State"/> begins as the verdict of the log, and is one of these:
/// <list type="bullet">
/// <item>Null: there is no verdict. One failure decides, unless the server of a changed check may still be starting.</item>
/// <item>Passed: <c>rise</c> checks in a row have passed. A full database, or one that refuses the login, keeps this state.</item>
/// <item>Failed: <c>fall</c> checks in a row have failed, or clients could not connect.</item>
/// <item>Draining: the node asks for a drain, or its fallback port refuses. A failed node gets here only while it starts.</item>
/// </list>
/// These invariants hold:
/// <list type="bullet">
/// <item>The state is never Unreached. Silence counts as a failure, and only <see cref="IsSilent"/> tells the two apart.</item>
/// <item>Once results have decided, the log no longer sets the state, until <see cref="Discard"/> or <see cref="Restart"/>.</item>
/// <item>Check and target never change. A changed check gets a new object.</item>
/// <item>The state changes only under the lock of <see cref="NodeChecker"/>.</item>
/// </list>
/// </remarks>
/// <param name="state">Null if nobody has checked it yet. It may never have worked, so one failure decides then.</param>
internal sealed class CheckedService(string service, ServiceCheck check, IPEndPoint target, CheckOutcome? state)
{
    /// <summary>The time between checks whose success somebody waits for.</summary>
    private static readonly TimeSpan AwaitedInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// For so long after a service has given a node weight, a check with a drain status is repeated quickly until it passes. The node may
    /// learn of the change later than the replicas.
    /// </summary>
    private static readonly TimeSpan StartingTime = TimeSpan.FromSeconds(2);

    private CheckCounter _counter = new(state);
    private bool _choosesWriter;

    /// <summary>Until when the server may still be starting, because the service has just given the node weight.</summary>
    private TimeSpan _startsUntil;

    private readonly ServiceCheck _asked = check.WithoutFallback() with { IntervalMs = 0, Rise = 0, Fall = 0 };

    public string Service { get; } = service;

    public ServiceCheck Check { get; } = check;

    public IPEndPoint Target { get; } = target;

    /// <summary>Judges refused connections; null if each refusal is a failure.</summary>
    public CheckFallback? Fallback { get; } = check.HasFallback ? new(check) : null;

    public CheckTurn Turn { get; } = new();

    public PortTrial PortTrial { get; init; } = new(ofNewPort: null);

    public LifeRecord Life { get; } = new();

    public UdpPortRecord UdpPort { get; init; } = new(isInUse: false);

    /// <summary>Passed, failed or draining; null without enough results.</summary>
    public CheckOutcome? State => _counter.State;

    /// <summary>The index of the change of the service that waits for this check; 0 if none did when the check began.</summary>
    public ulong AwaitedBy { get; init; }

    /// <summary>Whether the service had another check, whose results count until this one has some.</summary>
    public bool ReplacesCheck { get; init; }

    /// <summary>Whether a new or changed service waits for the result.</summary>
    public bool IsAwaited => AwaitedBy > 0 && State is null;

    /// <summary>See <see cref="PlannedCheck.IsTrial"/>.</summary>
    public bool IsTrial { get; private set; }

    /// <summary>See <see cref="PlannedCheck.NewPort"/>.</summary>
    public IPEndPoint? NewPort { get; init; }

    /// <summary>Whether the server expects a PROXY protocol header.</summary>
    public bool ExpectsHeader { get; init; }

    /// <summary>Whether the clients of the service use TCP.</summary>
    public bool IsTcp { get; private set; }

    /// <summary>What runs for this service. It is equal for services that differ only in what they make of the results.</summary>
    public CheckTarget Request => new(_asked, Target)
    {
        ExpectsHeader = ExpectsHeader,
        AsksByTcp = IsTcp && Check.Type == CheckType.Dns,
        IsDefaultUdp = Role != DefaultUdpRole.None,
    };

    public DefaultUdpRole Role { get; init; }

    /// <summary>The last result; null before the first one.</summary>
    public CheckResult? Last { get; private set; }

    /// <summary>Whether the last check got no answer, or too few checks have passed since then to end the failure.</summary>
    public bool IsSilent { get; private set; }

    /// <summary>The recent answers to logins; null unless the check asks a database.</summary>
    public LoginHistory? Logins { get; private set; } = check.MayLogIn ? new(check.Fall, TimeSpan.FromMilliseconds(check.TimeoutMs)) : null;

    /// <summary>Whether failures were discarded, and the node has not answered since.</summary>
    public bool IsInDoubt { get; private set; }

    /// <summary>The weight of the node in the service; 0 for a backup node.</summary>
    public ushort Weight { get; private set; }

    /// <summary>Whether it does not pass yet, but will if the next check does.</summary>
    public bool NeedsOnePass =>
        State != CheckOutcome.Passed && _counter.After(CheckOutcome.Passed, new(Check.Rise, Check.Fall)).State == CheckOutcome.Passed;

    /// <summary>The results of checks that have begun until then do not count, because a later check has passed.</summary>
    public TimeSpan? OutdatedUntil { get; private set; }

    /// <summary>Takes the properties of its service that can change while the check goes on.</summary>
    public void Use(ServiceDefinition defined, bool isTrial) =>
        (IsTcp, IsTrial, _choosesWriter) = (defined.Protocol == Protocol.Tcp, isTrial, defined.Scheduler == Scheduler.First);

    /// <summary>Takes the weight of the node. A server that gains weight may be about to start.</summary>
    /// <param name="isNewNode">Whether this is the first plan of the node, so that nothing has changed.</param>
    public void Weigh(ushort weight, bool isNewNode, TimeSpan now)
    {
        bool gainsWeight = !isNewNode && weight > Weight;
        Weight = weight;
        if (!gainsWeight || Check.DrainStatus == 0 || State == CheckOutcome.Passed)
            return;
        _startsUntil = now + StartingTime;
        if (Last is not null)
            Turn.MoveTo(now);
    }

    /// <summary>Takes the verdict of the log while it has none of its own. It may have begun with a partly applied log.</summary>
    public void Follow(CheckOutcome? agreed)
    {
        if (!_counter.IsDecided && !IsAwaited)
            _counter = _counter with { State = agreed };
    }

    /// <summary>Continues with the results of an equal check.</summary>
    public void Join(CheckedService equal)
    {
        (_counter, Last, IsSilent) = (equal._counter, equal.Last, equal.IsSilent);
        Turn.MoveTo(equal.Turn.NextAt);
        Logins = equal.Logins is { } logins ? logins with { } : null;
    }

    /// <summary>Counts a result at the node's first address, and repeats the check soon if its success is awaited.</summary>
    public void TakeAtFirst(CheckResult result, TimeSpan begun, TimeSpan now)
    {
        bool isStarting = now < _startsUntil;
        Take(result, isStarting, begun, now);
        if (State == CheckOutcome.Passed)
            _startsUntil = TimeSpan.Zero;
        else if (IsAwaited || (isStarting && result.Outcome != CheckOutcome.Unreached))
            Turn.MoveTo(now + AwaitedInterval);
    }

    /// <summary>Repeats the check soon if it has no verdict yet.</summary>
    public void HurryFirstVerdict(TimeSpan now)
    {
        if (State is null)
            Turn.MoveTo(now + AwaitedInterval);
    }

    /// <summary>Moves the next check to the time that the last result asks for, if that is not the regular turn.</summary>
    /// <param name="mayHurry">Called if that is less than an interval after the last check. Returns false to wait for a whole one.</param>
    public void Pace(TimeSpan now, Func<bool> mayHurry)
    {
        // A change of the writer ends all connections, so fall and rise keep their whole time.
        if (_choosesWriter)
            return;
        TimeSpan interval = TimeSpan.FromMilliseconds(Check.IntervalMs);
        if (now < _startsUntil || _counter.FindWait(interval, TimeSpan.FromMilliseconds(Check.TimeoutMs), now) is not { } wait)
            return;
        // Linux sends only about one "port unreachable" a second. Early checks would use these up, and closed ports would seem open.
        if (Request.PassesOnSilence || (Request.UsesUdp && State == CheckOutcome.Failed))
            return;
        TimeSpan next = _counter.BegunAt + (wait < interval && mayHurry() ? wait : interval);
        // A verdict from other evidence delays no check.
        if (_counter.InRow > 0 || next < Turn.NextAt)
            Turn.MoveTo(next);
    }

    /// <summary>Counts a result, and changes the state after enough equal ones in a row.</summary>
    /// <param name="isStarting">Whether the server may still be starting. An earlier failure then says nothing about the server.</param>
    public void Take(CheckResult result, bool isStarting = false, TimeSpan begun = default, TimeSpan now = default)
    {
        bool isKept = Logins?.Take(result, State == CheckOutcome.Passed, now) == true;
        CountingRule rule = new(Check.Rise, Check.Fall)
        {
            IsUnaskedDrain = result.IsRefusal,
            ForgivesFailure = isStarting,
            // The port of the new check may open later. Until then, the service forwards as before.
            AwaitsStart = isStarting && ReplacesCheck && result.Outcome == CheckOutcome.Failed,
        };
        (Last, _counter) = (result, _counter.After(isKept ? CheckOutcome.Passed : result.Outcome, rule, begun));
        IsInDoubt &= result.Outcome == CheckOutcome.Unreached && _counter.InRow < Check.Fall;
        bool isRising = _counter is { Last: CheckOutcome.Passed, State: not CheckOutcome.Passed };
        IsSilent = result.Outcome == CheckOutcome.Unreached || (IsSilent && isRising);
        if (!result.IsRefusal && !PortTrial.AwaitsClientPort)
            Fallback?.Note(result, State);
    }

    /// <summary>Forgets the failures so far, because this replica was cut off. An answer with the wrong role stays valid.</summary>
    /// <param name="agreed">The state in the log; null if the service does not work there, and its failures stay.</param>
    public void Discard(CheckOutcome? agreed)
    {
        bool hasFailures = State == CheckOutcome.Failed || _counter.Last == CheckOutcome.Failed;
        if (agreed is not null && hasFailures && Logins is not { HasWrongRole: true })
            (_counter, IsInDoubt) = (new(agreed), true);
    }

    /// <summary>Forgets the failures of a new or changed check, which then has no result.</summary>
    public void Restart()
    {
        if (State == CheckOutcome.Failed)
            _counter = new(State: null);
    }

    /// <summary>Sets the state to passed after a single check, which has run out of turn.</summary>
    public void Pass(TimeSpan begun) =>
        (_counter, IsSilent, OutdatedUntil) = (_counter.DecidedAs(CheckOutcome.Passed, begun), false, begun);

    /// <summary>Sets the state to failed, because clients cannot connect. The checks then have to pass from the start.</summary>
    public void Fail(TimeSpan now) => _counter = _counter.DecidedAs(CheckOutcome.Failed, now);
}
