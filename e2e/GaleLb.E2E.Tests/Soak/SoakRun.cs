using System.Collections.Concurrent;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Soak;

/// <summary>Runs one plan, and stops at the first event that costs clients more than the manual allows.</summary>
internal sealed class SoakRun : IDisposable
{
    /// <summary>A short fault can be noticed after its end, and old results of checks can arrive.</summary>
    private static readonly TimeSpan AfterFault = TimeSpan.FromSeconds(4);

    private readonly Plan _plan;
    private readonly Site _site;
    private readonly Oracle _oracle;
    private readonly Clients _clients;
    private readonly ChangeOperator _operator;
    private readonly Faults _faults;
    private readonly Rollouts _rollouts;
    private readonly Floods _floods;
    private readonly Stalls _stalls;
    private readonly ConcurrentQueue<string> _broken = [];
    private readonly HashSet<(int Replica, string Connection)> _unheardEnds = [];
    private readonly Lock _writing = new();

    private SoakRun(Plan plan, Site site)
    {
        (_plan, _site, _oracle) = (plan, site, new(plan.SetUp, plan.IsPatient));
        var promises = new Promises(site, _oracle);
        _clients = new(site, _oracle, plan.IsPatient);
        _operator = new(site, _oracle, promises, _clients, _broken.Enqueue);
        _faults = new(site, _oracle, promises, line => Tell($"    {line}"));
        _rollouts = new(plan, site, _faults, promises, _clients);
        _floods = new(plan, site, _faults, promises, _clients);
        _stalls = new(TimeSpan.FromSeconds(Math.Min(plan.SetUp.FailoverTime / 3, 0.5)), (from, to) =>
        {
            _oracle.Stalled(from, to);
            Tell($"    the machine stalled for {(to - from).TotalMilliseconds:0} ms");
        });
    }

    private string Timeline => Path.Combine(_site.Cluster.Directory, "soak.log");

    /// <exception cref="InvalidOperationException">A step failed. The message has the timeline, and the place of the files.</exception>
    public static async Task RunAsync(Plan plan, Coverage coverage)
    {
        Topology.Replicas = plan.SetUp.Machines;
        var needsDisks = plan.Steps.Any(step => step.Kind is ClusterFault.StalledDisk or ClusterFault.LostDisk or ChangeKind.Shrink);
        await using var cluster = await Cluster.CreateAsync("soak", new ClusterShape(IsWide: true, [])
        {
            XdpMode = plan.SetUp.Keys["data_plane.xdp_mode"] ?? "auto",
            DiskMegabytes = needsDisks ? 96 : 0,
            IsSecured = plan.SetUp.Protection == Protection.Certificates,
            HasKey = false, // Secrets makes the keys that the plan needs.
            StartsReleased = plan.StartsReleased,
            HasPriority = true,
        });
        await using var site = new Site(plan, cluster);
        using var run = new SoakRun(plan, site);
        try
        {
            await run.RunAsync(coverage);
        }
        catch (Exception error)
        {
            run.Tell($"{plan.Title} FAILED: {error.Message}");
            var bundle = await FailureBundle.WriteAsync(cluster, $"soak-{plan.Title}", error);
            throw new InvalidOperationException($"{await File.ReadAllTextAsync(run.Timeline)}Its files are in {bundle}", error);
        }
    }

    public void Dispose()
    {
        _stalls.Dispose();
        _clients.Dispose();
    }

    private async Task RunAsync(Coverage coverage)
    {
        Tell($"{_plan.Title}: {string.Join(", ", _plan.SetUp.Values)}");
        await _site.StartAsync();
        await _site.SettleAsync();
        await _clients.WaitForServicesAsync();
        _clients.Collect();
        _site.Present.Targets.ToList().ForEach(service => _oracle.AllowServers(service, _site.InUse(service)));
        await OpenAsync();
        foreach (var (step, number) in _plan.Steps.Select((step, index) => (step, index + 1)))
        {
            if (_plan.Includes(number, step) && Allows(step))
            {
                Tell($"event {number}: {step}");
                coverage.Add(_site.Present, [step]);
                await StepAsync(step);
                coverage.AddStalled(_oracle.HadLongStall ? 1 : 0);
            }
        }

        await CheckLeftoversAsync();
        Tell($"{_plan.Title} passed");
    }

    private bool Allows(Step step) => step.Kind switch
    {
        ChangeKind => _operator.Allows(step),
        Rollout => _rollouts.Allows(step),
        Attack => _floods.Allows(),
        _ => _faults.Allows(step),
    };

    private async Task StepAsync(Step step)
    {
        _oracle.BeginStep();
        var keepsAllReplicas = step.Kind is (ChangeKind or Rollout)
            and not (ChangeKind.Grow or ChangeKind.Shrink or Rollout.UpgradeReplicas or Rollout.NewKey);
        var expired = CountExpiredLeases();
        try
        {
            var readers = Enumerable.Range(0, keepsAllReplicas && step.HasReaders ? 64 : 0).Select(_ => ReadAsync(step));
            var carrying = CarryOutAsync(step);
            await _clients.UseDuringAsync(Task.WhenAll([.. readers, carrying, RequireFindingAsync(carrying)]));
        }
        catch (Exception error) when (error is TimeoutException or InvalidOperationException or HttpRequestException)
        {
            _broken.Enqueue(error.Message);
        }

        if (keepsAllReplicas && !_oracle.HadStall && CountExpiredLeases() > expired)
        {
            _broken.Enqueue("a lease expired without a cause");
        }

        var seen = _clients.Collect();
        foreach (var address in _site.Probes.SelectMany(Oracle.HeldTwice))
        {
            _broken.Enqueue($"two machines answered for {address}");
        }

        Judge(seen);
        _unheardEnds.UnionWith(seen.SelectMany(one => _faults.OfflineAt(one.ClosedAt).Select(replica => (replica, one.Name))));
        Tell($"    {seen.Count(c => c.Failure is not null)} of {seen.Count} connections failed or were given up; "
            + $"stalls have excused {_oracle.ExcusedByStalls} so far");
        _oracle.EndOutages();
        await OpenAsync();
    }

    /// <summary>Asks each replica that runs and answers, once clients have failed for 30 s.</summary>
    private async Task RequireFindingAsync(Task step)
    {
        while (!step.IsCompleted && !_clients.HaveFailedFor(TimeSpan.FromSeconds(30)))
        {
            await Task.WhenAny(step, Task.Delay(TimeSpan.FromSeconds(1)));
        }

        var asked = _site.Members.Where(_ => !step.IsCompleted && !_plan.IsPatient)
            .Select(n => _site.Cluster.Api(n).FindingLinesAsync()).ToList();
        await Task.WhenAny(Task.WhenAll(asked), Task.Delay(TimeSpan.FromSeconds(3)));
        if (asked.FindAll(answer => answer.IsCompletedSuccessfully) is [_, ..] answers && answers.TrueForAll(a => a.Result.Count == 0))
        {
            _broken.Enqueue("clients have failed for 30 s without a finding");
        }
    }

    private int CountExpiredLeases() => _site.Members.Sum(n => _site.Cluster.Replica(n).Log.AsSpan().Count("has expired: no leader"));

    private async Task ReadAsync(Step step)
    {
        var api = _site.Cluster.Api(_site.Members[step.Replica % _site.Members.Length]);
        for (var request = 0; request < 10; request++)
        {
            await api.GetAsync("/api/v1/nodes");
        }
    }

    private async Task CarryOutAsync(Step step)
    {
        await (step.Kind switch
        {
            ChangeKind => _operator.CarryOutAsync(step),
            Rollout => _rollouts.CarryOutAsync(step),
            Attack => _floods.SufferAsync(step),
            _ => _faults.SufferAsync(step),
        });
        await _site.SettleAsync();
        if (step.Kind is ChangeKind.Grow or (not ChangeKind) && !_plan.IsPatient)
        {
            await Task.Delay(AfterFault);
            await _site.SettleAsync();
        }

        await _clients.WaitForServicesAsync();
    }

    private async Task OpenAsync()
    {
        var inUse = await _clients.OpenAsync();
        Judge(_clients.Collect());
        foreach (var (service, servers) in inUse)
        {
            _oracle.Expect(service, servers);
        }
    }

    private void Judge(List<WatchedConnection> connections)
    {
        foreach (var same in connections.OrderBy(c => c.OpenedAt).GroupBy(c => (Rule: _oracle.Judge(c), c.Service.Number))
            .Where(same => same.Key.Rule is not null))
        {
            _broken.Enqueue($"{same.Key.Rule}: {same.First()}; {same.Count()} in all, the last of {same.Last().OpenedAt:HH:mm:ss.fff}");
        }

        if (!_broken.IsEmpty)
        {
            throw new InvalidOperationException(string.Concat(_broken.Select(line => $"\n    {line}")));
        }
    }

    private async Task CheckLeftoversAsync()
    {
        if (_site.Probes.Any())
        {
            string.Concat(_site.Probes).Should().ContainAll(_site.Present.Targets.Where(s => s.Entry == 0).Select(s => $"{s.Address} "));
        }

        _site.Processes.Should().OnlyContain(process => process.IsWithinLimits);
        await _site.Cluster.WaitForSameTableAsync(_site.Balancers);
        await Eventually.HoldsAsync("the healthy cluster has no finding", async () => await _site.Cluster.Api(1).FindingsAsync() is []);
        (await _site.Cluster.Api(1).FindingLinesAsync()).ForEach(Tell);
        await Eventually.HoldsAsync("the healthy cluster has only notes", async () =>
            (await _site.Cluster.Api(1).FindingLinesAsync()).TrueForAll(IsTrue));
        _clients.Dispose();
        // Where addresses move, a former holder need not see the end of a connection.
        foreach (var replica in _site.Balancers.Where(_ => _plan.SetUp.Failover == Failover.None))
        {
            // With the clients' low tcp_rto_max_ms, Linux repeats the FIN of a closed socket for only some seconds.
            await Eventually.HoldsAsync($"lb-{replica} holds no connection for open that its client has closed", async () =>
                (await _site.Cluster.Api(replica).GetAsync("/api/v1/connections?state=established&protocol=tcp"))
                    .GetProperty("connections").EnumerateArray()
                    .All(open => _unheardEnds.Contains((replica, $"tcp {open.GetProperty("client")} {open.GetProperty("service")}"))));
        }
    }

    /// <summary>The risks that follow from the plan: crashes, small disks, drained or removed servers, and an unfinished key.</summary>
    private bool IsTrue(string problem) =>
        problem.Split(' ', ':') is ["risk", "unclean_stop" or "disk_low" or "service_on_backup" or "nodes_absent", ..]
        || (_site.Secrets.IsChanging && problem.StartsWith("risk security_changing:", StringComparison.Ordinal));

    private void Tell(string line)
    {
        lock (_writing)
        {
            File.AppendAllText(Timeline, $"{DateTime.UtcNow:HH:mm:ss.fff} {line}\n");
        }
    }
}
