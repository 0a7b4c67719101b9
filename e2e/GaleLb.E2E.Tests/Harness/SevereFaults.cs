using System.Collections.Immutable;

namespace GaleLb.E2E.Tests.Harness;

/// <summary>Faults of several replicas at once, and of their disks, while clients write.</summary>
public sealed class SevereFaults(Cluster cluster, WritingClients clients, Random random)
{
    /// <summary>What an entry of <see cref="WritingClients.FloodAsync"/> takes in the log.</summary>
    private const int FloodEntryBytes = 3 << 10;
    private const int FloodWriters = 32;
    private const int MissedBytes = 60 << 20;
    private const int WalSegmentBytes = 16 << 20;
    private static readonly TimeSpan HeadStartMax = TimeSpan.FromSeconds(1.5);
    private static readonly TimeSpan FloodLimit = TimeSpan.FromMinutes(5);

    /// <summary>Every kind, by the name of its test.</summary>
    public ImmutableDictionary<string, Func<Task<ReplicaFault>>> Kinds => new Dictionary<string, Func<Task<ReplicaFault>>>
    {
        ["one is killed"] = () => Task.FromResult(OneKilled()),
        ["all are killed"] = () => Task.FromResult(AllKilled()),
        ["two are killed while the third lags"] = () => MajorityKilledAsync(isDiskLost: false),
        ["two are killed while the third lags, and one loses its disk"] = () => MajorityKilledAsync(isDiskLost: true),
        ["disks are full"] = () => Task.FromResult(Full()),
        ["a log is damaged"] = () => Task.FromResult(Damaged()),
        ["one misses 60 MB"] = BehindAsync,
    }.ToImmutableDictionary(StringComparer.Ordinal);

    private ReplicaFault OneKilled()
    {
        var replica = AnyReplica();
        return new(
            $"lb-{replica} is killed", () => Campaign.Done(cluster.Replica(replica).Kill),
            () => Campaign.Done(() => cluster.StartReplica(replica)));
    }

    private ReplicaFault AllKilled() => new(
        "all are killed",
        () => Campaign.Done(() => Daemon.KillTogether([.. Cluster.AllReplicas.Select(cluster.Replica)])),
        () => Campaign.Done(() =>
        {
            foreach (var replica in Cluster.AllReplicas)
            {
                cluster.StartReplica(replica);
            }
        }))
    {
        HasMajority = false,
    };

    /// <summary>
    /// What is acknowledged while one follower is cut off is on the disks of the leader and of the other follower alone. Both are killed;
    /// the other one returns first, and must not let the one that lags lead.
    /// </summary>
    private async Task<ReplicaFault> MajorityKilledAsync(bool isDiskLost)
    {
        var leader = await cluster.WaitForLeaderAsync(Cluster.AllReplicas);
        var followers = Cluster.AllReplicas.Remove(leader);
        var behind = followers[random.Next(2)];
        var other = followers.Remove(behind)[0];
        return new(
            $"lb-{behind} lags, then lb-{leader} (leader) and lb-{other} are "
            + $"killed{(isDiskLost ? $", and lb-{other} loses its disk" : "")}",
            async () =>
            {
                await Partition.CutBothAsync(behind, leader);
                await Partition.CutBothAsync(behind, other);
            },
            async () =>
            {
                Daemon.KillTogether(cluster.Replica(leader), cluster.Replica(other));
                await Partition.HealAsync();
                if (isDiskLost)
                {
                    cluster.Disk(other).Clear();
                }

                cluster.StartReplica(other);
                await Task.Delay(HeadStartMax * random.NextDouble());
                cluster.StartReplica(leader);
                if (isDiskLost)
                {
                    await ReplaceAsync(other, by: leader);
                }
            });
    }

    /// <summary>Types what the refusal of the replica with a new disk tells the operator to type.</summary>
    private async Task ReplaceAsync(int replica, int by)
    {
        var member = await cluster.Api(by).FormerMemberAsync(replica);
        await cluster.WaitForLeaderAsync(Cluster.AllReplicas.Remove(replica));
        string[] token = cluster.Shape.IsSecured ? [$"GALECTL_TOKEN_FILE={cluster.Credentials.WriteTokenFile}"] : [];
        var replaced = await Command.InAsync(
            Topology.Replica(by), "env", [.. token, Repository.Binary("galectl"), "cluster", "replace", member]);
        replaced.ExitCode.Should().Be(0, "{0}", replaced);
        await Eventually.HoldsAsync($"lb-{replica} votes again", async () =>
            (await cluster.Api(by).GetAsync("/api/v1/cluster")).GetProperty("members").EnumerateArray()
                .Any(
                    m => m.GetProperty("address").GetString() == BareReplicas.Address(replica)
                    && m.GetProperty("role").GetString() is "leader" or "voter"));
    }

    /// <summary>One disk is full or all are, while writes go on until the log needs its next segment.</summary>
    private ReplicaFault Full()
    {
        ImmutableArray<int> full = random.Next(2) == 0 ? Cluster.AllReplicas : [AnyReplica()];
        var names = string.Join(", ", full.Select(replica => $"lb-{replica}"));
        var logged = full.ToDictionary(replica => replica, replica => cluster.Replica(replica).Log.Length);
        bool Said(int replica, string what) => cluster.Replica(replica).Log[logged[replica]..].Contains(what, StringComparison.Ordinal);
        return new(
            $"the disks of {names} are full",
            async () =>
            {
                await Task.WhenAll(full.Select(replica => cluster.Disk(replica).FillAsync(WalSegmentBytes / 2)));
                var limit = DateTime.UtcNow + FloodLimit;
                await clients.FloodAsync(
                    AnyReplica, FloodWriters, () => full.Any(replica => Said(replica, "The disk is full")) || DateTime.UtcNow > limit);
                full.Any(replica => Said(replica, "The disk is full"))
                    .Should().BeTrue("a segment is full and there is no space for another");
            },
            async () =>
            {
                foreach (var replica in full)
                {
                    cluster.Disk(replica).Empty();
                }

                await Eventually.HoldsAsync($"{names} write again", () =>
                    Task.FromResult(full.All(replica => !Said(replica, "The disk is full") || Said(replica, "The disk has space again"))));
            })
        {
            HasMajority = full.Length == 1,
        };
    }

    private ReplicaFault Damaged()
    {
        var replica = AnyReplica();
        var logged = cluster.Replica(replica).Log.Length;
        return new(
            $"the log of lb-{replica} is damaged",
            () =>
            {
                cluster.Replica(replica).Kill();
                return Campaign.Done(() => cluster.Disk(replica).DamageLog(random));
            },
            () =>
            {
                cluster.StartReplica(replica);
                return Eventually.HoldsAsync("the damage is detected", () =>
                    Task.FromResult(cluster.Replica(replica).Log[logged..].Contains("The log was damaged", StringComparison.Ordinal)));
            });
    }

    private async Task<ReplicaFault> BehindAsync()
    {
        var leader = await cluster.WaitForLeaderAsync(Cluster.AllReplicas);
        var followers = Cluster.AllReplicas.Remove(leader);
        var behind = followers[random.Next(2)];
        return new(
            $"lb-{behind} misses 60 MB",
            async () =>
            {
                await Partition.CutBothAsync(behind, leader);
                await Partition.CutBothAsync(behind, followers.Remove(behind)[0]);
                var before = clients.Flooded;
                var limit = DateTime.UtcNow + FloodLimit;
                await clients.FloodAsync(
                    () => leader, FloodWriters,
                    () => (clients.Flooded - before) * FloodEntryBytes >= MissedBytes || DateTime.UtcNow > limit);
                ((clients.Flooded - before) * FloodEntryBytes).Should().BeGreaterThanOrEqualTo(MissedBytes);
            },
            async () =>
            {
                var missed = (await cluster.Api(leader).StatusAsync()).AppliedIndex;
                await Partition.HealAsync();
                await Eventually.HoldsAsync(
                    $"lb-{behind} has caught up", async () => (await cluster.Api(behind).StatusAsync()).AppliedIndex >= missed);
            });
    }

    private int AnyReplica() => Cluster.AllReplicas[random.Next(Cluster.AllReplicas.Length)];
}
