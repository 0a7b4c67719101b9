using System.Collections.Immutable;
using System.Net;
using GaleLb.Consensus;
using GaleLb.Decisions.Leases;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.LoadBalancer.Hosting;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Paths;
using GaleLb.LoadBalancer.Peers;
using GaleLb.State;
using GaleLb.State.Addresses;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using Introduction = GaleLb.Rpc.V1.Introduction;

namespace GaleLb.LoadBalancer.Tests.Support;

/// <summary>Creates the sources that parts read from. Each asks the test again, so that the test can change the value.</summary>
internal static class Given
{
    /// <summary>The state version that another replica of this release supports.</summary>
    public const uint Newest = ClusterState.StateVersionMax;

    public static readonly ReplicaStatus Follower = new(
        SoleReplica.Id, RaftRole.Follower, Term.Zero, MemberId.None, LogIndex.Zero, LogIndex.Zero, LogIndex.Zero, LogIndex.Zero,
        LogIndex.Zero, Membership.Empty, [], LeaderContact: true, DirectoryEmpty: false, new BootstrapStatus(false, ""));

    /// <summary>The table of a replica that has not written to its kernel.</summary>
    public static ITableSource EmptyTable { get; } =
        View(() => new TableView(ForwardingTableBuilder.Derive(ClusterState.Empty), InKernel: false, Error: null));

    public static IStateSource State(Func<ClusterState> read) => new StateSource(read);

    public static IStateSource Floating(Func<ImmutableArray<FloatingDefinition>> read) =>
        State(() => ClusterState.Empty with { Floating = read() });

    public static IStatusSource Status(Func<ReplicaStatus> read) => new StatusSource(read);

    public static IStatusSource Members(Func<Membership> read) => Status(() => Follower with { Membership = read() });

    public static IStatusSource LeaderContact(Func<bool> read) => Status(() => Follower with { LeaderContact = read() });

    public static IStatusSource History(Func<LogHistory> read) => Status(() => Follower with { History = read() });

    public static ITableSource View(Func<TableView> read) => new TableSource(read);

    public static ITableSource Table(Func<ForwardingTable> read) => View(() => new TableView(read(), InKernel: true, Error: null));

    public static IMachineSource Machine(Func<MachineView> read) => new MachineSource(read);

    public static IPathReach Reach(
        Func<ImmutableSortedDictionary<string, ServiceReach>?> read, Func<bool>? hearsNoNode = null,
        Func<ImmutableSortedDictionary<IPAddress, AddressAccess>>? readAccess = null, Func<string[]>? unprobed = null) =>
        new PathReach(read, hearsNoNode, readAccess, unprobed);

    public static IHandshakeEvidence Heard(Func<IEnumerable<Introduction>> read) => new Evidence(read);

    public static IKernelProgress Kernels(Func<Member, LogIndex?> read, Func<IEnumerable<string>, CancellationToken, Task> askAgain) =>
        new KernelSource(read, askAgain);

    /// <summary>Returns the facts of a replica that has just started.</summary>
    public static ReplicaFacts NewFacts() => new(new StateStore(new LogClock(new ManualTime())), new ManualTime());

    public static CatchUp CaughtUp()
    {
        CatchUp catchUp = new();
        catchUp.Publish(LogIndex.Zero);
        return catchUp;
    }

    private sealed class StateSource(Func<ClusterState> read) : IStateSource
    {
        ClusterState IStateSource.State => read();
    }

    private sealed class StatusSource(Func<ReplicaStatus> read) : IStatusSource
    {
        ReplicaStatus IStatusSource.Status => read();
    }

    private sealed class TableSource(Func<TableView> read) : ITableSource
    {
        TableView ITableSource.View => read();
    }

    private sealed class MachineSource(Func<MachineView> read) : IMachineSource
    {
        MachineView IMachineSource.View => read();

        public bool HasReplicaAddress() => true;
    }

    private sealed class PathReach(
        Func<ImmutableSortedDictionary<string, ServiceReach>?> read, Func<bool>? hearsNoNode,
        Func<ImmutableSortedDictionary<IPAddress, AddressAccess>>? readAccess, Func<string[]>? unprobed) : IPathReach
    {
        public bool HearsNoNode => hearsNoNode?.Invoke() ?? false;

        public IEnumerable<string> Unprobed => unprobed?.Invoke() ?? [];

        public ImmutableSortedDictionary<IPAddress, AddressAccess>? Access => readAccess?.Invoke();

        public ImmutableSortedDictionary<string, ServiceReach>? ReadReach() => read();
    }

    private sealed class Evidence(Func<IEnumerable<Introduction>> read) : IHandshakeEvidence
    {
        public ulong LoggedClusterId => 0;

        public string? AdviceWithoutQuorum => null;

        IEnumerable<Introduction> IHandshakeEvidence.Heard => read();
    }

    private sealed class KernelSource(Func<Member, LogIndex?> read, Func<IEnumerable<string>, CancellationToken, Task> askAgain)
        : IKernelProgress
    {
        public LogIndex? IndexOf(Member member) => read(member);

        public Task AskAgainAsync(IEnumerable<string> addresses, CancellationToken cancellation) => askAgain(addresses, cancellation);
    }
}
