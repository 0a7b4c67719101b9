using System.Net;
using GaleLb.Decisions.Health;
using GaleLb.Decisions.Preview;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;
using GaleLb.State.Settings;
using GaleLb.State.Tests.Settings;

namespace GaleLb.State.Tests.Health;

/// <summary>Services are added or changed while their nodes are routable.</summary>
public sealed class PendingCheckTests
{
    private static readonly ServiceDefinition Write = Cluster.Shared("write", 5432);
    private static readonly ServiceDefinition Moved = Cluster.Web with { TargetPort = 9000 };
    private static readonly ServiceDefinition Stricter = Cluster.Web with { HealthCheck = new ServiceCheck { Type = CheckType.Http } };

    [Fact]
    public void Add_OneDefinedNodePasses_OnlyItGetsConnections()
    {
        CheckedNodes nodes = new(ClusterState.StateVersionMax, nodes: 3);
        nodes.Finds = (_, node, service) => service == "web" || node == "n1" ? Finding.Passes : Finding.Refused;

        Watch(nodes.Simulation, new AddService(Write), nodes.Run).Should().Equal("5432: ", "5432: n1");
    }

    [Fact]
    public void Add_OneNodeReportsThatItPasses_OnlyItGetsConnections()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(3);
        simulation["n2"].NotServing = simulation["n3"].NotServing = ["write"];

        Watch(simulation, new AddService(Write)).Should().Equal("5432: ", "5432: n1");
    }

    [Fact]
    public void Replace_TargetPort_ChangesTogetherWithTheNodes()
    {
        CheckedNodes nodes = new(ClusterState.StateVersionMax, nodes: 2);
        nodes.Finds = (_, node, _) => node == "n1" ? Finding.Passes : Finding.Refused;

        Watch(nodes.Simulation, new ReplaceService(Moved), nodes.Run).Should().Equal("8080: n1 n2", "9000: n1");
    }

    [Fact]
    public void Replace_OnlyANodeThatIsDownPassesTheNewCheck_TheServiceAlwaysHasANode()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(2);
        simulation["n2"].Status = ServingStatus.NotServing;
        simulation.Run(2);
        (simulation["n1"].Status, simulation["n2"].Status) = (ServingStatus.NotServing, ServingStatus.Serving);

        Watch(simulation, new ReplaceService(Stricter with { TargetPort = 9000 })).Should().Equal("8080: n1", "9000: n2");
        simulation.Record("n1").Phase.Should().Be(NodePhase.Down);
    }

    [Fact]
    public void Replace_ResultsComeOneAfterTheOther_TheRingNeverChanges()
    {
        CheckedNodes nodes = new(ClusterState.StateVersionMax, nodes: 3);
        TimeSpan start = nodes.Simulation.Now;
        nodes.Finds = (_, node, _) => (nodes.Simulation.Now - start).TotalSeconds < node[1] - '0' ? Finding.Nothing : Finding.Passes;

        Watch(nodes.Simulation, new ReplaceService(Moved), nodes.Run).Should().Equal("8080: n1 n2 n3", "9000: n1 n2 n3");
    }

    [Fact]
    public void Replace_OneReplicaIsBehind_TheOthersDecide()
    {
        CheckedNodes nodes = new(ClusterState.StateVersionMax, nodes: 2);
        nodes.Finds = (replica, node, _) => replica == "lb-1" ? Finding.Nothing : node == "n1" ? Finding.Passes : Finding.Refused;

        Watch(nodes.Simulation, new ReplaceService(Moved), nodes.Run).Should().Equal("8080: n1 n2", "9000: n1");
    }

    [Fact]
    public void Replace_OneNodeNeverHasAResult_LeavesUntilItHasOne()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(2);
        simulation["n2"].ChecksIndex = 0;

        Watch(simulation, new ReplaceService(Moved)).Should().Equal("8080: n1 n2", "9000: n1");

        simulation["n2"].ChecksIndex = null;
        simulation.Run(1.1).Ring("web").Should().Equal("n1", "n2");
    }

    [Fact]
    public void Replace_NoNodeHasAResult_ForwardsAsBeforeAlsoAfterARestart()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(1);
        simulation["n1"].ChecksIndex = 0;
        simulation.Apply(new ReplaceService(Cluster.Web with { TargetPort = 1 })).IsOk.Should().BeTrue();
        Watch(simulation, new ReplaceService(Moved)).Should().Equal("8080: n1");

        simulation.RestartAll(TimeSpan.FromSeconds(1));
        Forwarding(simulation, "web").Should().Be("8080: n1");

        simulation["n1"].ChecksIndex = null;
        Forwarding(simulation.Run(1.1), "web").Should().Be("9000: n1");
    }

    [Fact]
    public void Add_NodesOfAnEarlierRelease_GetTimeForTheirChecks()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(2);
        simulation["n1"].NamesChecks = simulation["n2"].NamesChecks = false;
        simulation.Apply(new AddService(Write)).IsOk.Should().BeTrue();

        simulation.Run(2.5).Ring("write").Should().BeEmpty();
        simulation["n2"].NotServing = ["write"];

        simulation.Run(2).Ring("write").Should().Equal("n1");
    }

    [Fact]
    public void Add_NodeIsDownAndHasNoResultYet_StaysDown()
    {
        CheckedNodes nodes = new(ClusterState.StateVersionMax, nodes: 1) { Finds = (_, _, _) => Finding.Refused };
        nodes.Run(1);
        nodes.Finds = (_, _, service) => service == "web" ? Finding.Refused : Finding.Nothing;

        Watch(nodes.Simulation, new AddService(Write), nodes.Run);

        nodes.Simulation.Record("n1").Should().Match<NodeRecord>(n => n.Phase == NodePhase.Down && n.Fails == 1);
    }

    [Fact]
    public void Add_NodeIsBlacklisted_StaysSo()
    {
        Cluster cluster = Cluster.Bootstrapped(new NodeHealthSettings { BlackListAfterFails = 1 }).WithRoutable(2);
        cluster.Down("node-1");

        cluster.Apply(new AddService(Write)).IsOk.Should().BeTrue();

        cluster.Node("node-1").Phase.Should().Be(NodePhase.Blacklisted, "a service that waits for its checks is not deserted");
    }

    [Fact]
    public void Switch_StagedSettingsAddAndChangeServices_BothWait()
    {
        Cluster cluster = Cluster.Bootstrapped().WithRoutable(1);
        cluster.Apply(new StageSettings(cluster.State.Baseline with { Services = [Moved, Write] })).IsOk.Should().BeTrue();

        cluster.Apply(new SwitchSettings(cluster.State.Staged!.Index)).IsOk.Should().BeTrue();

        PendingCheck changed = new(false, 8080, false, false) { Former = new FormerCheck(null, ChangeStage.Checking) };
        cluster.State.Services.Values.Select(s => s.Pending).Should().Equal(changed, PendingCheck.New);
    }

    [Fact]
    public void Write_NothingNewToCheck_TakesEffectAtOnce()
    {
        Cluster cluster = Cluster.Bootstrapped().WithRoutable(1);
        Command[] commands =
        [
            new AddService(Write with { Protocol = Protocol.Udp, LastPort = (ushort)(Write.Port + 1) }),
            new ReplaceService(Cluster.Web with { Hash = HashPolicy.Source, HealthCheck = new() { IntervalMs = 9000, Rise = 5 } }),
            new ReplaceService(Cluster.Web with { Port = 80 }),
        ];

        foreach (Command requested in commands)
        {
            cluster.Apply(requested).IsOk.Should().BeTrue();
            cluster.State.Services.Values.Should().OnlyContain(service => service.Pending == null && service.Ring != null);
        }
    }

    [Fact]
    public void Table_TargetPortChanges_HasTheFormerOneUntilTheNodesAreChecked()
    {
        Cluster cluster = Cluster.Bootstrapped().WithRoutable(1);
        string before = cluster.Table().Digest;

        LogIndex change = cluster.Apply(new ReplaceService(Moved with { ProxyProtocol = true })).Index;
        cluster.Table().Digest.Should().Be(before);

        cluster.Apply(new ServiceChecked("web", change, [cluster.Node("node-1").Place!.Index])).IsOk.Should().BeTrue();
        cluster.Table().Services.Single().Should().Match<ServiceRow>(row => row.Definition.TargetPort == 9000 && row.Ring != null);
        cluster.State.Services["web"].LastChange.Should().Be(change, "the definition has the same ETag");
        cluster.State.Events[^1].Cause.Should().Be("1 of 1 nodes pass its check");
    }

    [Theory]
    [InlineData(9, "l2", "l4", "8080: n1 n2", "9000: ", "9000: n1")]
    [InlineData(10, "l2", "l4", "8080: n1 n2", "9000: n1 n2", "9000: n1")]
    [InlineData(10, "l4", "l2", "9000: n1 n2", "8080: n1 n2", "8080: n1")]
    [InlineData(10, "header", "l2", "8080: n1 n2", "8080: n1")]
    [InlineData(10, "l2", "first", "8080: n1 n2", "9000: ", "9000: n1")]
    [InlineData(10, "last port", "range", "65535: n1 n2", "8080: ", "8080: n1")]
    [InlineData(10, "l2", "other port", "8080: n1 n2", "9000: ", "9000: n1")]
    public void Replace_ForwardingTargetAndCheck_KeepsTheNodesMeanwhile(uint version, string former, string next, params string[] expected)
    {
        ServiceDefinition web = Cluster.Service("web", 8080, "192.0.2.1");
        Dictionary<string, ServiceDefinition> kinds = new()
        {
            ["l2"] = web with { Forwarding = ForwardingMode.L2 },
            ["l4"] = web with { TargetPort = 9000 },
            ["header"] = web with { ProxyProtocol = true },
            ["first"] = web with { TargetPort = 9000, Scheduler = Scheduler.First },
            ["last port"] = web with { TargetPort = ushort.MaxValue },
            ["range"] = web with { LastPort = 8081, HealthCheck = new ServiceCheck { Type = CheckType.Http, Port = 8080 } },
            ["other port"] = Cluster.Service("web", 9000, "192.0.2.1"),
        };
        CheckedNodes nodes = new(version, nodes: 2) { Finds = (_, _, _) => Finding.Passes };
        Watch(nodes.Simulation, new ReplaceService(kinds[former]), nodes.Run);
        nodes.Finds = (_, node, _) => node == "n1" ? Finding.Passes : Finding.Refused;

        ReplaceService change = new(kinds[next] with { HealthCheck = kinds[next].HealthCheck ?? Stricter.HealthCheck });

        Watch(nodes.Simulation, change, nodes.Run).Should().Equal(expected);
    }

    [Fact]
    public void Checked_ServiceHasChangedAgain_HasNoEffect()
    {
        Cluster cluster = Cluster.Bootstrapped().WithRoutable(1);
        LogIndex first = cluster.Apply(new ReplaceService(Moved)).Index;
        cluster.Apply(new ReplaceService(Stricter));

        cluster.Apply(new ServiceChecked("web", first, [])).Outcome.Should().Be(CommandOutcome.PreconditionFailed);
    }

    [Fact]
    public void Decide_ResultsAreLost_AreProposedAgain()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(1);
        simulation.Losing = command => simulation.Proposed.OfType<ServiceChecked>().Count() == 1;

        Watch(simulation, new AddService(Write)).Should().Equal("5432: ", "5432: n1");
        simulation.Proposed.OfType<ServiceChecked>().Should().HaveCount(2);
    }

    [Fact]
    public void Preview_NewService_ShowsItsNodes() =>
        CommandPreview.Of(Cluster.Bootstrapped().WithRoutable(2).State, new CommandEnvelope(new AddService(Write)))
            .Impacts.Should().ContainSingle().Which.Moves.Select(move => move.To).Should().BeEquivalentTo("node-1", "node-2");

    [Theory]
    [InlineData(0, false)]
    [InlineData(2, true)]
    public void Add_OneNodeIsSilent_WaitsForItOnlyWhileAGuardKeepsIt(int minRoutable, bool waits)
    {
        HealthSimulation simulation = new HealthSimulation(new NodeHealthSettings { MinRoutable = minRoutable }).AddRoutable(2);
        simulation["n1"].Silent = true;

        simulation.Run(6).Apply(new AddService(Cluster.Shared("db", 5432)));

        simulation.Run(2).Ring("db").Should().HaveCount(waits ? 0 : 1);
        simulation.Run(9).Ring("db").Should().Equal("n2");
    }

    [Fact]
    public void Add_TwoServicesWithOneEntry_BothGetTheirNodes()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(2);
        simulation.Losing = _ => true;
        simulation.Apply(new Batch([new AddService(Cluster.Shared("db", 5432)), new AddService(Cluster.Service("mail", 25))]));
        simulation.Run(0.1).Apply(new ReplaceService(Cluster.Shared("db", 5433)));
        simulation.Losing = _ => false;

        simulation.Run(3).State.Services.Values.Should().OnlyContain(service => service.Pending == null && service.Input.Nodes == 2);
    }

    [Fact]
    public void Replace_AllNodesBeginToAskForADrain_TakesEffectWithThem()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(2);
        simulation["n1"].NotServing = simulation["n2"].NotServing = simulation["n1"].Draining = simulation["n2"].Draining = ["web"];

        Watch(simulation, new ReplaceService(Moved)).Should().Equal("8080: n1 n2", "9000: n1 n2");
    }

    [Theory]
    [InlineData("db-10.0.0.7", false)]
    [InlineData("db-other", true)]
    public void Add_WriterWhileASourceHasNoNode_WaitsForItsFirstAnswer(string node, bool waits)
    {
        CheckedNodes nodes = new(ClusterState.StateVersionMax, nodes: 1);
        HealthSimulation simulation = nodes.Simulation;
        ClusterSettings file = simulation.State.Baseline with { Sources = [new("db", "/nodes", [], 0, 100, [])] };
        simulation.Apply(new ApplySettings(file, [], Prune: false, Overrides.None)).IsOk.Should().BeTrue();
        simulation.Apply(new DefineNode(new(node, IPAddress.Parse("10.0.0.7"), 0, 100, []))).IsOk.Should().BeTrue();
        nodes.Run(2);

        simulation.Apply(new AddService(Write with { Scheduler = Scheduler.First })).IsOk.Should().BeTrue();

        nodes.Run(2);
        simulation.Ring("write").Should().HaveCount(waits ? 0 : 1);
        nodes.Run(4);
        simulation.Ring("write").Should().ContainSingle();
    }

    [Theory]
    [InlineData(Scheduler.First, true)]
    [InlineData(Scheduler.Maglev, false)]
    public void Add_FirstChecksOfADefinedNodeAreSlow_OnlyTheChoiceOfAWriterWaits(Scheduler scheduler, bool waits)
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(1);
        simulation.Apply(new DefineNode(new("slow", IPAddress.Parse("10.0.0.7"), 0, 100, []))).IsOk.Should().BeTrue();

        simulation.Run(6).Apply(new AddService(Write with { Scheduler = scheduler })).IsOk.Should().BeTrue();

        simulation.Run(3).Ring("write").Should().HaveCount(waits ? 0 : 1);
    }

    [Fact]
    public void Lost_ResultsOfAPendingService_AreProposedAgainAtOnce()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(1);
        simulation.Losing = _ => true;
        simulation.Apply(new AddService(Write)).IsOk.Should().BeTrue();
        simulation.Until(() => simulation.Proposed[^1] is ServiceChecked, atMost: 2);
        simulation.Losing = _ => false;

        simulation.Check.Lost([new ServiceChecked("gone", LogIndex.Zero, [])]);
        simulation.Run(0.1).Ring("write").Should().BeEmpty();
        simulation.Check.Lost([simulation.Proposed[^1]]);
        simulation.Run(0.1).Ring("write").Should().Equal("n1");
    }

    [Fact]
    public void Replace_FormerCheckDoesNotFitTheNewPorts_IsNotKept()
    {
        Cluster cluster = Cluster.Bootstrapped();
        cluster.Apply(new ReplaceService(Stricter)).IsOk.Should().BeTrue();
        ServiceDefinition range = Stricter with { LastPort = 8081, HealthCheck = Stricter.HealthCheck! with { Port = 81 } };

        cluster.WithRoutable(1).Apply(new ReplaceService(range)).IsOk.Should().BeTrue();

        cluster.State.Services["web"].Forwarded.Check().Should().BeNull();
        cluster.Shares("web").Keys.Should().Equal("node-1");
    }

    [Fact]
    public void Replace_ListIsPendingAndANodeInUseGetsAnotherPort_KeepsTheFormerList()
    {
        EditedCluster edited = new([EditedCluster.Web with { Nodes = EditedCluster.List("a") }]);
        edited.Do(new ReplaceService(EditedCluster.Web with { Nodes = EditedCluster.List("b") }));

        edited.Do(new DefineNode(EditedCluster.A with { Port = 82 }));

        edited.Cluster.Shares("web").Keys.Should().Equal("a");
    }

    /// <summary>Applies a command, and returns each way in which its service forwards before it, if at all, and in the next 15 s.</summary>
    private static List<string> Watch(HealthSimulation simulation, ServiceCommand requested, Action<double>? run = null)
    {
        List<string> seen = requested is AddService ? [] : [Forwarding(simulation, requested.Service)];
        simulation.Apply(requested).IsOk.Should().BeTrue();
        for (int step = 0; step < 150; step++)
        {
            if (Forwarding(simulation, requested.Service) is var now && now != seen.LastOrDefault())
                seen.Add(now);
            (run ?? (seconds => simulation.Run(seconds)))(0.1);
        }

        return seen;
    }

    /// <summary>Returns the target port and the nodes of a service.</summary>
    private static string Forwarding(HealthSimulation simulation, string service) =>
        $"{simulation.State.Services[service].Forwarded.TargetPort}: {string.Join(' ', simulation.Ring(service))}";
}
