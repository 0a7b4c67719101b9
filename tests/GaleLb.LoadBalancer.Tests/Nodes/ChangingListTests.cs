using GaleLb.Checks;
using GaleLb.Decisions.Health;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using static GaleLb.LoadBalancer.Tests.Support.ControlledGroup;

namespace GaleLb.LoadBalancer.Tests.Nodes;

/// <summary>The checker, the leader and the state machine together, while a controller changes the nodes of its services.</summary>
public sealed class ChangingListTests : IAsyncLifetime
{
    private ControlledGroup _group = new(workers: 3);

    public async Task InitializeAsync()
    {
        await _group.Side.RoundAsync();
        _group.Put();
        await _group.RunAsync(0.1);
    }

    public async Task DisposeAsync() => await _group.DisposeAsync();

    [Fact]
    public async Task Pod_MovesAHundredTimes_FailsNoNodeAndEndsNoConnection()
    {
        Dictionary<string, CheckResult> answers = new() { ["w1"] = CheckResult.Passed };
        _group.Answers = (node, _) => answers.GetValueOrDefault(node, NoPod);
        _group.Put(Listing(1, "w1"));
        await _group.RunAsync(0.2);

        for (int move = 0; move < 100; move++)
        {
            string from = $"w{1 + (move % 3)}", to = $"w{1 + ((move + 1) % 3)}";
            answers[to] = move % 4 == 0 ? Refused : NoPod;
            _group.Put(Listing(1, from, to));
            await _group.RunAsync(move % 5 * 0.15, NoHarm);
            answers[to] = CheckResult.Passed;
            await _group.RunAsync(0.15, NoHarm);
            _group.Ring(1).Should().Contain(to);

            answers[from] = move % 20 == 0 ? Refused : NoPod;
            _group.Put(Listing(1, move % 2 == 0 ? $"{from}=0" : $"{from}=backup", to));
            await _group.RunAsync(move % 20 == 0 ? 4 : 0.1, NoHarm);
            _group.Put(Listing(1, to));
            await _group.RunAsync(0.05, NoHarm);
            _group.Ring(1).Should().Be(to);
        }
    }

    [Fact]
    public async Task Checks_OfANewPodThatHasPassedOnce_KeepTheirInterval()
    {
        _group.Answers = (_, _) => NoPod;
        _group.Put(Listing(1, "w1=0"));
        await _group.RunAsync(0.2);
        _group.Answers = (_, _) => CheckResult.Passed;
        _group.Put(Listing(1, "w1"));
        await _group.RunAsync(0.2);
        _group.Ring(1).Should().Be("w1");
        _group.Answers = (_, _) => NoPod;
        int before = _group.Checks;

        await _group.RunAsync(1.7);

        (_group.Checks - before).Should().BeInRange(1, 2, "the interval is 1 s");
    }

    [Theory]
    [InlineData("w1")]
    [InlineData("w1=backup")]
    public async Task Check_OfTheOnlyServiceIsRefusedAfterADrain_FailsOnlyThatService(string item)
    {
        _group.Put(Listing(1, item, "w2"));
        await _group.RunAsync(0.2);
        _group.Answers = (node, _) => node == "w1" ? NoPod : CheckResult.Passed;
        await _group.RunAsync(1.5);

        _group.Answers = (node, _) => node == "w1" ? Refused : CheckResult.Passed;
        await _group.RunAsync(4, NoHarm);

        _group.State.Nodes["w1"].Failing.Should().Equal("s1");
    }

    [Fact]
    public async Task List_ReplacesAllNodes_LeavesNoGapAndPrefersACheckedNode()
    {
        _group.Put(Listing(1, "w1"));
        await _group.RunAsync(0.2);
        _group.Answers = (node, _) => node == "w1" ? CheckResult.Passed : NoPod;

        _group.Put(Listing(1, "w1", "w2"));
        await _group.RunAsync(0.3, () => _group.Ring(1).Should().Be("w1"));
        _group.Put(Listing(1, "w3"));

        _group.Ring(1).Should().Be("w3");
        await _group.RunAsync(4, () => _group.Ring(1).Should().Be("w3"));
    }

    [Fact]
    public async Task Node_ListedWhileAnEarlierReportIsOnItsWay_DoesNotFail()
    {
        ServiceDefinition plain = Listing(1, "w1") with { HealthCheck = Everywhere(1).HealthCheck! with { DrainStatus = 0 } };
        _group.Put(plain);
        await _group.RunAsync(0.2);
        NodeRecord node = _group.State.Nodes["w2"];
        Heartbeat earlier = new("w2", node.Definition!.Describe(node.Instance), ServingStatus.Serving, [], "")
        {
            IsCheck = true,
            ChecksIndex = _group.State.FindChecksIndex().Value,
        };

        _group.Put(plain with { Nodes = Listing(1, "w1", "w2").Nodes });
        await _group.Side.RoundAsync();
        _group.Side.Registry.Hear(earlier);
        await _group.Side.RoundAsync();

        NoHarm();
        _group.Ring(1).Should().Be("w1");
        await _group.RunAsync(0.1);
        _group.Ring(1).Should().Be("w1 w2");
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, true)]
    public async Task Node_AsksForADrainFromTheStart_ServesIfNoOtherCan(bool existed, bool isRefusedFirst)
    {
        if (existed)
            _group.Put(Listing(1));
        _group.Answers = (_, _) => isRefusedFirst ? Refused : NoPod;
        _group.Put(Listing(1, "w2"));
        await _group.RunAsync(0.5, NoHarm);
        _group.State.Services["s1"].Pending.Should().BeNull();

        _group.Answers = (_, _) => NoPod;
        await _group.RunAsync(0.15, NoHarm);

        _group.Ring(1).Should().Be("w2");
    }

    [Theory]
    [InlineData("w2=0")]
    [InlineData("w2=backup")]
    public async Task Node_GetsAPodBesideATerminatingOne_IsCheckedAtOnce(string terminating)
    {
        _group.Answers = (node, _) => node == "w1" ? CheckResult.Passed : NoPod;
        _group.Put(Listing(1, "w1", terminating));
        await _group.RunAsync(3);

        _group.Answers = (_, _) => CheckResult.Passed;
        _group.Put(Listing(1, "w1", "w2"));
        await _group.RunAsync(0.05);

        _group.Ring(1).Should().Be("w1 w2");
    }

    [Fact]
    public async Task Node_LeavesTheListOfAUdpService_LosesItsFlowsWithThatEntry()
    {
        static ServiceDefinition Udp(params string[] nodes) => Listing(1, nodes) with { Protocol = Protocol.Udp, FlowGraceMs = 0 };
        string Departed() => string.Join(
            ' ', ForwardingTableBuilder.Derive(_group.State).Nodes.Where(n => !n.DepartedServices.IsEmpty).Select(n => n.Name));
        _group.Put(Udp("w1"));
        await _group.RunAsync(0.2);

        _group.Put(Udp("w1=0", "w2"));
        Departed().Should().BeEmpty();
        _group.Put(Udp("w2"));
        Departed().Should().Be("w1");
        _group.Put(Udp());
        Departed().Should().Be("w1 w2");
        _group.Put(Udp("w1"));
        await _group.RunAsync(0.2);
        Departed().Should().Be("w2");
    }

    [Fact]
    public async Task Node_WithoutAnswersHasLeftItsRing_DoesNotFail()
    {
        _group.Put(Listing(1, "w1", "w2"));
        await _group.RunAsync(0.2);
        _group.Put(Listing(1, "w1=0", "w2"));
        await _group.RunAsync(0.05);

        _group.Side.Health.Unanswered(["w1"]).Should().BeEmpty();
    }

    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    public async Task Worker_Dies_LeavesAllServicesAndDelaysNoNewOne(int workers)
    {
        await _group.DisposeAsync();
        _group = new(workers);
        ServiceDefinition[] services = [Everywhere(1), Listing(2, "w1", "w2"), Listing(3, "w1")];
        _group.Put(services);
        await _group.RunAsync(1.5);

        _group.Answers = (node, _) => node == "w1" ? NoAnswer : CheckResult.Passed;
        await _group.RunAsync(3.5);

        _group.State.Nodes["w1"].State.Should().Be(NodeState.Down);
        (_group.Ring(2), _group.Ring(3)).Should().Be(("w2", ""));
        _group.Answers = (node, _) => node == "w1" ? null : CheckResult.Passed;
        _group.Put([.. services, Everywhere(4)]);
        await _group.RunAsync(0.1);
        _group.Ring(4).Should().StartWith("w2").And.Be(_group.Ring(1));
    }

    [Fact]
    public async Task Service_GetsItsFirstNodes_WaitsForTheirChecksAsANewOne()
    {
        _group.Put(Everywhere(1) with { Nodes = Listing(1).Nodes });
        _group.State.Services["s1"].Pending.Should().BeNull();

        _group.Put(Everywhere(1));

        _group.State.Services["s1"].Pending.Should().Be(PendingCheck.New);
        await _group.RunAsync(0.1);
        _group.Ring(1).Should().Be("w1 w2 w3");
    }

    [Fact]
    public async Task Service_ChangesFromL2ToL4WithItsCheck_NeverGoesToItsOwnPortOnTheNodes()
    {
        _group.Put(Listing(1, "w1") with { Forwarding = ForwardingMode.L2, TargetPort = 80 });
        await _group.RunAsync(0.2);

        _group.Put(Everywhere(1));

        _group.State.Services["s1"].Forwarded.TargetPort.Should().Be(30_001);
        _group.Ring(1).Should().Be("w1");
        await _group.RunAsync(0.15, () =>
        {
            NoHarm();
            _group.Ring(1).Should().Contain("w1");
        });
        _group.Ring(1).Should().Be("w1 w2 w3");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Check_MovesToAPortThatIsStillClosed_KeepsTheNodesForTwoSeconds(bool opens)
    {
        _group.Put(Everywhere(1));
        await _group.RunAsync(1.5);
        _group.Answers = (_, _) => Refused;

        _group.Put(Listing(1, "w1", "w2"));
        await _group.RunAsync(1.5, () => _group.Ring(1).Should().Be("w1 w2"));
        _group.Answers = (_, _) => opens ? CheckResult.Passed : Refused;
        await _group.RunAsync(1, opens ? NoHarm : null);

        _group.State.Services["s1"].Pending.Should().BeNull();
        _group.Ring(1).Should().Be(opens ? "w1 w2" : "");
    }

    [Fact]
    public async Task Services_TwoHundredOnTwentyIdleNodes_ShareTheirChecksAndWriteNothing()
    {
        await _group.DisposeAsync();
        _group = new(workers: 20);
        _group.Put(Enumerable.Range(1, 200).Select(Everywhere));
        await _group.RunAsync(2);
        (LogIndex written, int checks) = (_group.State.AppliedIndex, _group.Checks);

        await _group.RunAsync(3);

        _group.State.Tally.Routable.Should().Be(20);
        _group.State.AppliedIndex.Should().Be(written);
        (_group.Checks - checks).Should().Be(3 * 20);
    }

    private void NoHarm()
    {
        foreach (NodeRecord node in _group.State.Nodes.Values)
        {
            if (node is not { Phase: NodePhase.Routable, Fails: 0, IsSuspect: false, FlowsRefused: false, Departures.IsEmpty: true })
                Assert.Fail($"{node.Name} is {node.Phase} ({node.DownReason}) with {node.Fails} failures, or has lost flows");
        }
    }
}
