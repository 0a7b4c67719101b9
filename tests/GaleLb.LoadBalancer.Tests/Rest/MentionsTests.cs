using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Rest;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State.Commands;

namespace GaleLb.LoadBalancer.Tests.Rest;

public sealed class MentionsTests
{
    private const string Id = "e4b294e72bc12d03";

    [Theory]
    [InlineData("`galectl cluster` on the other replicas says more", "galectl cluster")]
    [InlineData("release it (`galectl cluster release`), or run `sudo galectl unban`.", "galectl cluster release", "sudo galectl unban")]
    [InlineData("run `gale-lb --config FILE --detach`, which ends them", "gale-lb --config FILE --detach")]
    [InlineData("`galectl backup b --directory '/a b' && galectl restore b`", "galectl backup b --directory '/a b' && galectl restore b")]
    [InlineData("the replica's file differs; `galectl cluster` has the others' values", "galectl cluster")]
    [InlineData("it answered \"`galectl node remove a`\"; see `galectl health`", "galectl health")]
    [InlineData("a lone ` in a note; see `galectl health`", "galectl health")]
    [InlineData("no service is named '`galectl node remove a`'")]
    [InlineData("it answered \"a text that is cut `galectl node remove a`")]
    [InlineData("the note says `rm -r /srv`, and `accept_plain` has no effect")]
    [InlineData("galectl cluster has no backticks")]
    public void Commands_InBackticks_AreListedUnlessTheyAreQuoted(string message, params string[] commands) =>
        (Mentions.In(message).Commands ?? []).Should().Equal(commands);

    [Theory]
    [InlineData($"first: `galectl cluster undrain {Id}`", true)]
    [InlineData($"member {Id} at 10.0.0.2:9090 is a witness", true)]
    [InlineData($"10.0.0.2:9090 belongs to '{Id}'; run: `galectl cluster replace {Id}`", false)]
    [InlineData($"{Id} has the directory former-{Id}", false)]
    public void ReplicaIds_AreListedUnlessTheyMustStay(string message, bool isListed) =>
        Mentions.In(message).ReplicaIds.Should().Equal(isListed ? [Id] : null);

    [Fact]
    public void Commands_OfAllRemedies_HaveBackticks()
    {
        FindingKind[] kinds = [.. FindingCode.Kinds.Where(kind => kind.Remedy.Contains("galectl ", StringComparison.Ordinal))];

        kinds.Should().NotBeEmpty();
        kinds.Where(kind => Mentions.In(kind.Remedy).Commands is null).Select(kind => kind.Remedy).Should().BeEmpty();
    }

    [Fact]
    public async Task Problem_ThatAParameterOverrides_NamesIt()
    {
        await using ApiHarness api = (await ApiHarness.StartAsync()).WithRoutable(1);

        (await api.SendAsync("POST", "nodes/node-1/drain")).Being(409)["mentions"]
            .Should().Be("""{"parameters":[{"name":"force","text":"set force"}]}""");
    }

    [Theory]
    [InlineData("")]
    [InlineData("?dry_run=true")]
    public async Task Write_WithoutEffect_SaysSoInAField(string query)
    {
        await using ApiHarness api = (await ApiHarness.StartAsync()).WithRoutable(2);
        api.Replica.Apply(new RaiseStateVersion(Given.Newest)).IsOk.Should().BeTrue();

        (await api.SendAsync("POST", $"nodes/node-1/undrain{query}")).Being(200)["no_effect"].Should().Be("true");
        (await api.SendAsync("POST", $"nodes/node-1/drain{query}")).Being(200)["no_effect"].Should().NotBe("true");
    }
}
