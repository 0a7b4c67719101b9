using System.Net;
using System.Net.Sockets;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Consensus;

/// <summary>Tests what happens to the cluster and to requests when replicas die, pause, or stop.</summary>
public sealed class ReplicaFailureTests(ClusterFixture fixture) : ClusterTests(fixture), IClassFixture<ClusterFixture>
{
    [RootFact]
    public Task Leader_Killed_IsReplacedWhileForwardingNeverStops() => ObserveAsync(async () =>
    {
        var old = await Cluster.WaitForLeaderAsync(Cluster.AllReplicas);
        var survivors = Cluster.AllReplicas.Remove(old);
        await using var load = ClientRequests.LoadThrough(Cluster.AllReplicas);
        await using var held = new HeldConnections(TimeSpan.FromMilliseconds(100));
        await held.OpenAsync(5, old);
        var before = await Cluster.Api(old).CatchUpAsync();

        Cluster.Replica(old).Kill();

        await Cluster.WaitForHeartbeatsAsync(survivors);
        await held.EachAnswersAsync();
        await Cluster.MendAsync();
        await Cluster.WaitForSameTableAsync(Cluster.AllReplicas);
        await Cluster.ShouldHaveLostNoNodeAsync(before, asked: old);
        (await load.StopAsync()).Should().OnlyContain(answer => answer.Failure == null, "the killed replica's kernel forwards on, too");
        (await held.StopAsync()).Should().OnlyContain(c => c.Failure == null, "they outlive the replica's crash and its restart");
    });

    [RootFact]
    public Task Follower_BehindAFirewall_IsNamedUntilItsPortIsOpen() => ObserveAsync(async () =>
    {
        var leader = await Cluster.WaitForLeaderAsync(Cluster.AllReplicas);
        var closed = Cluster.AllReplicas.Remove(leader)[0];
        var cause = $"{Topology.PrivateAddress(closed)}:{Topology.LoadBalancerPort} runs, but accepts no connections";

        await Partition.ClosePortAsync(closed);
        try
        {
            await Eventually.HoldsAsync("the status names the port", async () => await ReadAsync() == (2, true));
            await Eventually.HoldsAsync("the list of members names it", async () =>
                (await Cluster.Api(leader).GetTextAsync("/api/v1/cluster")).Contains(cause, StringComparison.Ordinal));
        }
        finally
        {
            await Partition.HealAsync();
        }

        await Eventually.HoldsAsync("all are reachable again", async () => await ReadAsync() == (3, false));
        await Cluster.MendAsync();

        async Task<(int Reachable, bool Warns)> ReadAsync()
        {
            var status = await Cluster.Api(leader).GetAsync("/api/v1/status");
            var warns = status.GetProperty("warnings").GetRawText().Contains(cause, StringComparison.Ordinal);
            return (status.GetProperty("raft").GetProperty("members_reachable").GetInt32(), warns);
        }
    });

    [RootFact]
    public Task Quorum_Lost_ForwardingGoesOnAndWritesWaitForItsReturn() => ObserveAsync(async () =>
    {
        await using var load = ClientRequests.LoadThrough(Cluster.AllReplicas);
        Cluster.Replica(1).Kill();
        Cluster.Replica(2).Kill();

        await Eventually.HoldsAsync("one of three is no majority", async () =>
            !(await Cluster.Api(3).StatusAsync()).IsLeader
            && !(await Cluster.Api(3).GetAsync("/api/v1/status")).GetProperty("raft").GetProperty("leader_contact").GetBoolean());

        var alone = await Cluster.Api(3).StatusAsync();
        alone.Routable.Should().Be(3, "without a leader nobody checks, so nobody is ejected");
        (await Cluster.Api(3).IsReadyAsync()).Should().BeTrue("losing quorum does not unready a replica");
        using (var refused = await Cluster.Api(3).SendAsync(HttpMethod.Post, "/api/v1/nodes/node-2/drain"))
        {
            refused.StatusCode.Should().Be(HttpStatusCode.ServiceUnavailable, "nothing is committed without a majority");
            refused.Headers.RetryAfter.Should().NotBeNull();
        }

        (await Cluster.Api(3).NodeAsync("node-2"))!.State.Should().Be("routable");
        await Cluster.Api(3).WaitForFindingAsync("risk no_quorum");

        await Cluster.MendAsync();
        await Cluster.Api(3).WaitForFindingAsync("risk unclean_stop");
        (await Cluster.Api(3).NodeAsync("node-2"))!.State
            .Should().Be("routable", "a write that was answered with 503 is not carried out later");
        foreach (var write in new[] { "drain", "undrain" })
        {
            using var taken = await Cluster.Api(3).SendWithLeaderAsync(HttpMethod.Post, $"/api/v1/nodes/node-2/{write}");
            taken.StatusCode.Should().Be(HttpStatusCode.OK, "a majority is back");
        }

        (await Cluster.WaitForSameTableAsync(Cluster.AllReplicas)).Should().NotBeEmpty();
        (await load.StopAsync()).Should().OnlyContain(answer => answer.Failure == null);
    });

    [RootFact]
    public Task AllReplicas_KilledAndRestarted_KeepTheStateAndEjectNobody() => ObserveAsync(async () =>
    {
        var before = await Cluster.WaitForSameTableAsync(Cluster.AllReplicas);
        var term = (await Cluster.Api(1).StatusAsync()).Term;
        await using var load = ClientRequests.LoadThrough(Cluster.AllReplicas);

        foreach (var replica in Cluster.AllReplicas)
        {
            Cluster.Replica(replica).Kill();
        }

        await Cluster.MendAsync();
        await Cluster.WaitForHeartbeatsAsync(Cluster.AllReplicas);

        (await Cluster.WaitForSameTableAsync(Cluster.AllReplicas)).Should().Be(before);
        (await Cluster.Api(1).StatusAsync()).Term.Should().BeGreaterThanOrEqualTo(term, "a term never goes back");
        (await load.StopAsync()).Should().OnlyContain(answer => answer.Failure == null);
    });

    [RootFact]
    public Task Leader_PausedBeyondTheElectionTimeout_FollowsWhenItWakes() => ObserveAsync(async () =>
    {
        var old = await Cluster.WaitForLeaderAsync(Cluster.AllReplicas);
        var survivors = Cluster.AllReplicas.Remove(old);
        var term = (await Cluster.Api(old).StatusAsync()).Term;
        Cluster.Replica(old).Pause();
        try
        {
            await Cluster.WaitForLeaderAsync(survivors);
        }
        finally
        {
            Cluster.Replica(old).Resume();
        }

        await Eventually.HoldsAsync("the old leader has stepped down", async () =>
            await Cluster.Api(old).StatusAsync() is var status && (!status.IsLeader || status.Term > term));
        await Cluster.WaitForRoutableAsync(3, Cluster.AllReplicas);
        await Cluster.WaitForSameTableAsync(Cluster.AllReplicas);
    });

    [RootFact]
    public Task Leader_Killed_WhoFollowsItsEventsMissesNoneAndSeesNoneTwice() => ObserveAsync(async () =>
    {
        var old = await Cluster.WaitForLeaderAsync(Cluster.AllReplicas);
        var survivors = Cluster.AllReplicas.Remove(old);
        IEnumerable<string> addresses = survivors.Insert(0, old)
            .SelectMany(replica => new[] { "--api", $"{Topology.PrivateAddress(replica)}:{Topology.ApiPort}" });
        using var follower = Daemon.Start(
            Topology.Replica(survivors[0]), Path.Combine(Cluster.Directory, $"events-{old}"), Repository.Binary("galectl"),
            [.. addresses, "--token-file", await Cluster.Key.TokenFileAsync("reader"), "events", "--follow", "--output", "json"]);
        await Eventually.HoldsAsync(
            "the leader's events arrive", () => Task.FromResult(follower.Log.Contains("\"kind\"", StringComparison.Ordinal)));

        Cluster.Replica(old).Kill();
        await Cluster.WaitForLeaderAsync(survivors);
        foreach (var write in new[] { "drain", "undrain", "drain", "undrain" })
        {
            await Cluster.Api(survivors[1]).WriteAsync(HttpMethod.Post, $"/api/v1/nodes/node-1/{write}");
        }

        await Cluster.MendAsync();
        var told = (await Cluster.Api(survivors[0]).GetAsync("/api/v1/events")).GetProperty("events").EnumerateArray()
            .Select(e => e.GetRawText()).ToList();
        await Eventually.HoldsAsync("all events have arrived", () => Task.FromResult(Lines(follower).Count >= told.Count));
        Lines(follower).Take(told.Count).Should().Equal(told);
        told.Count(line => line.Contains("node_drained", StringComparison.Ordinal)).Should().BeGreaterThanOrEqualTo(2);
    });

    [RootFact]
    public Task State_OfOneIndex_IsTheSameOnEveryReplicaAndTheHandOverHasItsCaller() => ObserveAsync(async () =>
    {
        await Cluster.WaitForLeaderAsync(Cluster.AllReplicas);
        await Cluster.WaitForSameTableAsync(Cluster.AllReplicas);
        await Eventually.HoldsAsync("the state is of the version that tells of such writes", async () =>
            (await Cluster.Api(1).GetTextAsync("/api/v1/events")).Contains("state_version_raised", StringComparison.Ordinal));
        var successor = Cluster.AllReplicas.Remove(await Cluster.WaitForLeaderAsync(Cluster.AllReplicas))[^1];
        var id = await Cluster.Api(successor).IdAsync();
        var transfer = await Command.InAsync(Topology.Replica(1), Repository.Binary("galectl"), "cluster", "transfer", id);
        transfer.ExitCode.Should().Be(0, "{0}", transfer);
        (await Cluster.WaitForLeaderAsync(Cluster.AllReplicas)).Should().Be(successor);

        var events = (await Cluster.Api(2).GetAsync("/api/v1/events")).GetProperty("events").EnumerateArray().ToList();
        var write = events.Last(e => e.GetProperty("kind").GetString() == "member_ordered");
        var index = write.GetProperty("index").GetUInt64();

        write.GetProperty("origin").GetString().Should().Be("rest 127.0.0.1");
        write.GetProperty("cause").GetString().Should().StartWith("hand leadership to 10.98.2.");
        write.GetProperty("subject").GetString().Should().Be(id);
        var states = await Task.WhenAll(
            Cluster.AllReplicas.Select(replica => Cluster.Api(replica).GetTextAsync($"/api/v1/state?index={index}")));
        states.Distinct(StringComparer.Ordinal).Should().ContainSingle("a state is a function of the log").Which
            .Should().Contain("\"node-3\"");
    });

    [RootFact]
    public Task Leader_Unplugged_IsReplacedAndFollowsOnceItIsBack() => ObserveAsync(async () =>
    {
        var old = await Cluster.WaitForLeaderAsync(Cluster.AllReplicas);
        var survivors = Cluster.AllReplicas.Remove(old);
        await Topology.PlugAsync($"lb-{old}", plugged: false);
        try
        {
            await Cluster.WaitForLeaderAsync(survivors);
            await Cluster.WaitForRoutableAsync(3, survivors);
            (await ClientRequests.ManyAsync(survivors[0], 100)).Should().OnlyContain(answer => answer.Failure == null);
        }
        finally
        {
            await Topology.PlugAsync($"lb-{old}", plugged: true);
        }

        await Cluster.WaitForSameTableAsync(Cluster.AllReplicas);
    });

    [RootFact]
    public Task Replica_Terminated_ForwardsUntilItIsDetached() => ObserveAsync(async () =>
    {
        await using var held = new HeldConnections(TimeSpan.FromMilliseconds(100));
        await held.OpenAsync(5, 2);

        (await Cluster.Replica(2).TerminateAsync()).Should().Be(0);

        (await ClientRequests.ManyAsync(2, 50)).Should().OnlyContain(answer => answer.Failure == null);
        await held.EachAnswersAsync();
        Cluster.StartReplica(2);
        await Eventually.HoldsAsync("lb-2 is ready again", () => Cluster.Api(2).IsReadyAsync());
        (await held.StopAsync()).Should().OnlyContain(c => c.Failure == null, "a restart ends no connection");

        await StopAndDetachAsync(2);
        await Cluster.WaitForRoutableAsync(3, 1, 3);
        (await ClientRequests.ManyAsync(1, 50)).Should().OnlyContain(answer => answer.Failure == null);
    });

    /// <summary>
    /// The node has the replica's next ports in TIME_WAIT, and the replica has no flows for them, as after a power failure. The node
    /// answers a SYN with an old sequence number with an ACK. The replica's kernel replies with a RST, which makes the node forget the old
    /// connection. The retransmitted SYN is then accepted, if it uses the same port.
    /// </summary>
    /// <remarks>Linux ends TIME_WAIT after a minute, and a restart can take as long. So the old connections follow the restart.</remarks>
    [RootFact]
    public Task Replica_ThatLostItsFlows_OpensNewOnesByPortsThatANodeHoldsInTimeWait() => ObserveAsync(async () =>
    {
        const int Ports = 1024, FirstPort = ushort.MaxValue + 1 - Ports, Challenged = 4, First = 0x40000000;
        var address = ClientRequests.EndPoint(3);
        var ephemeral = await Topology.Replica(3).ReadSettingAsync("net.ipv4.ip_local_port_range");
        var timestamps = await Topology.Client.ReadSettingAsync("net.ipv4.tcp_timestamps");
        try
        {
            await Topology.Client.SetAsync("net.ipv4.tcp_timestamps", "0"); // A later one would do for the node to take the SYN.
            await Topology.Replica(3).SetAsync("net.ipv4.ip_local_port_range", $"1024 {FirstPort - 1}");
            foreach (var node in new[] { 2, 3 })
            {
                await Cluster.Api(1).WriteAsync(HttpMethod.Post, $"/api/v1/nodes/node-{node}/drain");
            }

            await StartWithoutFlowsAsync(3);
            // The first port is random, and the next ones follow it.
            using var first = await Topology.Client.ConnectAsync(address, CancellationToken.None);
            var last = await SourcePortAsync(first);
            var next = Enumerable.Range(last + 1 - FirstPort, 4 * Challenged).Select(number => FirstPort + (number % Ports));

            // A client that has closed answers a late duplicate segment with a RST. It must not end TIME_WAIT on the node.
            await Topology.Node(1).SetAsync("net.ipv4.tcp_rfc1337", "1");
            (await Task.WhenAll(next.Select(port => AskNodeAsync(port, First)))).Should().OnlyContain(answer => answer.Failure == null);
            await Eventually.HoldsAsync("the node has these ports in TIME_WAIT", async () => !next.Except(await InTimeWaitAsync()).Any());
            await Topology.Node(1).SetAsync("net.ipv4.tcp_rfc1337", "0");

            var before = await ResetsAsync();
            (await ClientRequests.ManyAsync(address, Challenged, First / 2)).Should().OnlyContain(answer => answer.Failure == null);
            (await ResetsAsync() - before).Should().BeGreaterThanOrEqualTo(Challenged, "the node took none of them at once");
        }
        finally
        {
            await Topology.Node(1).SetAsync("net.ipv4.tcp_rfc1337", "0");
            await Topology.Client.SetAsync("net.ipv4.tcp_timestamps", timestamps);
            await Topology.Replica(3).SetAsync("net.ipv4.ip_local_port_range", ephemeral);
            await StopAndDetachAsync(3);
            foreach (var node in new[] { 2, 3 })
            {
                await Cluster.Api(1).WriteAsync(HttpMethod.Post, $"/api/v1/nodes/node-{node}/undrain");
            }
        }
    });

    [RootFact]
    public Task Replica_WhoseDataIsLost_IsReplacedByOneCommand() => ObserveAsync(async () =>
    {
        await Cluster.WaitForSameTableAsync(Cluster.AllReplicas);
        await Cluster.Replica(3).TerminateAsync();
        Directory.Delete(Path.Combine(Cluster.Directory, "lb-3", "data"), recursive: true);
        Cluster.StartReplica(3);
        var refusal = "";
        await Eventually.HoldsAsync("the replica without data is refused its old place", async () =>
        {
            var refused = (await Cluster.Api(1).GetAsync("/api/v1/cluster")).GetProperty("refused").EnumerateArray().ToList();
            refusal = refused.Select(r => r.GetProperty("reason").GetString()!).FirstOrDefault() ?? "";
            return refusal.Contains("galectl cluster replace ", StringComparison.Ordinal);
        });

        // Use the command from the error message unchanged.
        var command = refusal[refusal.LastIndexOf("galectl cluster", StringComparison.Ordinal)..].TrimEnd('`').Split(' ')[1..];
        var replaced = await Command.InAsync(Topology.Replica(1), Repository.Binary("galectl"), command);

        replaced.ExitCode.Should().Be(0, "{0}", replaced);
        await Eventually.HoldsAsync("the new member votes", async () =>
        {
            var members = (await Cluster.Api(1).GetAsync("/api/v1/cluster")).GetProperty("members").EnumerateArray().ToList();
            return members.Count == 3
                && members.All(
                    m => m.GetProperty("role").GetString() is "voter" or "leader" && m.GetProperty("id").GetString() != command[^1]);
        });
        await Cluster.MendAsync();
        await Cluster.WaitForSameTableAsync(Cluster.AllReplicas);
    });

    /// <summary>Starts a replica as after a power failure: without its earlier programs and maps.</summary>
    private async Task StartWithoutFlowsAsync(int replica)
    {
        await StopAndDetachAsync(replica);
        Cluster.StartReplica(replica);
        await Eventually.HoldsAsync($"lb-{replica} is ready again", () => Cluster.Api(replica).IsReadyAsync());
        await Cluster.Api(replica).CatchUpAsync();
        await Cluster.WaitForRoutableAsync(1, replica);
    }

    private async Task StopAndDetachAsync(int replica)
    {
        await Cluster.Replica(replica).TerminateAsync();
        var detached = await Command.InAsync(
            Topology.Replica(replica), Repository.Binary("gale-lb"), "--config",
            Path.Combine(Cluster.Directory, $"lb-{replica}", "lb.toml"), "--detach");
        detached.ExitCode.Should().Be(0, "{0}", detached);
        (await NetworkState.OfAsync(Topology.Replica(replica))).HasPrograms.Should().BeFalse();
    }

    /// <summary>Returns the source port that lb-3 has given to a client's connection.</summary>
    private async Task<int> SourcePortAsync(Socket client)
    {
        var connections = (await Cluster.Api(3).GetAsync("/api/v1/connections")).GetProperty("connections").EnumerateArray();
        var connection = connections.Single(one => one.GetProperty("client").GetString() == $"{client.LocalEndPoint}");
        return IPEndPoint.Parse($"{connection.GetProperty("source")}").Port;
    }

    /// <summary>Sends a request to node-1 from a port of lb-3's kernel, so that lb-3 has no flow for it.</summary>
    private static Task<Answer> AskNodeAsync(int port, int firstSequence)
    {
        IPEndPoint from = new(Topology.PrivateAddress(3), port);
        ServiceClient client = new(
            (to, cancellation) => Topology.Replica(3).ConnectAsync(to, cancellation, firstSequence, from), Eventually.Patience);
        return client.GetAsync(new IPEndPoint(Topology.NodeAddress(1), Topology.ClientsPort));
    }

    /// <summary>Returns the ports of lb-3 that node-1 has in TIME_WAIT.</summary>
    private static async Task<IEnumerable<int>> InTimeWaitAsync() =>
        (await Command.InAsync(
            Topology.Node(1), "ss", "-Htn", "state", "time-wait", "dst", $"{Topology.PrivateAddress(3)}", "sport", "=",
            $"{Topology.ClientsPort}"))
        .Output.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => int.Parse(line.Split(':')[^1]));

    /// <summary>Returns the number of connections that the kernel of lb-3 has reset so far.</summary>
    private static async Task<long> ResetsAsync()
    {
        // The file has a line with names, followed by a line with values.
        var lines = (await Command.InAsync(Topology.Replica(3), "cat", "/proc/net/snmp")).Output.Split('\n')
            .Where(line => line.StartsWith("Tcp:", StringComparison.Ordinal))
            .Select(line => line.Split(' ')).ToList();
        return long.Parse(lines[1][Array.IndexOf(lines[0], "OutRsts")]);
    }

    private static List<string> Lines(Daemon follower) =>
        [.. follower.Log.Split('\n').Where(line => line.StartsWith('{') && line.EndsWith('}'))];
}
