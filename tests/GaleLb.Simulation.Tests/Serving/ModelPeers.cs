using System.Net;
using GaleLb.LoadBalancer.Copies;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Peers;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;

namespace GaleLb.Simulation.Tests.Serving;

/// <summary>
/// The links of one replica to the others. It fills the production <see cref="PeerNetwork"/> and <see cref="FlowReceiver"/> as the calls of
/// <see cref="PeerLink"/> and <see cref="FlowSender"/> do.
/// </summary>
internal sealed class ModelPeers(Site site, ModelBalancer replica) : ICopyFlusher
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1), Recent = TimeSpan.FromMilliseconds(800);

    public PeerNetwork Network { get; } = new(
        new ReplicaIdentity(IPEndPoint.Parse(replica.Address), [], "", ""), new PeerDirectory(), tls: null, site.Time,
        replica.Log<PeerNetwork>());

    public FlowReceiver Copies => field ??= new FlowReceiver(NoNatFlows.Instance, Network, site.Time, replica.Log<FlowReceiver>())
    {
        Direct = null,
        RoutesChange = replica.Plane.ExpectCopies,
        SilenceExtension = TimeSpan.Zero,
    };

    public void Start()
    {
        Network.Self = replica.Machine.Id;
        foreach (ModelBalancer other in site.Replicas.Where(other => other != replica))
            site.World.Every(Interval, () => Call(other));
    }

    public Task FlushAsync() => Task.CompletedTask;

    public Task FlushUntilAsync(Task end) => end;

    public Task AnnounceRouteChangeAsync() => Task.CompletedTask;

    private void Call(ModelBalancer other)
    {
        bool hasFailed = Network.Directory.Find(other.Address) is { HasCallFailed: true };
        if (!site.World.Links.CanCall(replica.Number, other.Number))
        {
            // An open connection fails later than an attempt to connect.
            site.World.After(hasFailed ? Interval : 2 * Interval, () => Lose(other));
            return;
        }

        if (hasFailed || !(Network.SinceMet(other.Address) < Recent))
        {
            other.Peers.Take(IntroductionFor(other), isAnswer: false);
            Take(other.Peers.IntroductionFor(replica), isAnswer: true);
        }

        if (!replica.Sources.IsEmpty && !other.Sources.IsEmpty)
            other.Peers.Copies.Begin(replica.Machine.Id).Take(new FlowBatch { Begins = new FlowPass(), Ends = true });
    }

    private void Lose(ModelBalancer other)
    {
        if (!site.World.Links.CanCall(replica.Number, other.Number))
            Network.Lost(other.Address, Grpc.Core.Status.DefaultCancelled);
    }

    private Introduction IntroductionFor(ModelBalancer other)
    {
        Introduction own = replica.Introduce();
        if (site.Bug != ServingBug.NoRelay)
            own.Relayed.AddRange(PeerReports.RelayTo(other.Address, Network));
        return own;
    }

    private void Take(Introduction theirs, bool isAnswer) => Network.Directory.Update(theirs.Address, peer => peer with
    {
        Introduction = theirs,
        IntroducedAt = site.Time.GetTimestamp(),
        HasCallFailed = peer.HasCallFailed && !isAnswer,
    });

    /// <summary>Whether it exchanges calls with no quorum.</summary>
    public bool HasFailingCalls(Membership members) => 1 + members.Voters.Count(Network.ExchangesCalls) < members.Quorum;
}
