using System.Net;
using GaleLb.Decisions.Health;
using GaleLb.LoadBalancer.Nodes.Checks;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Tests.Nodes.Checks;

public sealed class DisagreementWarningsTests
{
    [Fact]
    public void Describe_ManyNodes_IsOneWarningForEachReplicaAndService() =>
        DisagreementWarnings.Describe(
            [
                .. Enumerable.Range(1, 5).Select(n => new CheckDisagreement("10.0.0.3:9090", "web", $"n{n}", Fails: true, $"refused {n}")),
                new CheckDisagreement("10.0.0.2:9090", "web", "n6", Fails: false, ""),
            ])
            .Should().Equal(
                "Replica 10.0.0.3:9090 disagrees about service web on n1, n2, n3 and 2 more: the check fails there, but passes for the "
                + "cluster (refused 1). See that the nodes admit all replicas.",
                "Replica 10.0.0.2:9090 disagrees about service web on n6: the check passes there, but fails for the cluster. See that the "
                + "nodes admit all replicas.");

    [Fact]
    public void Take_SameWarningsAgain_ShowsThemWhileALeaderRepeatsThem()
    {
        ManualTime time = new();
        DisagreementWarnings warnings = new(time);

        warnings.Take(["one"]);
        warnings.Take(["one", "two"]);

        warnings.Warnings.Should().Equal("one", "two");
        time.Advance(TimeSpan.FromSeconds(15));
        warnings.Warnings.Should().BeEmpty();
    }

    [Fact]
    public async Task Receive_ReplicaThatForwardsNothingIsRejected_HasNoVoteAndIsWarned()
    {
        await using NodeSide side = new();
        side.Replica.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        side.Replica.Apply(new DefineNode(new NodeDefinition("db", IPAddress.Parse("10.98.2.11"), 0, 100, []))).IsOk.Should().BeTrue();
        side.Meet(new Introduction { MemberId = 0x33, Address = "10.98.2.3:9090" });
        await side.RoundAsync();
        NodeDescription db = side.Node("db").Definition!.Describe(side.Node("db").Instance);
        HeartbeatObservation rejected = new()
        {
            Node = "db",
            Instance = db.Instance,
            Address = $"{db.Address}",
            Status = 1,
            NotServing = { side.State.Services.Keys },
            Detail = "refused",
            Check = true,
            ForwardsNothing = true,
        };

        ObservationAnswers answers = new();
        for (int second = 0; second < 10; second++)
        {
            side.Registry.Hear(new Heartbeat("db", db, Decisions.Health.ServingStatus.Serving, [], "") { IsCheck = true });
            answers = side.Registry.Receive(new MemberId(0x33), new ObservationBatch { Heartbeats = { rejected }, NextWithinMs = 2000 });
            await side.RunAsync(1);
        }

        side.Node("db").Phase.Should().Be(NodePhase.Routable);
        answers.Disagreements.Should().ContainSingle().Which.Should().Match("Replica 10.98.2.3:9090 disagrees * on db: * (refused)*");
        side.Health.Disagreements.Warnings.Should().Equal(answers.Disagreements);
    }
}
