using System.Net;
using GaleLb.Simulation.Tests.Leases;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Settings;

namespace GaleLb.Simulation.Tests.Serving;

/// <summary>The outcome of a scenario.</summary>
/// <param name="Outage">See <see cref="PromiseChecker.Outage"/>.</param>
/// <param name="Violation">Null if all was as promised.</param>
internal sealed record PromiseResult(bool CanBeServed, TimeSpan Outage, string? Violation);

/// <summary>Starts the cluster of a scenario, lets its links fail, and watches the clients.</summary>
internal sealed class PromiseRun
{
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(250), StartTimeMax = TimeSpan.FromMinutes(2);

    private readonly Scenario _scenario;
    private readonly World _world;
    private readonly Site _site;

    private PromiseRun(Scenario scenario, ServingBug bug, Action<string>? trace)
    {
        _scenario = scenario;
        _world = new World(scenario.Seed, LeaseBug.None, without: ~FaultKinds.None, trace, scenario.Layout.Replicas);
        _site = new Site(_world, scenario.Layout, bug) { Clients = scenario.Clients };
        foreach (Machine machine in _world.Machines)
            machine.Balancer = new ModelBalancer(_site, machine);
    }

    public static PromiseResult Of(Scenario scenario, ServingBug bug = ServingBug.None, Action<string>? trace = null)
    {
        // Without a context, all that awaits a simulated timer continues on this thread, inside the timer's event.
        SynchronizationContext? context = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(null);
        try
        {
            return new PromiseRun(scenario, bug, trace).Run();
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(context);
        }
    }

    private PromiseResult Run()
    {
        Start();
        if (!RunUntil(IsSetUp, StartTimeMax))
            return new PromiseResult(CanBeServed: true, _world.Now, _world.Oracle.Violation ?? "the cluster does not start");
        // Probes take turns of 10 s.
        RunFor(_world.Between(0, 10_000));
        if (!RunUntil(IsLeaderSetUp, StartTimeMax))
            return new PromiseResult(CanBeServed: true, _world.Now, "the first leader is not elected");
        foreach ((FailedLinks links, int seconds) in _scenario.Before)
        {
            Fail(links);
            RunFor(TimeSpan.FromSeconds(seconds));
        }

        Fail(_scenario.Last);
        PromiseChecker checker = new(_site, _scenario);
        _site.HasClients = checker.Quiet == TimeSpan.Zero;
        _world.Every(Step, checker.Look);
        _world.Assigned = checker.NoteAssignment;
        _world.After(checker.Quiet, () => _site.HasClients = true);
        while (checker.Remaining > TimeSpan.Zero && _world.Oracle.Violation is null)
            RunFor(checker.Remaining);
        return new PromiseResult(checker.CanBeServed, checker.Outage, _world.Oracle.Violation ?? checker.Violation);
    }

    private void Start()
    {
        foreach (Machine machine in _world.Machines)
        {
            machine.Start();
            machine.Balancer!.Start();
        }

        new ModelNodes(_site).Start();
        _world.Every(Step, _site.AnnounceSources);
    }

    private void Fail(FailedLinks links)
    {
        _world.Trace?.Invoke($"fault: {links}");
        _world.Links = links;
    }

    private void RunFor(TimeSpan time)
    {
        TimeSpan end = _world.Now + time;
        _world.RunUntil(() => _world.Now >= end);
    }

    private bool RunUntil(Func<bool> isDone, TimeSpan limit)
    {
        for (int step = 0; step < limit / Step; step++)
        {
            if (isDone())
                return true;
            RunFor(Step);
        }

        return false;
    }

    /// <summary>Takes the next step of an operator who sets the cluster up. Returns true if none is left, and all replicas work.</summary>
    private bool IsSetUp()
    {
        if (_world.Leader?.Replica is not { } leader)
            return false;
        if (FindMissing(leader.State) is { } command)
        {
            leader.Propose(command);
            return false;
        }

        bool haveNodes = _site.Layout.Addresses.All(address => Site.NodesFor(leader.State, address).Count() == ModelNodes.All.Length);
        bool haveProbed = _site.Replicas.Where(replica => !_site.Layout.IsWitness(replica.Number)).All(
            replica => replica.Fitness.Own is { TakesAddresses: true } own && own.Of(Layout.ServiceName).HasPassed);
        return haveNodes && haveProbed && _site.AreClientsServed();
    }

    private Command? FindMissing(ClusterState state)
    {
        if (!state.IsBootstrapped)
            return new Bootstrap(new ClusterId(7), 42, new ClusterSettings(new NodeHealthSettings(), []));
        if (state.StateVersion < ClusterState.StateVersionMax)
            return new RaiseStateVersion(ClusterState.StateVersionMax);
        if (state.Services.IsEmpty)
            return new AddService(_site.Layout.Service);
        if (_site.Layout.HasStaticNodes && ModelNodes.All.FirstOrDefault(node => state.FindNode(node.Name) is null) is { } missing)
            return new DefineNode(missing);
        MemberId holder = new((ulong)_scenario.Holder);
        IPAddress? misplaced =
            _site.Layout.Addresses.FirstOrDefault(address => state.Addresses.GetValueOrDefault(IpKey.Of(address))?.Holder != holder);
        return misplaced is null || _site.Layout.IsRouted ? null : new MoveAddress(misplaced, holder);
    }

    /// <summary>This comes last, because a witness does not lead for long.</summary>
    private bool IsLeaderSetUp()
    {
        MemberId wanted = new((ulong)_scenario.Leader);
        if (_world.Leader?.Id == wanted)
            return true;
        _world.Find(wanted).Replica!.Campaign();
        return false;
    }
}
