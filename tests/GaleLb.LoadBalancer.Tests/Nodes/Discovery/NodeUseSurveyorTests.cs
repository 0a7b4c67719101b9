using GaleLb.LoadBalancer.Nodes.Discovery;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Nodes.Discovery;

public sealed class NodeUseSurveyorTests
{
    [Fact]
    public async Task Survey_ReplicasOfTwoReleasesAndAMissingOne_DistinguishesThem()
    {
        await using PeerDouble present = await PeerDouble.StartAsync(new MemberId(0x22));
        await using PeerDouble earlier = await PeerDouble.StartAsync(new MemberId(0x33));
        present.Use = new NodeUseList { Nodes = { new NodeUse { Node = "db", Connections = true } } };
        await using NodeSide side = await NodeSide.LinkedToAsync(present, earlier);

        UseSurvey survey = await AfterJoiningAsync(present.Id, present.Address);
        survey.Replicas.Select(nodes => nodes.GetValueOrDefault("db")?.Connections).Should().Equal(true, null);
        (survey.HasEarlierRelease, survey.IsIncomplete).Should().Be((false, false));
        survey = await AfterJoiningAsync(earlier.Id, earlier.Address);
        (survey.HasEarlierRelease, survey.IsIncomplete).Should().Be((true, false));
        (await AfterJoiningAsync(new MemberId(0x44), "10.98.2.4:9090")).IsIncomplete.Should().BeTrue();

        Task<UseSurvey> AfterJoiningAsync(MemberId id, string address)
        {
            side.Replica.Membership = new Membership([.. side.Replica.Membership.Members, new Member(id, address, MemberRole.Voter)]);
            side.Time.Advance(TimeSpan.FromSeconds(5));
            return side.NodeUse.SurveyAsync(CancellationToken.None);
        }
    }
}
