using GaleLb.LoadBalancer.Nodes.Discovery;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Nodes.Discovery;

public sealed class NodeUseSurveyorTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Survey_ReplicaFailsOrIsMissing_IsIncomplete(bool isLinked)
    {
        await using PeerDouble present = await PeerDouble.StartAsync(new MemberId(0x22));
        await using PeerDouble failing = await PeerDouble.StartAsync(new MemberId(0x33));
        present.Use = new NodeUseList { Nodes = { new NodeUse { Node = "db", Connections = true } } };
        await using NodeSide side = await NodeSide.LinkedToAsync(present, failing);

        UseSurvey survey = await AfterJoiningAsync(present.Id, present.Address);
        survey.Replicas.Select(nodes => nodes.GetValueOrDefault("db")?.Connections).Should().Equal(true, null);
        survey.IsIncomplete.Should().BeFalse();
        survey = await (isLinked ? AfterJoiningAsync(failing.Id, failing.Address) : AfterJoiningAsync(new(0x44), "10.98.2.4:9090"));
        survey.IsIncomplete.Should().BeTrue();

        Task<UseSurvey> AfterJoiningAsync(MemberId id, string address)
        {
            side.Replica.Membership = new Membership([.. side.Replica.Membership.Members, new Member(id, address, MemberRole.Voter)]);
            side.Time.Advance(TimeSpan.FromSeconds(5));
            return side.NodeUse.SurveyAsync(CancellationToken.None);
        }
    }
}
