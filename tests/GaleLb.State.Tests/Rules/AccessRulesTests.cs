using GaleLb.State.Access;
using GaleLb.State.Commands;
using GaleLb.State.Snapshots;

namespace GaleLb.State.Tests.Rules;

public sealed class AccessRulesTests
{
    private readonly Cluster _cluster = With("a", "b");

    [Theory]
    [InlineData("a", CommandOutcome.Conflict)]
    [InlineData("", CommandOutcome.Invalid)]
    [InlineData("..", CommandOutcome.Invalid)]
    public void Add_TakenOrWrongName_ChangesNothing(string name, CommandOutcome outcome)
    {
        AccessState before = _cluster.State.Access;

        _cluster.Apply(new AddToken(new(name, "operator", "key", "other"))).Outcome.Should().Be(outcome);

        _cluster.State.Access.Should().BeSameAs(before);
    }

    [Fact]
    public void Tokens_AtTheLimit_FitASnapshotAndGetNoMore()
    {
        Cluster full = With([.. Enumerable.Range(0, TokenRecord.CountMax).Select(n => $"{n}")]);

        full.Apply(new AddToken(new("more", "node", "key", ""))).Message.Should().StartWith("at most 1024");
        full.Apply(RestoreState.Of(_cluster.State, force: true)).Message.Should().Contain("left out 2 of its tokens");

        StateSnapshotCodec.Decode(StateSnapshotCodec.Encode(full.State)).Access.Should().Be(full.State.Access).And.NotBe(AccessState.Empty);
    }

    [Fact]
    public void Restore_AfterARevocation_RevivesNothingHereOrInALaterCluster()
    {
        RestoreState earlier = RestoreState.Of(_cluster.State, force: true);
        _cluster.Apply(new RevokeToken("a")).IsOk.Should().BeTrue();
        _cluster.Apply(new RevokeToken("a")).Outcome.Should().Be(CommandOutcome.NotFound);
        Cluster later = With("c");
        later.Apply(RestoreState.Of(_cluster.State, force: true)).Message.Should().NotContain("tokens");

        _cluster.Apply(earlier).Message.Should().Contain("left out 1 of its tokens, such as 'a'");
        later.Apply(earlier).IsOk.Should().BeTrue();

        _cluster.State.Access.Tokens.Keys.Should().Equal("b");
        later.State.Access.Tokens.Keys.Should().Equal("b", "c");
    }

    [Fact]
    public void Finish_RevokesTheTokensOfOtherKeys_AndOutlastsARestore()
    {
        _cluster.Apply(new AddToken(new("c", "node", "next", "")));
        RestoreState earlier = RestoreState.Of(_cluster.State, force: true);

        _cluster.Apply(new SetSecuredBy("next"));
        _cluster.Apply(earlier);

        _cluster.Apply(new SetSecuredBy("next")).Message.Should().Be("nothing to change");
        _cluster.Apply(new SetSecuredBy(""));
        _cluster.State.Access.Tokens.Keys.Should().Equal("c");
    }

    private static Cluster With(params string[] tokens)
    {
        Cluster cluster = Cluster.BootstrappedAt(StateVersions.Tokens);
        Array.ForEach(tokens, name => cluster.Apply(new AddToken(new(name, "node", "key", name))).IsOk.Should().BeTrue());
        return cluster;
    }
}
