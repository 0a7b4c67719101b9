using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Local;
using GaleLb.Platform;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Nodes.Discovery;

/// <summary>Gives up the places of removed nodes when their connections are over. It runs on the leader, one round at a time.</summary>
internal sealed class LingeringPlaces(StateStore store, CommandProposer proposer, NodeUseSurveyor surveyor, TimeProvider time)
{
    private static readonly TimeSpan ProposalTimeout = TimeSpan.FromSeconds(2);

    private readonly LeavingNodes _leaving = new();

    /// <summary>A place whose command is lost stays in the state, so a later round proposes it again.</summary>
    public async Task ReleaseAsync(TimeSpan now, CancellationToken stop)
    {
        ClusterState state = store.State;
        Dictionary<string, LingeringPlace> places = state.Lingering.ToDictionary(place => place.Key);
        HashSet<string> over = [.. state.Lingering.Where(place => place.Until?.Milliseconds <= store.LogTimeMs).Select(p => p.Key)];
        if (_leaving.WatchKeys(places.Keys, now))
        {
            ServiceDefinition[] direct = [.. state.Services.Values.Select(s => s.Definition).Where(s => s.Forwarding != ForwardingMode.L4)];
            over.UnionWith(_leaving.Take(
                await surveyor.SurveyAsync(stop),
                key => new LeavingNode(IsGivenUp: false, IsDown: false, direct.Where(places[key].MayServe)), now));
        }

        IEnumerable<Command> commands = over.Select(key => places[key]).Select(p => new PlaceEmptied(p.Name, p.Place.Generation, p.Since));
        foreach (Command entry in Batch.Pack([.. commands]))
        {
            using TimeLimit timeout = new(ProposalTimeout, time, stop);
            if ((await proposer.SubmitAsync(new CommandEnvelope(entry), timeout.Token)).Answer is null)
                return;
        }
    }
}
