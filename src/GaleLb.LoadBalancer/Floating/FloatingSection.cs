using System.Collections.Immutable;
using GaleLb.Checks;
using GaleLb.Decisions.Leases;
using GaleLb.LoadBalancer.Programs;
using GaleLb.State.Addresses;

namespace GaleLb.LoadBalancer.Floating;

/// <summary>One time for which this replica has the addresses of a section.</summary>
internal sealed class Tenure(ulong epoch, TimeSpan since)
{
    public ulong Epoch { get; } = epoch;

    public TimeSpan Since { get; } = since;

    public ImmutableArray<AddressEpoch> Addresses { get; set; } = [];

    public TimeSpan Until { get; set; }

    /// <summary>It stays set if the programs leave the section: on_release would otherwise stop the server of the holder.</summary>
    public bool HasPrograms { get; set; }

    /// <summary>When on_release was asked for. From then on, the addresses are given up in any case.</summary>
    public TimeSpan? LeavesSince { get; set; }

    /// <summary>Whether the checks had failed by then. A server that on_release has stopped does not count.</summary>
    public bool LeavesAfterFailure { get; set; }

    public bool IsReleased { get; set; }
}

/// <summary>What one run of the checks is about.</summary>
/// <param name="Generation">Changes when results that are on their way must not count.</param>
/// <param name="IsOfServer">False only to find out whether the programs could run, because the server lacks its address.</param>
internal sealed record FloatingCheck(FloatingDefinition Definition, Tenure? Tenure, int Generation, bool IsOfServer);

/// <summary>Turns this replica's results for one section of floating addresses into its offer. Pure, and not thread-safe.</summary>
internal sealed class FloatingSection(FloatingDefinition definition)
{
    /// <summary>Checks that cannot run move nothing for so long, as while their runner restarts.</summary>
    internal static readonly TimeSpan ObstacleTime = TimeSpan.FromSeconds(10);

    /// <summary>The pause before a server that needs the address is tried again.</summary>
    internal static readonly TimeSpan RetryTime = TimeSpan.FromSeconds(5);

    private bool _hasResult;
    private bool _hasEverPassed;
    private CheckCounter _counter;

    /// <summary>The passes in a row since results were last forgotten, as at a boot. It stays when it has reached rise.</summary>
    private int _firstPasses;

    /// <summary>The checks have changed under the holder, and have not passed since. The mistake may be in them.</summary>
    private bool _isOnTrial;
    private string _failure = "";
    private (string Reason, TimeSpan Since, bool CanHold)? _obstacle;
    private TimeSpan? _failedAt, _awakeAt;
    private int _generation;
    private MachineResult? _ofFile;

    public FloatingDefinition Definition { get; private set; } = definition;

    public Tenure? Tenure { get; private set; }

    /// <summary>Whether the checks have failed fall times, and have not passed rise times since.</summary>
    public bool HasFailed => _counter.State == CheckOutcome.Failed;

    /// <summary>Why the checks say nothing about the server, or will not after a restart; null if they do.</summary>
    public string? Doubt => _obstacle?.Reason
        ?? (_isOnTrial && HasFailed ? $"the checks have not passed since they were changed: {_failure}" : _ofFile?.FileFault);

    private bool IsRising => HasChecks && _firstPasses < Definition.CheckInForce.Rise;

    private bool HasChecks => Definition.CheckInForce.Port != 0 || Definition is not { Unit: "", Process: "" } || _ofFile?.Exec?.Length > 0;

    public void Follow(FloatingDefinition next)
    {
        if (ChecksOf(next) != ChecksOf(Definition))
            DoubtChecks();
        Definition = next;
        _ofFile = next.HasPrograms ? _ofFile : null;

        static (string, string, string, bool) ChecksOf(FloatingDefinition one) =>
            (one.CheckInForce.ToString(), one.Unit, one.Process, one.StartsWithAddress);
    }

    /// <summary>Called with each lease request. Results from before a pause of this process must not draw the address back.</summary>
    public void NoticePause(TimeSpan now)
    {
        if (now > _awakeAt + FloatingDefinition.Grace && !(Tenure?.Until + FloatingDefinition.Grace >= now))
        {
            Forget();
            _generation++;
        }

        _awakeAt = now;
    }

    /// <param name="held">The leases of the section's addresses that this replica uses. They may have expired.</param>
    public void Hold(IReadOnlyList<HeldAddress> held, TimeSpan now)
    {
        if (Tenure is { } last && (now > last.Until + FloatingDefinition.Grace || !held.Any(one => last.Addresses.Contains(one.Address))))
            End(now);
        if (!held.Any(one => one.Until >= now))
            return;
        Tenure ??= Begin(held.Max(one => one.Address.Epoch.Value), now);
        Tenure.Addresses = [.. held.Select(one => one.Address)];
        Tenure.Until = held.Max(one => one.Until);
        Tenure.HasPrograms |= Definition.HasPrograms;
    }

    public FloatingCheck PlanCheck(TimeSpan now) => Definition.StartsWithAddress
        ? new(Definition, Tenure, _generation, Tenure is { LeavesSince: null } tenure && tenure.Until >= now)
        : new(Definition, null, _generation, IsOfServer: true);

    /// <param name="result"><see cref="CheckOutcome.Unreached"/> if a check could not run.</param>
    public void Record(FloatingCheck check, MachineResult result, TimeSpan now)
    {
        if (check != PlanCheck(now))
            return;
        if (result.Exec is not null)
        {
            if (result.Exec != (_ofFile?.Exec ?? ""))
                DoubtChecks();
            _ofFile = result;
        }

        _hasResult = true;
        _obstacle = result.Outcome == CheckOutcome.Unreached ? (result.Detail, _obstacle?.Since ?? now, result.CanHold) : null;
        if (_obstacle is not null || !check.IsOfServer)
            return;
        bool passed = result.Outcome == CheckOutcome.Passed;
        if (passed)
            (_isOnTrial, _failedAt) = (false, null);
        else
            _failure = result.Detail;
        CountSinceStart(passed);
        bool isStarting = _counter.State is null && now < check.Tenure?.Since + TimeSpan.FromMilliseconds(Definition.StartTimeMs);
        if (isStarting && !passed)
            return;
        // The first result decides at once. Only a candidate waits for more passes, by IsRising.
        CountingRule rule = new(_counter.State is null ? 1 : Definition.CheckInForce.Rise, Definition.CheckInForce.Fall);
        // There are no early checks here: a move ends connections and runs programs, so fall and rise keep their whole time.
        _counter = _counter.After(passed ? CheckOutcome.Passed : CheckOutcome.Failed, rule);
    }

    /// <summary>Returns what the checks say, and why they do not pass.</summary>
    public (Suitability Suitability, string Detail) Judge(TimeSpan now)
    {
        if (!_hasResult)
            return (Suitability.Unknown, "");
        if (_obstacle is var (reason, since, _))
            return (now < since + ObstacleTime ? Suitability.Unknown : WithoutEvidence(), reason);
        if (Definition.StartsWithAddress && Tenure is null && _failedAt is { } failedAt)
            return (now < failedAt + RetryTime ? Suitability.Refuses : Suitability.Retries, _failure);
        if (Definition.StartsWithAddress && Tenure is null)
            return (Suitability.Passes, "");
        if (!HasFailed)
            return Tenure is null ? JudgeCandidate() : (Suitability.Passes, "");
        if (_isOnTrial)
            return (WithoutEvidence(), _failure);
        return (Definition.StaysIfAllFail ? Suitability.LastResort : Suitability.Refuses, _failure);
    }

    private void CountSinceStart(bool passed)
    {
        if (IsRising)
            _firstPasses = passed ? _firstPasses + 1 : 0;
        // After a boot, the server may start later than its checks. Those failures must not keep it from a free address.
        if (passed && !_hasEverPassed)
            (_hasEverPassed, _counter) = (true, default);
    }

    /// <summary>No address fails back to a server that is about to fail, or that has only just started.</summary>
    private (Suitability Suitability, string Detail) JudgeCandidate()
    {
        if (_counter.Last == CheckOutcome.Failed)
            return (Suitability.Retries, _failure);
        return (IsRising ? Suitability.Retries : Suitability.Passes, "");
    }

    /// <summary>A holder gives way only to a server that is known to work. None that needs the address is.</summary>
    private Suitability WithoutEvidence() => (Tenure, Definition) switch
    {
        (not null, { StartsWithAddress: true }) when _counter.State == CheckOutcome.Passed || _isOnTrial => Suitability.Unknown,
        (not null, { StaysIfAllFail: true }) => Suitability.LastResort,
        (null, { StaysIfAllFail: true }) when _obstacle is { CanHold: true } => Suitability.LastResort,
        _ => Suitability.Yields,
    };

    private void DoubtChecks()
    {
        if (Tenure is null)
            Forget();
        else
            _isOnTrial |= _counter is { State: CheckOutcome.Passed, Last: CheckOutcome.Passed };
    }

    private void Forget() => (_hasResult, _counter, _firstPasses) = (false, default, 0);

    private Tenure Begin(ulong epoch, TimeSpan now)
    {
        // The address was in use before this section had its first result.
        _isOnTrial = !_hasResult && _generation == 0;
        if (Definition.StartsWithAddress)
            _counter = default;
        return new Tenure(epoch, now);
    }

    private void End(TimeSpan now)
    {
        (Tenure, _isOnTrial) = (null, false);
        if (HasFailed && Definition.StartsWithAddress)
            _failedAt = now;
    }
}
