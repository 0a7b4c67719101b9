using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using Xunit.Abstractions;

namespace GaleLb.E2E.Tests.Harness;

/// <summary>A cluster of a release that refuses different settings, and whose kernels keep forwarding while replicas restart.</summary>
public class ReleasedClusterFixture : ClusterFixture
{
    /// <summary>Whether service addresses and connections move between replicas. The cluster then also has lease_reads.</summary>
    public virtual bool HasFailover => false;

    /// <summary>Whether the last replica is a witness.</summary>
    public virtual bool HasWitness => false;

    protected override string[] Settings =>
    [
        "GALE_ENFORCE_SINGLE_CONFIGURATION=true", "GALE_ON_EXIT=keep",
        .. HasFailover ? ["GALE_FAILOVER=arp", "GALE_MOVING_SOURCES=true", "GALE_LEASE_READS=true"] : Array.Empty<string>(),
        $"GALE_WITNESS={(HasWitness ? Topology.Replicas : "")}",
    ];

    /// <summary>
    /// Without failover, the files are those that every release can read, so they have no key. The cluster with a witness has none either,
    /// so that failover is upgraded in both ways.
    /// </summary>
    protected override ClusterShape Shape =>
        ClusterShape.Plain with { StartsReleased = true, HasPriority = HasFailover, HasKey = HasFailover && !HasWitness };
}

/// <summary>Upgrades a cluster of a release, one replica after the other, with unchanged files and under load.</summary>
/// <remarks>Run only by <c>./build.sh upgrade</c>, which builds the release and sets GALE_RELEASE_BIN.</remarks>
[Trait("Category", "Release")]
public abstract class UpgradeTests(ReleasedClusterFixture fixture, ITestOutputHelper output, bool isLeaderFirst) : ClusterTests(fixture)
{
    private const int Held = 100;

    private readonly List<string> _written = [];

    private ImmutableArray<IPEndPoint> Services => fixture.HasFailover
        ? [.. Enumerable.Range(50, 3).Select(host => Topology.Address(1, host, AddressFamily.InterNetwork))
            .Select(address => new IPEndPoint(address, Topology.ClientsPort))]
        : [.. Cluster.AllReplicas.Select(ClientRequests.EndPoint)];

    [RootFact]
    public Task Upgrade_OneReplicaAfterTheOther_EndsNoConnectionAndLosesNoWrite() => ObserveAsync(async () =>
    {
        await WriteThroughEachAsync();
        await WaitForServicesAsync();
        await using var held = new HeldConnections(TimeSpan.FromMilliseconds(500));
        await held.OpenAsync(Held, Services);
        await using var opened = new Load(
            new ServiceClient((to, cancellation) => Topology.Client.ConnectAsync(to, cancellation), Eventually.Patience),
            TimeSpan.FromMilliseconds(20), Services);

        // A new node meets released replicas, and released nodes meet new replicas.
        Cluster.Binary = Repository.Binary;
        await Cluster.Node(1).TerminateAsync();
        await Cluster.StartNodeAsync(1);
        await Cluster.WaitForRoutableAsync(3, Cluster.AllReplicas);
        var leader = await Cluster.WaitForLeaderAsync(Cluster.AllReplicas);
        var followers = Cluster.AllReplicas.Remove(leader);
        foreach (var replica in isLeaderFirst ? followers.Insert(0, leader) : followers.Add(leader))
        {
            (await Cluster.Replica(replica).TerminateAsync()).Should().Be(0);
            Cluster.StartReplica(replica);
            await Eventually.HoldsAsync($"lb-{replica} is ready as the new release", () => Cluster.Api(replica).IsReadyAsync());
            await Cluster.WaitForSameTableAsync(Cluster.AllReplicas);
            await WriteThroughEachAsync();
        }

        await Cluster.MendAsync();
        await WriteThroughEachAsync();
        await held.AnswerAsync(Held);

        (await held.StopAsync()).Where(connection => connection.Failure is not null).Should().BeEmpty();
        var answers = await opened.StopAsync();
        foreach (var replica in Cluster.AllReplicas)
        {
            (await Cluster.Api(replica).GetAsync("/api/v1/status")).GetProperty("raft").GetProperty("engine").GetString()
                .Should().Be("dotnext");
            (await Cluster.Api(replica).GetAsync("/api/v1/blocks")).GetProperty("blocks").EnumerateArray()
                .Select(block => block.GetProperty("cidr").GetString()).Should().BeEquivalentTo(_written);
        }

        output.WriteLine($"{answers.Length} new connections were opened meanwhile.");
        answers.Where(answer => answer.Failure is not null).Select(answer => $"{answer.At:HH:mm:ss.fff} {answer.Through}: {answer.Failure}")
            .Should().BeEmpty("a connection that is opened during a change of holders only waits");
    });

    private Task<TimeSpan> WaitForServicesAsync() => Eventually.HoldsAsync("each service address answers", async () =>
        (await Task.WhenAll(Services.Select(service => ClientRequests.ManyAsync(service, 1)))).All(answers => answers[0].Failure is null));

    /// <summary>Writes through each replica, with the galectl of both releases. Replicas of both releases must accept that.</summary>
    private async Task WriteThroughEachAsync()
    {
        foreach (var replica in Cluster.AllReplicas)
        {
            foreach (var galectl in new[] { Repository.ReleasedBinary("galectl"), Repository.Binary("galectl") })
            {
                var cidr = $"203.0.113.{_written.Count + 1}/32";
                var blocked = await Command.InAsync(Topology.Replica(replica), galectl, "block", cidr);
                blocked.ExitCode.Should().Be(0, "{0}", blocked);
                _written.Add(cidr);
                var status = await Command.InAsync(Topology.Replica(replica), galectl, "cluster");
                status.ExitCode.Should().Be(0, "{0}", status);
                status.Output.Should().NotContain("refused");
            }
        }
    }
}
