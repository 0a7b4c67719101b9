using GaleLb.Consensus;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.Platform;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Log;
using GaleLb.State.Settings;

namespace GaleLb.LoadBalancer.Cluster;

/// <summary>
/// Records in the log which members run with the file of a majority, without applying it. They then stay accepted when one of them stops,
/// and also by releases that go only by the log.
/// </summary>
internal sealed class MajorityFileRecorder(
    IReplica replica, StateStore store, MemberDigests files, CommandProposer proposer, TimeProvider time,
    ILogger<MajorityFileRecorder> log) : PeriodicWork(TimeSpan.FromMilliseconds(500), time, log, Work.Files)
{
    private static readonly TimeSpan ProposalTimeout = TimeSpan.FromSeconds(4);

    /// <summary>The settings with which the record was refused. Refused commands are in the log too, so it is not repeated.</summary>
    private LogIndex? _refusedWith;

    private bool IsDue => !store.State.IsBelowFloor && store.State.SettingsLastChange != _refusedWith && files.DependOnMajority;

    protected override async ValueTask RoundAsync(CancellationToken stop)
    {
        if (!IsDue || !replica.Status.LeaderContact)
            return;
        // Another replica may have done it.
        if (await ReadBarrier.PassAsync(replica, Time, stop) && IsDue)
            await RecordAsync(store.State, stop);
    }

    private async Task RecordAsync(ClusterState state, CancellationToken stop)
    {
        ClusterSettings nothing = new(state.NodeHealth, []);
        ReloadSettings command = new(state.Baseline, files.List(), MemberId.None, File: nothing, Edited: nothing);
        using TimeLimit timeout = new(ProposalTimeout, Time, stop);
        CommandResult result = await proposer.SubmitAsync(
            new CommandEnvelope(command) { Origin = EventOrigin.OfFile("replica", replica.Self), IfMatch = state.SettingsLastChange },
            timeout.Token);
        if (result.Answer is { IsOk: true })
        {
            Log.LogWarning("A majority of the replicas runs with a file that is not applied; they serve with the settings in the log");
            return;
        }

        if (result.Answer is not null)
            _refusedWith = state.SettingsLastChange;
        Log.LogWarning("The file of a majority of the replicas could not be recorded: {Reason}", result.Answer?.Message ?? result.Failure);
    }
}
