namespace GaleLb.Cli.Tests;

/// <summary>Lists of nodes and events on a terminal of 80 columns.</summary>
public sealed class NarrowTerminalTests
{
    private const string Why = "its check has failed because the connection was refused, and it has done so three times in a row";

    private const string Nodes = $$"""
        {"nodes":[{"id":"web-1","address":"10.0.0.11","state":"routable","weight":100},
                  {"id":"web-2","address":"10.0.0.12","state":"down","weight":100,"reason":"{{Why}}"}]}
        """;

    private const string LongNodes = $$"""
        {"nodes":[{"id":"web-1.rack-4.example.com","address":"2001:db8:1234:5678::11","state":"routable","reason":"{{Why}}"}]}
        """;

    private const string Events = $$"""{"events":[{"index":5,"kind":"node_down","subject":"a","text":"Node a is down: {{Why}}"}]}""";

    [Theory]
    [InlineData("nodes", "nodes?open=true", Nodes)]
    [InlineData("nodes", "nodes?open=true", LongNodes)]
    [InlineData("nodes a", "nodes/a?open=true", $$"""{"reason":"{{Why}}"}""")]
    [InlineData("services show s", "services/s/nodes", Nodes)]
    [InlineData("services show s", "services/s/nodes", LongNodes)]
    [InlineData("events", "events?after=0", Events)]
    public async Task Command_WithALongReason_FitsAndShowsAllOfIt(string command, string path, string body)
    {
        GalectlRun run = await GalectlRun.OnATerminalAsync(command, path, body, columns: 80);

        run.Output.Split('\n').Should().OnlyContain(line => line.Length <= 80);
        string.Join(' ', run.Lines).Should().Contain(Why);
        (await GalectlRun.OnATerminalAsync(command, path, body, columns: 250)).Lines.Should().Contain(line => line.EndsWith(Why));
    }

    [Fact]
    public async Task Nodes_ReasonDoesNotFit_KeepTheirRowsAndColumns() =>
        (await GalectlRun.OnATerminalAsync("nodes", "nodes?open=true", Nodes, columns: 80)).Lines.Take(3).Should().Equal(
            "NODE ADDRESS STATE WEIGHT FAILS HEARTBEAT CONNECTIONS",
            "web-1 10.0.0.11 routable 100 0 - -", "web-2 10.0.0.12 down 100 0 - -");

    [Fact]
    public async Task Nodes_WithLongNames_LoseOnlyAsManyColumnsAsNeeded() =>
        (await GalectlRun.OnATerminalAsync("nodes", "nodes?open=true", LongNodes, columns: 83)).Lines[0]
            .Should().Be("NODE ADDRESS STATE WEIGHT CONNECTIONS");
}
