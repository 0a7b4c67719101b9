using System.Collections.Immutable;
using System.Net;
using GaleLb.Decisions.Leases;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Programs;
using GaleLb.State.Addresses;

namespace GaleLb.LoadBalancer.Floating;

/// <summary>Connects the leases of floating addresses with this replica's checks and programs. Thread-safe.</summary>
/// <param name="own">This replica's address in the quorum.</param>
/// <param name="clock">That of the leases.</param>
internal sealed class FloatingHolder(IPAddress own, IStateSource store, Func<TimeSpan> clock, ILogger log)
{
    private readonly Lock _gate = new();
    private ImmutableArray<FloatingDefinition> _defined = [];
    private FloatingSection[] _sections = [];
    private Dictionary<string, string> _failures = [];
    private string[] _unreleased = [];
    private volatile ImmutableSortedDictionary<string, FloatingOffer> _offers = FloatingOffer.None;

    /// <summary>The last result of <see cref="Offer"/>.</summary>
    public ImmutableSortedDictionary<string, FloatingOffer> Offers => _offers;

    /// <inheritdoc cref="ProgramRequest.Reload"/>
    public string Reload { get; private set; } = $"{Guid.NewGuid()}";

    /// <summary>Whether the packet programs would fence a floating address.</summary>
    public bool IsFenced { get; set; }

    /// <summary>How long the programs of the held addresses may take.</summary>
    public TimeSpan ReleaseTime
    {
        get
        {
            lock (_gate)
                return _sections.Select(s => s.Tenure is { HasPrograms: true } ? TimeoutOf(s) : TimeSpan.Zero).DefaultIfEmpty().Max();
        }
    }

    /// <summary>Lets the runner read its file again.</summary>
    public void ReloadPrograms() => Reload = $"{Guid.NewGuid()}";

    /// <summary>Returns the offers for the next lease request. The object is the same until they change.</summary>
    public ImmutableSortedDictionary<string, FloatingOffer> Offer(bool isReady, bool isStopping)
    {
        lock (_gate)
        {
            foreach (FloatingSection section in Sections())
            {
                (string name, ImmutableArray<IPAddress> prefer) = (section.Definition.Name, section.Definition.Prefer);
                section.NoticePause(clock());
                (Suitability suitability, string detail) = section.Judge(clock());
                if (isStopping && (section.Definition.HasPrograms || section.Tenure is { HasPrograms: true }))
                    (suitability, detail) = (Suitability.Refuses, "the replica stops");
                else if ((isStopping || !isReady) && suitability != Suitability.Refuses)
                    (suitability, detail) = (Suitability.Yields, "the replica is not ready");
                else if (suitability == Suitability.Passes && IsReleasingLate(section))
                    (suitability, detail) = (Suitability.Retries, "on_release still runs");
                _offers = _offers.SetItem(name, new(suitability, prefer.Contains(own) ? prefer.IndexOf(own) : prefer.Length, detail));
            }

            return _offers;
        }
    }

    /// <summary>Holds back the recall of addresses until their on_release has ended. Their leases are renewed meanwhile.</summary>
    public LeaseAnswer AwaitPrograms(LeaseAnswer answer)
    {
        lock (_gate)
        {
            foreach (FloatingSection section in _sections)
            {
                if (section.Tenure is not { HasPrograms: true } tenure)
                    continue;
                if (tenure.LeavesSince is null && tenure.Addresses.All(answer.Recalled.Contains))
                    (tenure.LeavesSince, tenure.LeavesAfterFailure) = (clock(), section.HasFailed);
                if (tenure.LeavesSince is not { } since)
                    continue;
                bool goesAtOnce = tenure.LeavesAfterFailure && !section.Definition.WaitsAfterFailure;
                bool mayGo = goesAtOnce || tenure.IsReleased || clock() >= since + TimeoutOf(section);
                answer = answer with { Recalled = [.. answer.Recalled.Except(tenure.Addresses), .. mayGo ? tenure.Addresses : []] };
            }

            return answer;
        }
    }

    /// <summary>Whether a granted address may come into use. After a restart, the log names this replica before it has checked.</summary>
    public bool MayBegin(IPAddress address)
    {
        lock (_gate)
        {
            FloatingSection? section = Array.Find(Sections(), one => one.Definition.Addresses.Contains(address));
            return IsFenced && (section?.Tenure is not null || section?.Judge(clock()).Suitability > Suitability.Refuses);
        }
    }

    /// <summary>Called after the leases have been put into effect.</summary>
    public void Hold(IReadOnlyDictionary<IPAddress, HeldAddress> held)
    {
        lock (_gate)
        {
            foreach (FloatingSection section in Sections())
                section.Hold([.. section.Definition.Addresses.Where(held.ContainsKey).Select(address => held[address])], clock());
        }
    }

    /// <summary>Returns null if the section is gone.</summary>
    public FloatingCheck? PlanCheck(string name)
    {
        lock (_gate)
            return Find(name)?.PlanCheck(clock());
    }

    public void Record(FloatingCheck check, MachineResult result)
    {
        lock (_gate)
        {
            if (Find(check.Definition.Name) is not { } section)
                return;
            bool hadFailed = section.Judge(clock()).Detail.Length > 0;
            section.Record(check, result, clock());
            string failure = section.Judge(clock()).Detail;
            if (!hadFailed && failure.Length > 0)
                log.LogWarning("Floating address {Name}: this replica does not pass: {Reason}", check.Definition.Name, failure);
            else if (hadFailed && failure.Length == 0)
                log.LogInformation("Floating address {Name}: this replica passes again", check.Definition.Name);
        }
    }

    /// <summary>Returns what the runner has to know; null if no section has programs.</summary>
    public Hold[]? ListHolds()
    {
        lock (_gate)
        {
            if (!Sections().Any(section => section.Definition.HasPrograms || section.Tenure is { HasPrograms: true }))
                return null;
            return
            [
                .. from section in _sections
                   let tenure = section.Tenure
                   where tenure is { HasPrograms: true, LeavesSince: null }
                   let addresses = tenure.Addresses.Select(held => held.Address.ToString())
                   select new Hold(section.Definition.Name, tenure.Epoch, [.. addresses], tenure.Until, TimeoutOf(section)),
            ];
        }
    }

    /// <summary>Takes the runner's answer to a list of holds.</summary>
    public void Follow(Hold[] sent, ProgramStatus status)
    {
        lock (_gate)
        {
            (_failures, _unreleased) = (status.Failures, status.Unreleased);
            string[] busy = [.. sent.Select(hold => hold.Name), .. status.Unreleased];
            foreach (FloatingSection section in _sections)
            {
                if (section.Tenure is { LeavesSince: not null } tenure)
                    tenure.IsReleased = !busy.Contains(section.Definition.Name);
            }
        }
    }

    public Finding[] ReadFindings()
    {
        lock (_gate)
            return [.. Sections().SelectMany(FindingsOf)];
    }

    private static TimeSpan TimeoutOf(FloatingSection section) => TimeSpan.FromMilliseconds(section.Definition.ProgramTimeoutMs);

    private static Finding DescribeFailure(Tenure? tenure, string failure)
    {
        if (tenure is null)
            return new(FindingCode.FloatingStandbyFails, failure);
        if (tenure.LeavesSince is null)
            return new(FindingCode.FloatingHolderFails, failure);
        string remedy = tenure.LeavesAfterFailure ? ". With wait_after_failure = false, it would move at once" : "";
        return new(FindingCode.FloatingHolderFails, $"{failure}. The address stays here until on_release has ended{remedy}")
        {
            Severity = Severity.Outage,
            After = TimeSpan.FromSeconds(1),
        };
    }

    private IEnumerable<Finding> FindingsOf(FloatingSection section)
    {
        string name = section.Definition.Name;
        if (section.Doubt is { } doubt)
            yield return new(FindingCode.FloatingUnchecked, doubt) { Subject = name };
        else if (section.Judge(clock()).Detail is { Length: > 0 } failure)
            yield return DescribeFailure(section.Tenure, failure) with { Subject = name };
        if (section.Definition.HasPrograms && _failures.GetValueOrDefault(name) is { } ofProgram)
            yield return new(FindingCode.FloatingProgramFailed, ofProgram) { Subject = name };
    }

    /// <summary>Whether the address has left before on_release has ended. It must not fail back to a server that is stopping.</summary>
    private bool IsReleasingLate(FloatingSection section) =>
        section is { Tenure: null, Definition: { HasPrograms: true, WaitsAfterFailure: false } }
        && _unreleased.Contains(section.Definition.Name);

    private FloatingSection? Find(string name) => Array.Find(Sections(), section => section.Definition.Name == name);

    /// <summary>Called with the lock held.</summary>
    private FloatingSection[] Sections()
    {
        ImmutableArray<FloatingDefinition> present = store.State.Floating;
        if (present != _defined)
            Replace(present);
        return _sections;
    }

    private void Replace(ImmutableArray<FloatingDefinition> present)
    {
        FloatingSection[] gone = [.. _sections.ExceptBy(present.Select(one => one.Name), section => section.Definition.Name)];
        _sections = [.. present.Select(Continue)];
        foreach ((FloatingSection section, FloatingDefinition definition) in _sections.Zip(present))
            section.Follow(definition);
        _offers = _offers.RemoveRange(_offers.Keys.Except(present.Select(one => one.Name)));
        _defined = present;
        ReloadPrograms();

        FloatingSection Continue(FloatingDefinition one) => Array.Find(_sections, section => section.Definition.Name == one.Name)
            ?? Array.Find(gone, renamed => renamed.Definition.Addresses.SequenceEqual(one.Addresses)) ?? new(one);
    }
}
