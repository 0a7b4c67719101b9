using System.Net;
using GaleLb.State.Access;
using GaleLb.State.Backups;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Rules;
using GaleLb.State.Snapshots;

namespace GaleLb.State.Tests.Rules;

public sealed class JoinRulesTests
{
    private const long ValidityMs = 60_000;

    private static readonly TokenRecord A = new("a", TokenRecord.JoinRole, "key", "digest-a"), B = A with { Name = "b", Digest = "other" };
    private static readonly Invitation Second = new("10.0.0.2:9090", new MemberId(7), IPAddress.Parse("10.0.0.52"));
    private static readonly Invitation Third = new("10.0.0.3:9090", MemberId.None, Source: null);

    private readonly Cluster _cluster = Invited();

    [Fact]
    public void Token_WorksOnce()
    {
        _cluster.Apply(new InviteReplica(Second, A)).IsOk.Should().BeTrue();

        _cluster.Apply(new InviteReplica(Third, A)).Message.Should().Contain("galectl invite");

        ClusterState stored = StateSnapshotCodec.Decode(StateSnapshotCodec.Encode(_cluster.State));
        stored.Invitations.Should().Equal(Second);
        stored.Access.Tokens.Keys.Should().Equal("b");
        stored.TokenExpiries.Should().Equal(_cluster.State.TokenExpiries).And.ContainSingle();
    }

    [Theory]
    [InlineData(ValidityMs - 1, true)]
    [InlineData(ValidityMs, false)]
    public void Token_WorksUntilItExpires(long waitMs, bool works) =>
        _cluster.Wait(waitMs).Apply(new InviteReplica(Second, B)).IsOk.Should().Be(works);

    [Theory]
    [InlineData(ValidityMs - 1, true)]
    [InlineData(ValidityMs, false)]
    public void Token_AfterTheRestoreOfAnOlderCluster_KeepsItsValidity(long waitMs, bool works)
    {
        _cluster.Apply(RestoreState.Of(Cluster.Bootstrapped().Wait(10 * ValidityMs).WithRoutable(1).State, force: true));

        JoinRules.HasExpired(_cluster.State, B.Name, _cluster.State.LogTime.Plus(waitMs)).Should().Be(!works);
    }

    [Fact]
    public void Token_AfterARecovery_IsGone() =>
        RecoveredCluster.Continue(_cluster.State, new ClusterId(9), default, wallTimeMs: 0, "test").Access.Tokens.Should().BeEmpty();

    [Fact]
    public void Token_RevokedOrOfAnotherDigestOrRole_DoesNotWork()
    {
        TokenRecord ofOperator = new("c", TokenRecord.OperatorRole, "key", "digest");
        _cluster.Apply(new AddToken(ofOperator));
        _cluster.Apply(new RevokeToken("a")).IsOk.Should().BeTrue();

        foreach (TokenRecord token in new[] { A, B with { Digest = "wrong" }, ofOperator })
            _cluster.Apply(new InviteReplica(Second, token)).IsOk.Should().BeFalse();

        _cluster.State.Invitations.Should().BeEmpty();
        _cluster.State.Access.HasRevoked.Should().BeFalse("a restore may still bring the tokens of nodes");
    }

    [Theory]
    [InlineData("10.0.0.3", 0, null, "address")]
    [InlineData("10.0.0.3:9090", 0, "10.0.0.52", "source_address")]
    [InlineData("10.0.0.3:9090", 7, null, "replace")]
    public void Invite_ThatConflicts_KeepsItsToken(string address, ulong replaces, string? source, string field)
    {
        _cluster.Apply(new InviteReplica(Second, A));

        _cluster.Apply(new InviteReplica(new(address, new MemberId(replaces), source is null ? null : IPAddress.Parse(source)), B))
            .Field.Should().Be(field);

        _cluster.Apply(new InviteReplica(Third, B)).IsOk.Should().BeTrue();
    }

    [Fact]
    public void Invite_OfTheSameAddress_ReplacesTheEarlierOneWhoseEndIsThenIgnored()
    {
        Invitation again = Second with { Source = null };
        _cluster.Apply(new InviteReplica(Second, A));
        _cluster.Apply(new InviteReplica(again, B));

        _cluster.Apply(new EndInvitation(Second));
        _cluster.State.Invitations.Should().Equal(again);
        _cluster.Apply(new EndInvitation(again));
        _cluster.State.Invitations.Should().BeEmpty();
    }

    [Theory]
    [InlineData(false, TokenRecord.JoinRole, 1, "list its replicas")]
    [InlineData(true, TokenRecord.OperatorRole, 1, "expected join")]
    [InlineData(true, TokenRecord.JoinRole, 0, "at most 7 days")]
    [InlineData(true, TokenRecord.JoinRole, TokenExpiry.ValidityMaxMs + 1, "at most 7 days")]
    public void Add_Unfit_IsRefused(bool isMachineOnly, string role, long validityMs, string words)
    {
        _cluster.Apply(new SetMachineOnly(isMachineOnly));

        _cluster.Apply(new AddJoinToken(A with { Name = "c", Role = role }, validityMs)).Message.Should().Contain(words);

        _cluster.State.Access.Tokens.Keys.Should().Equal("a", "b");
    }

    [Fact]
    public void Backup_HasNeitherTokensForJoiningNorInvitations()
    {
        _cluster.Apply(new InviteReplica(Second, A));

        ClusterState saved = Backup.Decode(new Backup(_cluster.State, CreatedAtMs: 0).Encode()).State;

        (saved.Access.Tokens.Count, saved.TokenExpiries.Length, saved.Invitations.Length).Should().Be((0, 0, 0));
    }

    [Fact]
    public void Restore_IntoAClusterThatMachinesHaveOnlyJoined_NeedsNoForce()
    {
        _cluster.Apply(new CommandEnvelope(new AddJoinToken(A with { Name = "c" }, ValidityMs)) { Origin = Cluster.Rest });
        _cluster.Apply(new CommandEnvelope(new InviteReplica(Second, A)) { Origin = Cluster.Rest });
        ClusterState saved = Cluster.BootstrappedAt(StateVersions.JoinTokens).State with { ClusterId = new ClusterId(0xBAC) };

        _cluster.Apply(RestoreState.Of(saved, force: false)).IsOk.Should().BeTrue();

        _cluster.State.Invitations.Should().Equal(Second);
    }

    private static Cluster Invited()
    {
        Cluster cluster = Cluster.BootstrappedAt(StateVersions.JoinTokens);
        Command[] commands = [new SetMachineOnly(IsOn: true), new AddJoinToken(A, ValidityMs), new AddJoinToken(B, ValidityMs)];
        Array.ForEach(commands, command => cluster.Apply(command).IsOk.Should().BeTrue());
        return cluster;
    }
}
