using System.Collections.Immutable;

namespace GaleLb.E2E.Tests.Harness;

/// <summary>A fault of replicas, with the steps that begin and end it.</summary>
public sealed record ReplicaFault(string Name, Func<Task> Begin, Func<Task> End)
{
    /// <summary>Whether a majority works and can communicate during the fault.</summary>
    public bool HasMajority { get; init; } = true;
}

/// <summary>The faults that a cluster must survive. Each affects the current leader or another replica.</summary>
public sealed class ReplicaFaults(Cluster cluster, Random random)
{
    /// <summary>All kinds of faults.</summary>
    public ImmutableArray<Func<Task<ReplicaFault>>> Kinds => [.. Named.Select(kind => kind.Make)];

    /// <summary>The faults that no process ends by.</summary>
    public ImmutableArray<Func<Task<ReplicaFault>>> Survived =>
        [.. Named.Where(kind => !kind.Name.EndsWith("killed", StringComparison.Ordinal)).Select(kind => kind.Make)];

    private ImmutableArray<(string Name, Func<Task<ReplicaFault>> Make)> Named =>
    [
        Kind("the leader is killed", LeaderAsync, Killed),
        Kind("a follower is killed", FollowerAsync, Killed),
        Kind("the leader is paused", LeaderAsync, Paused),
        Kind("a follower is paused", FollowerAsync, Paused),
        Parted("the leader is cut off", async (leader, one, other) =>
        {
            await Partition.CutBothAsync(leader, one);
            await Partition.CutBothAsync(leader, other);
        }),
        Parted("a follower is cut off", async (leader, one, other) =>
        {
            await Partition.CutBothAsync(one, leader);
            await Partition.CutBothAsync(one, other);
        }),
        Parted("the leader is heard but hears nobody", async (leader, one, other) =>
        {
            await Partition.CutAsync(one, leader);
            await Partition.CutAsync(other, leader);
        }),
        Parted("the leader hears but is not heard", async (leader, one, other) =>
        {
            await Partition.CutAsync(leader, one);
            await Partition.CutAsync(leader, other);
        }),
        Parted("the leader and a follower meet only through the other", (leader, one, _) => Partition.CutBothAsync(leader, one)),
        Parted("one follower is not heard by the leader", (leader, one, _) => Partition.CutAsync(one, leader)),
        Kind("the leader's disk stalls", LeaderAsync, Stalled),
        Kind("a follower's disk stalls", FollowerAsync, Stalled),
    ];

    /// <summary>Returns the fault with this name, for the replicas' present roles.</summary>
    public Task<ReplicaFault> OfAsync(string name) => Named.Single(kind => kind.Name == name).Make();

    public async Task<int> LeaderAsync() => await cluster.WaitForLeaderAsync(Cluster.AllReplicas);

    private async Task<int> FollowerAsync() => Follower(await LeaderAsync());

    private int Follower(int leader) => Cluster.AllReplicas.Remove(leader)[random.Next(2)];

    private ReplicaFault Killed(string name, int replica) => new(
        $"{name}: lb-{replica}",
        () => Campaign.Done(cluster.Replica(replica).Kill),
        () => Campaign.Done(() => cluster.StartReplica(replica)));

    private ReplicaFault Paused(string name, int replica) => new(
        $"{name}: lb-{replica}",
        () => Campaign.Done(cluster.Replica(replica).Pause),
        () => Campaign.Done(cluster.Replica(replica).Resume));

    private ReplicaFault Stalled(string name, int replica) =>
        new($"{name}: lb-{replica}", cluster.Disk(replica).StallAsync, cluster.Disk(replica).ResumeAsync);

    private (string, Func<Task<ReplicaFault>>) Parted(string name, Func<int, int, int, Task> cut) => Kind(name, LeaderAsync, (_, leader) =>
    {
        var one = Follower(leader);
        var other = Cluster.AllReplicas.Remove(leader).Remove(one)[0];
        return new($"{name}: lb-{leader} leads, lb-{one}, lb-{other}", () => cut(leader, one, other), Partition.HealAsync);
    });

    private static (string, Func<Task<ReplicaFault>>) Kind(string name, Func<Task<int>> replica, Func<string, int, ReplicaFault> fault) =>
        (name, async () => fault(name, await replica()));
}
