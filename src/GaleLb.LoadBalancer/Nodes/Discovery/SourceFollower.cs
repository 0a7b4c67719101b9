using GaleLb.Consensus;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.Platform;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Nodes.Discovery;

/// <summary>
/// Reads names and files with the addresses of nodes, and defines, drains and removes these nodes. Only the leader does this. Each
/// source has rounds of its own, so that none delays another. So have the places of the nodes that files and groups have removed.
/// </summary>
/// <param name="findObstacle">Returns why a node cannot be used; null if it can.</param>
internal sealed class SourceFollower(
    IReplica replica, StateStore store, CommandProposer proposer, NodeUseSurveyor surveyor, HostResolver hosts, INameLookup names,
    Func<ClusterState, OwnPorts> ownPortsIn, Func<NodeDefinition, string?> findObstacle, TimeProvider time, ILogger<SourceFollower> log)
    : PeriodicWork(TimeSpan.FromSeconds(1), time, log)
{
    private static readonly TimeSpan ProposalTimeout = TimeSpan.FromSeconds(2);

    private readonly long _startedAt = time.GetTimestamp();
    private volatile FollowedSource[] _followed = [];
    private LingeringPlaces? _lingering;

    /// <summary>The rounds that may still run, also of sources that are no longer followed.</summary>
    private volatile Task[] _running = [];

    /// <summary>What is wrong with the sources. A follower knows nothing about dns.</summary>
    public IEnumerable<Finding> Findings => store.State.OwnedSources
        .Select(owned => (owned.Source.Name, Problem: FindWarning(owned.Group, owned.Source)))
        .Where(source => !string.IsNullOrEmpty(source.Problem)).Select(Describe);

    /// <summary>Each source with what is wrong with it, if this replica leads.</summary>
    public IEnumerable<(string Name, string? Problem)> Problems => _followed.Select(followed => (followed.Source.Name, followed.Problem));

    /// <summary>The file with the name servers of this machine.</summary>
    public string ResolverFile { get; set; } = "/etc/resolv.conf";

    /// <summary>The last round for the places of removed nodes.</summary>
    public Task Releasing { get; private set; } = Task.CompletedTask;

    private TimeSpan Now => Time.GetElapsedTime(_startedAt);

    /// <summary>Completes when the round that a source has begun last is over.</summary>
    public Task RoundOf(string source) => _followed.Single(followed => followed.Source.Name == source).Work;

    /// <summary>Returns a reader of <see cref="ResolverFile"/>, for one caller.</summary>
    public MachineNameServers MachineServers() => new(ResolverFile, Time);

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        await Task.WhenAll([.. _running, Releasing]).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    protected override ValueTask RoundAsync(CancellationToken stop)
    {
        FollowedSource[] before = _followed;
        _followed = !replica.IsLeading ? [] : [.. store.State.OwnedSources.Select(
            owned => before.FirstOrDefault(f => (f.Group, f.Source) == owned)
                ?? new FollowedSource(owned.Group, owned.Source, ReaderOf(owned.Group, owned.Source)))];
        foreach (FollowedSource followed in _followed.Where(f => f.Work.IsCompleted))
            followed.Work = Work.Background.RunAsync(() => FollowAsync(followed, stop));
        _running = [.. _running.Where(work => !work.IsCompleted).Union(_followed.Select(followed => followed.Work))];
        _lingering = replica.IsLeading && !store.State.Lingering.IsEmpty ? _lingering ?? new(store, proposer, surveyor, Time) : null;
        if (_lingering is { } places && Releasing.IsCompleted)
            Releasing = Work.Background.RunAsync(() => ReleaseAsync(places, stop));
        return ValueTask.CompletedTask;
    }

    private async Task ReleaseAsync(LingeringPlaces places, CancellationToken stop)
    {
        try
        {
            await places.ReleaseAsync(Now, stop);
        }
        catch (Exception error) when (!stop.IsCancellationRequested)
        {
            Log.LogError(error, "Looking for the connections of removed nodes failed; retrying");
        }
    }

    private ISourceReader ReaderOf(string group, NodeSource source) => source switch
    {
        { IsHost: true } => new HostReader(source, DissentersOf(group, source)),
        { IsDns: true } => new DnsReader(source, MachineServers(), names.DnsTimeout),
        _ => new FileCopies(source, new FileReader(source, Time), DissentersOf(group, source), () => store.State.StateVersion),
    };

    private Dissenters DissentersOf(string group, NodeSource source) => new(group, source, hosts, () => FindWarning(group, source));

    private string? FindWarning(string group, NodeSource source) =>
        _followed.FirstOrDefault(f => f.Group == group && f.Source.Name == source.Name) is { } followed
            ? followed.Warning
            : hosts.FindLastQuery(group, source)?.Warning;

    private async Task FollowAsync(FollowedSource followed, CancellationToken stop)
    {
        try
        {
            ClusterState state = store.State;
            await RemoveAsync(followed, followed.Forbidden(state, ownPortsIn(state)), stop);
            if (Now >= followed.NextAt)
                await ReadAsync(followed, stop);
            await SubmitAsync(followed, followed.Decide(store.State, Now), stop);
            await RemoveAsync(followed, followed.Yielded(store.State, _followed.SelectMany(other => other.Claims)), stop);
            if (followed.Leaving.Watch(followed.Drained(store.State), Now))
                await RemoveAsync(followed, followed.Leaving.Take(await surveyor.SurveyAsync(stop), store.State, Now), stop);
        }
        catch (Exception error) when (!stop.IsCancellationRequested)
        {
            Log.LogError(error, "Following the source {Source} failed; retrying", followed.Source.Name);
            followed.Fail("an unexpected error occurred; the leader's log has it", Now);
        }
    }

    private async Task ReadAsync(FollowedSource followed, CancellationToken stop)
    {
        try
        {
            if (await followed.Reader.ReadAsync(followed.Present(store.State), stop) is not { } answer)
                return;
            ClusterState state = store.State;
            OwnPorts ownPorts = ownPortsIn(state);
            followed.Take(answer, node => findObstacle(node) ?? followed.FindBeyondLimits(node, state, ownPorts), state, Now);
        }
        catch (SourceException error)
        {
            followed.Fail(followed.Source.ShortNameHint is { } hint ? $"{error.Message}; {hint}" : error.Message, Now);
        }
    }

    private Task RemoveAsync(FollowedSource followed, string[] nodes, CancellationToken stop) =>
        SubmitAsync(followed, nodes.Select(node => new RemoveNode(node, Force: true)), stop);

    private async Task SubmitAsync(FollowedSource followed, IEnumerable<NodeCommand> due, CancellationToken stop)
    {
        foreach (NodeCommand command in due)
        {
            ClusterState state = store.State;
            // Another leader has its own answers, and new settings remove the nodes of a source that they do not have.
            if (!replica.IsLeading || !_followed.Contains(followed) || !state.SourcesOf(followed.Group).Contains(followed.Source))
                return;
            if (await ProposeAsync(followed, command, state, stop) is not { } answer)
                return; // The next round tries again.
            followed.Record(command, answer, Now);
        }
    }

    /// <summary>Returns null if the command was not committed in time.</summary>
    private async Task<CommandAnswer?> ProposeAsync(FollowedSource followed, NodeCommand change, ClusterState state, CancellationToken stop)
    {
        bool isAtMember = false;
        if (change is DefineNode { Definition: var node })
        {
            // The services of the group may have changed since the source was read.
            OwnPorts ownPorts = ownPortsIn(state);
            if (followed.FindBeyondLimits(node, state, ownPorts) is { } obstacle)
                return new CommandAnswer(state.AppliedIndex, CommandOutcome.Conflict, obstacle, "", []);
            isAtMember = ownPorts.IsOfMember(node.Address);
        }

        ChangeSourceNode command = new(followed.Group, followed.Source.Name, state.LastChangeOfOwner(followed.Group), isAtMember, change);
        CommandEnvelope envelope = new(command) { Origin = $"source {followed.Source.Name}" };
        using TimeLimit timeout = new(ProposalTimeout, Time, stop);
        return (await proposer.SubmitAsync(envelope, timeout.Token)).Answer;
    }

    private static Finding Describe((string Name, string? Problem) source) =>
        new(FindingCode.NodeSourceFailing, $"nodes {source.Name}: {source.Problem}") { Subject = source.Name };
}
