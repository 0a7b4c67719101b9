using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Rest;
using GaleLb.LoadBalancer.Tests.Support;

namespace GaleLb.LoadBalancer.Tests.Rest;

public sealed class MentionsTests
{
    private const string Id = "e4b294e72bc12d03";

    [Theory]
    [InlineData("galectl cluster on the other replicas says more", "galectl cluster")]
    [InlineData("Repair or add a node; galectl services show web has the reasons", "galectl services show web")]
    [InlineData("release it (galectl cluster release), or run galectl unban.", "galectl cluster release", "galectl unban")]
    [InlineData("run `gale-lb --config FILE --detach`, which ends them", "gale-lb --config FILE --detach")]
    [InlineData("waits to be added (galectl cluster add) by root", "galectl cluster add")]
    [InlineData(
        "galectl backup b --directory /d && galectl restore b --force --dry-run. Then more",
        "galectl backup b --directory /d && galectl restore b --force --dry-run")]
    [InlineData("see kubectl -n lb logs lb-1 --previous\n--and more", "kubectl -n lb logs lb-1 --previous")]
    [InlineData("the server answered \"galectl node remove\", and sudo galectl works")]
    public void Commands_InAMessage_EndWithTheirLastArgument(string message, params string[] commands) =>
        (Mentions.In(message).Commands ?? []).Should().Equal(commands);

    [Theory]
    [InlineData($"first: galectl cluster undrain {Id}", true)]
    [InlineData($"{Id} at 10.0.0.2:9090 is a witness", true)]
    [InlineData($"10.0.0.2:9090 belongs to member {Id}; run: galectl cluster replace {Id}", false)]
    [InlineData($"{Id} has the directory former-{Id}", false)]
    public void ReplicaIds_AreListedUnlessTheyMustStay(string message, bool isListed) =>
        Mentions.In(message).ReplicaIds.Should().Equal(isListed ? [Id] : null);

    [Fact]
    public void Commands_OfAllRemedies_AreKnown()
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
}
