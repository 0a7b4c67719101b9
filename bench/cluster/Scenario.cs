using System.Diagnostics;

namespace GaleLb.Bench.Cluster;

/// <summary>The steps of the benchmark with a large cluster. Each step ends when the cluster is stable again.</summary>
internal sealed class Scenario(Replicas replicas, Fleet fleet, Report report, TimeSpan steady, TimeSpan idle)
{
    private const int Writes = 100;
    private const int Hurried = 300;
    private const int Singles = 50;
    private const int Together = 1_000;
    private const int Burners = 8;
    private const int HttpsNodesMax = 50;
    private const double ChecksTimeoutMs = 5_000;
    private static readonly TimeSpan ElectionEvery = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(3);
    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(12);

    private int _alive = fleet.Count;

    public async Task RunAsync()
    {
        await replicas.LeaderAsync(Replicas.All);
        await RegisterAsync();
        await RestAsync(Settling);
        await WriteAsync(Writes);
        await SaturateAsync();
        await LoseSinglesAsync();
        await LoseTogetherAsync();
        await LoseReplicaAsync(leader: false, "loses its power", replicas.CutPower, replicas.RestorePower);
        await LoseReplicaAsync(leader: true, "is killed", replicas.Kill, replicas.Start);
        await LoseReplicaAsync(leader: false, "is killed", replicas.Kill, replicas.Start);
        await LoseReplicaAsync(leader: true, "loses its power", replicas.CutPower, replicas.RestorePower);
    }

    /// <summary>Runs only the steps without long waiting times.</summary>
    public async Task RunQuicklyAsync()
    {
        await replicas.LeaderAsync(Replicas.All);
        await RegisterAsync();
        await RestAsync(settling: TimeSpan.Zero);
        await WriteAsync(writes: 4);
    }

    private async Task RegisterAsync()
    {
        Say($"{fleet.Count} nodes register");
        long started = Stopwatch.GetTimestamp();
        await fleet.StartAsync();
        await UntilAsync("every node is routable on all replicas", AllRoutableAsync);
        report.Add("all nodes routable in all kernels after", "s", Stopwatch.GetElapsedTime(started).TotalSeconds);
    }

    private async Task RestAsync(TimeSpan settling)
    {
        Say($"{idle.TotalSeconds} s of heartbeats");
        await Task.Delay(settling);
        int leader = await replicas.LeaderAsync(Replicas.All);
        long last = (await replicas.StateAsync(leader))!.Last;
        TimeSpan[] before = [.. Replicas.All.Select(replicas.ProcessorTime)];
        long answered = fleet.Answered, started = Stopwatch.GetTimestamp();
        await Task.Delay(idle);
        report.Add("heartbeats answered", "1/s", (fleet.Answered - answered) / Stopwatch.GetElapsedTime(started).TotalSeconds);
        AddCosts("", leader, before, started);
        report.Add(
            $"entries appended to the log in {idle.TotalSeconds} s of heartbeats", "", (await replicas.StateAsync(leader))!.Last - last);
    }

    /// <summary>
    /// Drains and undrains nodes through each replica in turn. Measures the time of the request, and the time until the kernels use the
    /// change.
    /// </summary>
    private async Task WriteAsync(int writes)
    {
        Say($"{writes} writes, each until all kernels go by it");
        List<double> acknowledged = [], inKernels = [];
        for (int write = 0; write < writes; write++)
        {
            int through = write % Replicas.Count + 1;
            long started = Stopwatch.GetTimestamp();
            long index = await replicas.WriteAsync(through, $"nodes/{Fleet.NameOf(write / 2)}/{(write % 2 == 0 ? "drain" : "undrain")}");
            long answered = Stopwatch.GetTimestamp();
            await Task.WhenAll(Replicas.All.Select(async replica =>
            {
                // Reading the status without a pause would distort the result.
                while (await replicas.StateAsync(replica) is not { } state || state.Kernel < index)
                    await Task.Delay(5);
            }));
            acknowledged.Add(Stopwatch.GetElapsedTime(started, answered).TotalMilliseconds);
            inKernels.Add(Stopwatch.GetElapsedTime(answered).TotalMilliseconds);
            await Task.Delay(250);
        }

        report.Add("a write, until it is committed and answered", "ms", acknowledged);
        report.Add("the same write, from its answer until all three kernels go by it", "ms", inKernels);
        report.Add("the same, p99", "ms", inKernels.Order().ElementAt((int)((writes - 1) * 0.99)));
    }

    /// <summary>
    /// Sends as many heartbeats as one machine can handle. The cost of each one for a replica shows what a replica on its own machine could
    /// handle.
    /// </summary>
    private async Task SaturateAsync()
    {
        Say($"{Hurried} nodes send heartbeats without a pause");
        fleet.Hurried = Hurried;
        await Task.Delay(Settling);
        long index = (await replicas.StateAsync(1))!.Applied;
        TimeSpan[] before = [.. Replicas.All.Select(replicas.ProcessorTime)];
        long answered = fleet.Answered, started = Stopwatch.GetTimestamp();
        await Task.Delay(steady);
        double seconds = Stopwatch.GetElapsedTime(started).TotalSeconds;
        double beats = fleet.Answered - answered;
        double spent = Replicas.All.Sum(r => (replicas.ProcessorTime(r) - before[r - 1]).TotalMicroseconds);
        fleet.Hurried = 0;
        report.Add($"{Hurried} nodes without a pause: heartbeats answered", "1/s", beats / seconds);
        report.Add("the same: processor time of the three replicas for each", "us", spent / beats);
        report.Add("the same: nodes ejected", "", (await replicas.EventsAsync(1, index, "node_down")).Count);
        await Task.Delay(Settling);
    }

    private async Task LoseSinglesAsync()
    {
        Say($"{Singles} nodes die, one after the other");
        Dictionary<string, long> sent = [];
        long index = (await replicas.StateAsync(1))!.Applied;
        foreach (int node in Enumerable.Range(0, Singles))
        {
            sent[Fleet.NameOf(node)] = await fleet.KillAsync(node);
            await Task.Delay(50);
        }

        _alive -= Singles;
        Dictionary<string, double> gone = [];
        Dictionary<string, long> ejected = [];
        await UntilAsync("they are out of all kernels", async () =>
        {
            foreach ((long at, string node) in await replicas.EventsAsync(1, index, "node_down"))
                ejected[node] = at;
            long kernel = (await Task.WhenAll(Replicas.All.Select(replicas.StateAsync))).Min(s => s?.Kernel ?? 0);
            foreach ((string node, long at) in ejected)
            {
                if (at <= kernel && sent.TryGetValue(node, out long last))
                    gone.TryAdd(node, Stopwatch.GetElapsedTime(last).TotalMilliseconds - ChecksTimeoutMs);
            }

            return gone.Count == Singles;
        });
        List<double> sorted = [.. gone.Values.Order()];
        report.Add("a node's last heartbeat to out of all kernels, beyond checks_timeout", "ms", sorted);
        report.Add("the same, p99", "ms", sorted[(int)((sorted.Count - 1) * 0.99)]);
    }

    private async Task LoseTogetherAsync()
    {
        Say($"{Together} nodes die at once");
        long started = Stopwatch.GetTimestamp();
        await Task.WhenAll(Enumerable.Range(Singles, Together).Select(fleet.KillAsync));
        _alive -= Together;
        await UntilAsync("they are out of all kernels", AllRoutableAsync);
        report.Add(
            $"{Together} nodes dead at once, out of all kernels beyond checks_timeout", "ms",
            Stopwatch.GetElapsedTime(started).TotalMilliseconds - ChecksTimeoutMs);
    }

    /// <summary>Stops a replica, to which a third of all nodes is connected at first. No node may be removed because of it.</summary>
    private async Task LoseReplicaAsync(bool leader, string how, Action<int> lose, Action<int> bringBack)
    {
        int lead = await replicas.LeaderAsync(Replicas.All);
        int victim = leader ? lead : lead % Replicas.Count + 1;
        int[] others = [.. Replicas.All.Where(r => r != victim)];
        string who = $"{(leader ? "leader" : "follower")} {how}";
        Say($"the {who}");
        long index = (await replicas.StateAsync(others[0]))!.Applied;
        report.Add($"{who}: nodes that it served", "", fleet.ServedBy(victim));
        long lost = Stopwatch.GetTimestamp();
        lose(victim);
        await replicas.LeaderAsync(others);
        if (leader)
            report.Add($"{who}: another leads after", "ms", Stopwatch.GetElapsedTime(lost).TotalMilliseconds);
        await Task.Delay(Settling);
        report.Add($"{who}: nodes ejected", "", (await replicas.EventsAsync(others[0], index, "node_down")).Count);
        bringBack(victim);
        await UntilAsync($"after the {who}, all are back", AllRoutableAsync);
    }

    /// <summary>
    /// Makes one replica after the other the leader while other programs compete for the processors. The nodes still send their heartbeats
    /// in time, because run.sh gives their process a higher priority. So every removed node is an error of the replicas.
    /// </summary>
    public async Task RunElectionsAsync(int elections)
    {
        await replicas.LeaderAsync(Replicas.All);
        await RegisterAsync();
        Say($"{elections} elections while {Burners} other processes take what they get of the processors");
        long index = (await replicas.StateAsync(1))!.Applied;
        fleet.TakeGaps();
        using (new Overload(Burners, ElectionEvery * elections + Settling))
        {
            for (int election = 0; election < elections; election++)
            {
                await replicas.TransferAsync();
                await Task.Delay(ElectionEvery);
            }
        }

        TimeSpan[] gaps = fleet.TakeGaps();
        report.Add(
            "elections on an overloaded machine: longest time between two heartbeats of a node, as it sent them", "ms",
            gaps.Select(g => g.TotalMilliseconds));
        report.Add("the same: nodes that sent none for checks_timeout", "", gaps.Count(g => g.TotalMilliseconds >= ChecksTimeoutMs));
        await UntilAsync("after the elections, all are routable", AllRoutableAsync);
        await UntilAsync("the elections are told", async () => (await replicas.EventsAsync(1, index, "leader_elected")).Count > 0);
        foreach (string kind in new[] { "leader_elected", "node_down", "node_suspect", "node_blacklisted" })
            report.Add($"the same: {kind}", "", (await replicas.EventsAsync(1, index, kind)).Count);
    }

    /// <summary>Defines nodes without gale-node, and measures what their checks cost each replica.</summary>
    public async Task RunChecksAsync(int most)
    {
        await replicas.LeaderAsync(Replicas.All);
        foreach ((string type, int port) in CheckedServers.Ports)
        {
            // One machine does both sides of each handshake.
            int nodes = type == "https" ? Math.Clamp(most / 10, 1, HttpsNodesMax) : most;
            Say($"{nodes} nodes with a check of type {type} every second");
            string verify = type == "https" ? ", \"verify\": false" : "";
            string service =
                $"{{\"name\": \"{type}\", \"port\": {port}, \"check\": {{\"type\": \"{type}\"{verify}, \"interval\": \"1s\"}}}}";
            await UntilAsync("the cluster accepts the service", () => replicas.WriteAsync(HttpMethod.Post, "services", service));
            for (int node = 0; node < nodes; node++)
            {
                string path = $"nodes/checked-{node}",
                    definition = $"{{\"address\": \"{CheckedServers.AddressOf(node)}\", \"services\": [\"{type}\"]}}";
                await UntilAsync("the cluster accepts the node", () => replicas.WriteAsync(HttpMethod.Put, path, definition));
            }

            _alive = nodes;
            await UntilAsync("every node is routable on all replicas", AllRoutableAsync);
            await Task.Delay(Settling);
            int leader = await replicas.LeaderAsync(Replicas.All);
            TimeSpan[] before = [.. Replicas.All.Select(replicas.ProcessorTime)];
            long started = Stopwatch.GetTimestamp();
            await Task.Delay(steady);
            AddCosts($"{nodes} nodes, {type}: ", leader, before, started);
        }
    }

    /// <summary>Measures what small events cost replicas whose files have many services or nodes.</summary>
    public async Task RunDefinedAsync(int nodes)
    {
        Say($"{nodes} nodes in the replicas' files");
        long started = Stopwatch.GetTimestamp();
        _alive = nodes;
        await UntilAsync("every node is routable on all replicas", AllRoutableAsync);
        report.Add("all nodes routable in all kernels after", "s", Stopwatch.GetElapsedTime(started).TotalSeconds);
        await Task.Delay(Settling);
        int leader = await replicas.LeaderAsync(Replicas.All);
        TimeSpan[] before = [.. Replicas.All.Select(replicas.ProcessorTime)];
        started = Stopwatch.GetTimestamp();
        await Task.Delay(steady);
        AddCosts("idle ", leader, before, started);
        double[] idleShares =
            [.. Replicas.All.Select(r => (replicas.ProcessorTime(r) - before[r - 1]) / Stopwatch.GetElapsedTime(started))];

        await AddCostOfAsync("a drain", async write =>
        {
            await replicas.WriteAsync(leader, $"nodes/{Fleet.NameOf(write / 2)}/{(write % 2 == 0 ? "drain" : "undrain")}");
            // Replicas would make one table of several writes that come at once.
            await Task.Delay(150);
        });
        await AddCostOfAsync("a status", _ => Task.WhenAll(Replicas.All.Select(replicas.StateAsync)));

        async Task AddCostOfAsync(string what, Func<int, Task> act)
        {
            TimeSpan[] first = [.. Replicas.All.Select(replicas.ProcessorTime)];
            long begun = Stopwatch.GetTimestamp();
            for (int i = 0; i < Writes; i++)
                await act(i);
            TimeSpan took = Stopwatch.GetElapsedTime(begun);
            report.Add(
                $"{what}: processor time of a replica", "ms",
                Replicas.All.Select(
                    r => (replicas.ProcessorTime(r) - first[r - 1] - (took * idleShares[r - 1])).TotalMilliseconds / Writes));
        }
    }

    /// <summary>Reports the processor time since <paramref name="started"/>, and the memory.</summary>
    private void AddCosts(string of, int leader, TimeSpan[] before, long started)
    {
        double seconds = Stopwatch.GetElapsedTime(started).TotalSeconds;
        foreach (bool leads in new[] { true, false })
        {
            string who = leads ? "leader" : "follower";
            int[] these = [.. Replicas.All.Where(r => r == leader == leads)];
            report.Add(
                $"{of}{who}: processor time", "ms/s",
                these.Select(r => (replicas.ProcessorTime(r) - before[r - 1]).TotalMilliseconds / seconds));
            report.Add($"{of}{who}: resident memory", "MB", these.Select(replicas.ResidentMegabytes));
        }
    }

    private async Task<bool> AllRoutableAsync() =>
        (await Task.WhenAll(Replicas.All.Select(replicas.StateAsync)))
            .All(s => s is not null && s.Routable == _alive && s.Kernel >= s.Applied);

    private async Task UntilAsync(string what, Func<Task<bool>> holds)
    {
        for (long started = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(started) < Limit; await Task.Delay(10))
        {
            if (await holds())
                return;
        }

        string states = string.Join("; ", await Task.WhenAll(Replicas.All.Select(replicas.StateAsync)));
        throw new TimeoutException($"Not within {Limit.TotalMinutes} minutes: {what}. {_alive} nodes live. {states} {replicas.Refusal}");
    }

    private static void Say(string what) => Console.Error.WriteLine($"cluster: {what}");
}
