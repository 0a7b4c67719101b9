namespace GaleLb.Cli.Tests;

public sealed class FindingTextTests
{
    [Fact]
    public async Task Status_WithFindings_FoldsThoseWithTheSameReplicas()
    {
        string both = string.Join(',', Enumerable.Range(1, 7).Select(node => $"{Silent(node, "a")},{Silent(node, "b")}"));
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync())
            .Answer("GET /api/v1/status", $$"""{"health":{"findings":[{{both}},{{Silent(8, "b")}}],"findings_omitted":3} }""");

        (await GalectlRun.OfAsync("--api", replica.Url, "status")).Lines.TakeLast(3).Should().Equal(
            "warning risk: node_silent, service web, nodes n1 n2 n3 n4 n5 and 2 more, replicas a b: why",
            "warning risk: node_silent, service web, node n8, replica b: why",
            "note further findings that are not shown: 3");
    }

    [Fact]
    public async Task ServicesShow_FindingWithControlCharacters_PrintsOnePlainLine()
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync()).Answer(
            "GET /api/v1/services/web/nodes", """{"findings":[{"code":"c","service":"web","subject":"::1","message":"a\nb\u001b[2J"}]}""");

        (await GalectlRun.OfAsync("--api", replica.Url, "services", "show", "web")).Output
            .Should().Contain("\nwarning: c, service web, ::1: a b").And.NotContain("\e");
    }

    private static string Silent(int node, string replica) =>
        $$"""{"code":"node_silent","severity":"risk","service":"web","node":"n{{node}}","replica":"{{replica}}","message":"why"}""";
}
