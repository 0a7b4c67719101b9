using System.Collections.Concurrent;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Local;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Peers;

/// <summary>Notices that a member is heard from a machine that already ran while it was heard from another one. Thread-safe.</summary>
internal sealed class DuplicateMachines(TimeProvider time)
{
    /// <summary>Only one of the two can be heard at a time, so nothing shows that the other one has gone.</summary>
    private static readonly TimeSpan RiskFor = TimeSpan.FromMinutes(10);

    /// <summary>After a longer silence, the second machine may be a container that has moved to another host.</summary>
    private static readonly TimeSpan SilenceMax = TimeSpan.FromMinutes(2);

    private readonly ConcurrentDictionary<MemberId, RunningMachine> _machines = [];
    private readonly ConcurrentDictionary<MemberId, long> _heardAt = [];
    private readonly ConcurrentDictionary<MemberId, (Finding Finding, long At)> _found = [];

    public IEnumerable<Finding> Findings => _found.Values.Where(found => time.GetElapsedTime(found.At).TotalDays < 1)
        .Select(found => found.Finding with { Severity = time.GetElapsedTime(found.At) < RiskFor ? Severity.Risk : Severity.Note });

    public void Heard(MemberId member) => _heardAt[member] = time.GetTimestamp();

    public void Introduced(Introduction theirs)
    {
        if (theirs.Machine is not { } next)
            return;
        MemberId member = new(theirs.MemberId);
        if (_machines.GetValueOrDefault(member) is { } former && former.Token != next.Token && Overlap(former))
        {
            string message = $"Two machines have run as member '{member}' at the same time: at {time.GetUtcNow():u}, the one with the MAC "
                + $"address {next.Mac} took the place of {former.Mac}";
            _found[member] = (new Finding(FindingCode.ReplicaDuplicate, message) { Subject = theirs.Address }, time.GetTimestamp());
        }

        Heard(member);
        _machines[member] = next;

        bool Overlap(RunningMachine former) => time.GetElapsedTime(_heardAt[member]).TotalMilliseconds
            < Math.Min(MachineIdentity.AgeMs(next, former), SilenceMax.TotalMilliseconds);
    }
}
