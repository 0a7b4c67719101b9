using GaleLb.Decisions.Health;
using GaleLb.State.Commands;
using GaleLb.State.Services;

namespace GaleLb.State.Tests.Health;

/// <summary>Nodes with heartbeats run the check that the cluster gives them. The service moves to a closed port.</summary>
public sealed class HeldChangeTests
{
    private readonly HashSet<(string Node, int Port)> _open = [("n1", 8080), ("n2", 8080)];
    private readonly HealthSimulation _simulation = new HealthSimulation().AddRoutable(2);
    private bool _runsTrials = true;

    private ServiceRecord Web => _simulation.State.Services["web"];

    [Theory]
    [InlineData(true, true, 0)]
    [InlineData(true, false, 8)]
    [InlineData(false, false, 8)]
    public void Change_NoNodePasses_WaitsWhileTheFormerCheckDecides(bool namesChecks, bool runsTrials, int retriesMax)
    {
        _runsTrials = runsTrials;
        _simulation["n1"].NamesChecks = _simulation["n2"].NamesChecks = namesChecks;
        Move();

        Run(120).Should().Equal("8080: n1 n2");
        _simulation.Proposed.OfType<RetryCheck>().Count().Should().BeLessThanOrEqualTo(retriesMax);
        _simulation.State.Events.Count(e => e.Text.Code == State.Texts.TextCode.ChangeHeld).Should().Be(1);
        _open.Remove(("n1", 8080));
        Run(12).Should().Equal("8080: n1 n2", "8080: n2");
        _simulation.RestartAll(TimeSpan.FromSeconds(1));
        _open.Remove(("n2", 8080));
        Run(40).Should().Equal("8080: n2", "8080: ");
        _open.Add(("n1", 9000));
        Run(20).Should().Equal("8080: ", "9000: n1");
    }

    [Fact]
    public void Change_AResultNeverComes_IsHeldAndIgnoresOutdatedDecisions()
    {
        _simulation["n1"].ChecksIndex = _simulation["n2"].ChecksIndex = 0;
        Move();
        RetryCheck outdated = new("web", Web.CheckChange, Force: false);
        _simulation.Apply(outdated).IsOk.Should().BeFalse();

        _simulation.Until(() => Web.IsHeld, atMost: 30);

        _simulation.Apply(outdated).IsOk.Should().BeFalse();
        _simulation.Apply(new ServiceChecked("web", Web.CheckChange, [_simulation.Record("n1").Place!.Index])).IsOk.Should().BeFalse();
    }

    [Theory]
    [InlineData("is wanted")]
    [InlineData("is drained")]
    [InlineData("is banned")]
    [InlineData("has the weight 0")]
    [InlineData("is listed with the weight 0")]
    [InlineData("is silent")]
    [InlineData("leaves")]
    public void Change_OneNodePassesTheTrial_IsTriedAgainOnlyIfThatOneCouldServe(string node)
    {
        NodeList list = new([new("n1"), new("n2", node == "is listed with the weight 0" ? 0 : null)]);
        _simulation.Apply(new ReplaceService(Cluster.Web with { TargetPort = 9000, Nodes = list })).IsOk.Should().BeTrue();
        _simulation.Losing = command => command is RetryCheck;
        Run(10);
        _open.Add(("n2", 9000));
        Run(2);

        _simulation["n2"].Silent = node == "is silent";
        _simulation["n2"].Status = node == "leaves" ? ServingStatus.Leaving : ServingStatus.Serving;
        _simulation.Apply(node switch
        {
            "is drained" => new DrainNode("n2", Force: true),
            "is banned" => new BanNode("n2", DurationMs: 600_000, "", Force: true),
            _ => new SetNodeWeight("n2", node == "has the weight 0" ? 0 : null, Force: true),
        }).IsOk.Should().BeTrue();
        Run(8);
        _simulation.Proposed.Clear();
        Run(20);

        _simulation.Proposed.OfType<RetryCheck>().Any().Should().Be(node == "is wanted");
    }

    [Theory]
    [InlineData("web")]
    [InlineData("gone")]
    public void Retry_NothingIsHeld_ChangesNothing(string service)
    {
        var before = _simulation.State.Services;

        _simulation.Apply(new RetryCheck(service, Web.CheckChange, Force: true)).IsOk.Should().BeTrue();

        _simulation.State.Services.Should().BeSameAs(before);
    }

    private void Move() => _simulation.Apply(new ReplaceService(Cluster.Web with { TargetPort = 9000 }));

    /// <summary>Returns each way in which the service has forwarded.</summary>
    private IEnumerable<string> Run(int seconds)
    {
        List<string> seen = [];
        for (int step = 0; step < 2 * seconds; step++)
        {
            seen.Add($"{Web.Forwarded.TargetPort}: {string.Join(' ', _simulation.Ring("web"))}");
            foreach (SimulatedNode node in new[] { _simulation["n1"], _simulation["n2"] })
            {
                node.ChecksIndex = Web.CheckChange.Value;
                if (node.Status != ServingStatus.Leaving)
                    node.Status = _open.Contains((node.Name, Web.Checked.TargetPort)) ? ServingStatus.Serving : ServingStatus.NotServing;
                if (_runsTrials)
                    node.PassedTrials = _open.Contains((node.Name, 9000)) ? ["web"] : [];
            }

            _simulation.Run(0.5);
        }

        return seen.Distinct();
    }
}
