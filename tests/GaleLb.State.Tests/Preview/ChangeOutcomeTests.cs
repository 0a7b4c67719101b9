using System.Net;
using GaleLb.Decisions.Preview;
using GaleLb.State.Addresses;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Services;
using GaleLb.State.Tests.Settings;
using static GaleLb.State.Tests.Settings.EditedCluster;

namespace GaleLb.State.Tests.Preview;

public sealed class ChangeOutcomeTests
{
    [Theory]
    [InlineData(true, "would change")]
    [InlineData(false, "changes")]
    public void Describe_WriterIsDrained_NamesItsSuccessor(bool isDryRun, string verb)
    {
        EditedCluster edited = new([Db]);
        edited.Cluster.Pass("db");

        edited.Do(new DrainNode("a", Force: true));

        ChangeOutcome.Describe(edited.Before, edited.State, isDryRun).Should().Equal($"service db: the writer {verb} from a to b");
    }

    [Theory]
    [InlineData(60, true)]
    [InlineData(50, false)]
    [InlineData(0, false)]
    public void Describe_ListedWeightIsEdited_SaysIfThatOfACommandStillApplies(ushort weight, bool isNoted)
    {
        EditedCluster edited = new([Weighted(50)]);
        edited.Do(new SetNodeWeight("a", 7, Force: true));

        edited.Do(new ReplaceService(Weighted(weight)));

        edited.Notes.Any(note => note.Contains("still applies", StringComparison.Ordinal)).Should().Be(isNoted);

        static ServiceDefinition Weighted(ushort weight) => Web with { Nodes = new([new("a", weight), new("b")]) };
    }

    [Fact]
    public void Describe_FloatingAddressIsRemoved_SaysThatItsConnectionsEnd()
    {
        ClusterState after = new EditedCluster([Web]).State;
        ClusterState before = after with { Floating = [new FloatingDefinition("front", [IPAddress.Parse("192.0.2.9")])] };

        ChangeOutcome.Describe(before, after, isDryRun: true).Should().ContainSingle().Which.Should().StartWith("192.0.2.9 floats no more");
    }

    [Theory]
    [InlineData(60_000, 10_000, 30, true)]
    [InlineData(60_000, 10_000, 5, false)]
    [InlineData(10_000, 10_000, 30, false)]
    [InlineData(0, 10_000, 30, true)]
    public void Ending_IdleTimeoutChanges_EndsOnlyWhatItNewlyExceeds(long beforeMs, long afterMs, int idleSeconds, bool ends)
    {
        EditedCluster edited = new([Web with { IdleTimeoutMs = beforeMs }]);

        edited.Do(new ReplaceService(Web with { IdleTimeoutMs = afterMs }));

        EndingConnections ending = new(edited.Before, edited.State);
        NodeIndex node = edited.Cluster.Node("a").Place!.Index;
        ending.Find(Protocol.Tcp, IPAddress.Loopback, new(Web.Addresses[0], Web.Port), node, TimeSpan.FromSeconds(idleSeconds))
            .HasValue.Should().Be(ends);
        ending.FindShorterTimeouts().Any().Should().Be(beforeMs != afterMs);
    }

    [Theory]
    [InlineData(80, 1, true)]
    [InlineData(81, 1, false)]
    [InlineData(80, 9, false)]
    public void Ending_FlowOfNoServiceOrNode_HasEndedBefore(int port, ushort node, bool ends)
    {
        EditedCluster edited = new([Web]);

        edited.Do(new RemoveService("web"));

        new EndingConnections(edited.Before, edited.State).Find(Protocol.Tcp, IPAddress.Loopback, new(Web.Addresses[0], port), new(node))
            .HasValue.Should().Be(ends);
    }
}
