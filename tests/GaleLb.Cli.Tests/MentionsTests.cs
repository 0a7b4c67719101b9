namespace GaleLb.Cli.Tests;

/// <summary>Tests that galectl relies on the mentions of a message, whatever its wording is.</summary>
public sealed class MentionsTests
{
    private const string One = "9f2c41d07be3a815", Two = "e4b294e72bc12d03";

    [Fact]
    public async Task Health_WithMentions_FollowsThemAndNoPattern()
    {
        const string status = $$"""
            {"raft":{"leader_contact":true},"health":{"state":"ok","findings":[{"code":"c","severity":"note",
              "message":"Try `newtool wake and start {{Two}}` or ip is one of many words that {{One}} says",
              "mentions":{"commands":["newtool wake and start {{Two}}"],"replica_ids":["{{Two}}"]} }]} }
            """;
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync()).Answer("GET /api/v1/status", status).Answer(
            "GET /api/v1/cluster", $$"""{"members":[{"id":"{{One}}","address":"10.0.0.1:1"},{"id":"{{Two}}","address":"10.0.0.2:1"}]}""");
        using StringWriter output = new(), error = new();
        GalectlEnvironment environment = GalectlRun.EnvironmentOf(new Dictionary<string, string>(), false, output, error);

        GalectlRun run = await GalectlRun.OfAsync(environment with { Columns = 30 }, "--api", replica.Url, "health");

        run.Lines.Skip(1).Should().Equal(
            "note c: Try", "newtool wake and start 10.0.0.2", "or ip is one of many", "words that", $"{One} says");
    }

    [Theory]
    [InlineData("""{"parameters":[{"name":"force","text":"pass force=true"}]}""", "use --force, or set force")]
    [InlineData("""{"parameters":[{"name":"other","text":"pass force=true"}]}""", "pass force=true, or set force")]
    [InlineData("{}", "pass force=true, or set force")]
    public async Task Refusal_NamesTheOptionOfAMentionedParameter(string mentions, string expected)
    {
        string problem = $$"""{"title":"Refused","field":"force","detail":"pass force=true, or set force","mentions":{{mentions}} }""";

        GalectlRun run = await GalectlRun.WithAnswerAsync("node drain a", "POST nodes/a/drain", problem, 409);

        run.Error.Should().Be($"galectl: Refused: {expected}\n");
    }
}
