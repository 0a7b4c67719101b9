using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using GaleLb.State.Settings;
using static GaleLb.State.Tests.Settings.EditedCluster;

namespace GaleLb.State.Tests.Settings;

public sealed class ChangeWithdrawalTests
{
    [Theory]
    [InlineData("apply", "", 80)]
    [InlineData("apply", "", 8080)]
    [InlineData("group", "shop", 8080)]
    public void Build_OneOfTwoPendingServices_TakesBackOnlyItsPort(string way, string group, ushort former)
    {
        ServiceDefinition web = Web with { Nodes = List("a"), TargetPort = former, TargetPortSet = true };
        ServiceDefinition db = Db with { Nodes = List("b") };
        EditedCluster edited = new([web, db], way) { Services = [web with { TargetPort = 9 }, db] };
        edited.Cluster.Pass("db");
        NodeDefinition moved = B with { Port = 82 };
        edited.Edit([A, moved, C]);

        edited.Do(new ChangeWithdrawal(edited.State, group, [edited.State.Services["web"]]).Build([], new MemberId(1)));

        edited.State.Services["web"].Definition.PortOn(7).Should().Be(former);
        edited.State.Nodes["b"].Port.Should().Be(moved.Port);
    }

    [Theory]
    [InlineData("apply", "")]
    [InlineData("group", "shop")]
    public void Build_PendingPortOfANode_TakesItBack(string way, string group)
    {
        EditedCluster edited = new([Web], way);
        edited.Edit([A with { Port = 82 }, B, C]);

        edited.Do(new ChangeWithdrawal(edited.State, group, [edited.State.Services["web"]]).Build([], new MemberId(1)));

        edited.State.Nodes.Values.Select(node => node.Definition).Should().Equal(A, B, C);
    }

    [Fact]
    public void Build_FileOfTheMemberHasAnotherPort_KeepsThatOne()
    {
        EditedCluster edited = new([Web]);
        MemberId member = new(1);
        edited.Edit([A with { Port = 83 }, B, C]);
        ClusterSettings next = edited.State.Baseline with { Nodes = [A with { Port = 82 }, B, C] };
        edited.Do(new ApplySettings(next, [new(member, "digest")], Prune: false, Overrides.None));

        Command withdrawal = new ChangeWithdrawal(edited.State, "", [edited.State.Services["web"]]).Build([], member);

        withdrawal.Should().BeOfType<ReloadSettings>().Which.File.Nodes.Should().Equal(A with { Port = 83 }, B, C);
    }
}
