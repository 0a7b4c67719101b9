using System.Net;
using GaleLb.State.Access;
using GaleLb.State.Commands;
using GaleLb.State.Log;

namespace GaleLb.State.Tests.Rules;

public sealed class InvitationTests
{
    private readonly Cluster _cluster = Cluster.Bootstrapped();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Invite_ReplicasThatShareNothing_WaitTogetherUpToTheLimit(bool areSuccessors)
    {
        Enumerable.Range(1, Invitation.CountMax).Select(Invite).Should().OnlyContain(answer => answer.IsOk);

        Invite(Invitation.CountMax + 1).Message.Should().EndWith("already wait to join");
        Invite(1).IsOk.Should().BeTrue("it replaces its own invitation");

        CommandAnswer Invite(int n) => _cluster.Apply(new InviteReplica(
            areSuccessors
                ? new($"10.0.0.{n}:9090", new MemberId((ulong)n), IPAddress.Parse($"10.0.1.{n}"))
                : new($"10.0.0.{n}:9090", MemberId.None, Source: null),
            Token: null));
    }

    [Fact]
    public void Invite_HostName_IsRefused() =>
        _cluster.Apply(new InviteReplica(new("lb-4:9090", MemberId.None, Source: null), Token: null)).Field.Should().Be("address");
}
