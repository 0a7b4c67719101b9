using GaleLb.Checks;
using GaleLb.Consensus;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.LoadBalancer.Hosting;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Nodes.Checks;
using GaleLb.LoadBalancer.Nodes.Discovery;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using HostAddresses = GaleLb.Rpc.V1.HostAddresses;

namespace GaleLb.LoadBalancer.Tests.Support;

/// <summary>A machine without addresses, whose kernel has each state at once. A test sets what else the replica observes.</summary>
internal sealed class ScriptedEnvironment : IReplicaEnvironment, IMachineSource, IInputLag, INameLookup, IKernelProgress
{
    private readonly IReplica _replica;
    private readonly PeerNetwork _network;

    public ScriptedEnvironment(IReplica replica, PeerNetwork network, TimeProvider time)
    {
        (_replica, _network) = (replica, network);
        Checks = new ScriptedChecks(new CheckEnvironment(new CheckSecrets("/nonexistent"), replica, network, this, time));
    }

    public ScriptedChecks Checks { get; }

    public bool HasAddress { get; set; } = true;

    public TimeSpan Lag { get; set; }

    public TimeSpan DnsTimeout { get; set; } = new SystemResolver().DnsTimeout;

    public Func<string, SourceFamily, HostAddresses> Lookup { get; set; } = new SystemResolver().Resolve;

    /// <summary>The index of the state that this replica's kernel uses, if it is older than the replicated state.</summary>
    public LogIndex? KernelIndex { get; set; }

    /// <summary>What happens while other replicas are asked for their progress.</summary>
    public Action WhileAsking { get; init; } = () => { };

    public MachineView View => MachineView.None;

    public IMachineSource Machine => this;

    public MachineIdentity? MachineIdentity => null;

    public IInputLag Input => this;

    public INameLookup Names => this;

    public IReadOnlyList<PeriodicWork> Observers => [];

    ICheckEnvironment IReplicaEnvironment.Checks => Checks;

    public IKernelProgress ObserveKernels(ITableSource tables) => this;

    public bool HasReplicaAddress() => HasAddress;

    public HostAddresses Resolve(string host, SourceFamily family) => Lookup(host, family);

    public LogIndex? IndexOf(Member member) =>
        member.Id == _replica.Self ? KernelIndex ?? _replica.Status.AppliedIndex : _network.KernelIndexOf(member.Id, _replica);

    public Task AskAgainAsync(IEnumerable<string> addresses, CancellationToken cancellation)
    {
        WhileAsking();
        return Task.CompletedTask;
    }
}
