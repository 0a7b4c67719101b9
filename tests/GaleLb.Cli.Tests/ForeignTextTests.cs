using System.Text.Json;

namespace GaleLb.Cli.Tests;

/// <summary>
/// Text from users and nodes is printed safely: it cannot fake a table row, send control sequences to the terminal, or shift other rows.
/// </summary>
public sealed class ForeignTextTests
{
    private const string Forged = "disk\n2026-12-20 01:02:03Z       99  node_removed             node-2               ordered\e[2J\u202e";
    private const string Shown = @"disk\n2026-12-20 01:02:03Z       99  node_removed             node-2               ordered\x1b[2J\u202e";

    [Theory]
    [InlineData(
        "events",
        """{"events":[{"index":7,"log_time_ms":1,"time":null,"kind":"clients_blocked","subject":"192.0.2.0/24","origin":"rest","text":FORGED}]}""", 1)]
    [InlineData("blocks", """{"total":1,"blocks":[{"cidr":"192.0.2.0/24","reason":FORGED,"packets":1}]}""", 4)]
    [InlineData("nodes", """{"nodes":[{"id":"node-1","state":"down","reason":FORGED}]}""", 2)]
    [InlineData("nodes node-1", """{"id":"node-1","state":"down","reason":FORGED}""", 14)]
    [InlineData("blacklist", """{"blacklist":[{"id":"node-1","node":"node-1","reason":FORGED,"ms_left":1,"index":3}]}""", 2)]
    public async Task Read_AForgedReason_StaysOnItsLineAndKeepsItsValueAsJson(string command, string answer, int linesMax)
    {
        string query = command.StartsWith("nodes", StringComparison.Ordinal) ? "?open=true" : "";
        string body = answer.Replace("FORGED", JsonSerializer.Serialize(Forged), StringComparison.Ordinal);
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync())
            .Answer("GET /api/v1/" + (command == "events" ? "events?after=0" : command.Replace(' ', '/') + query), body);

        GalectlRun run = await GalectlRun.OfAsync(["--api", replica.Url, .. command.Split(' ')]);
        GalectlRun json = await GalectlRun.OfAsync(["--api", replica.Url, "-o", "json", .. command.Split(' ')]);

        run.Output.Should().Contain(Shown).And.NotContain("\e").And.NotContain("\u202e");
        run.Lines.Count.Should().BeInRange(1, linesMax);
        json.Output.Should().NotContain("\e").And.NotContain("\u202e");
        using JsonDocument parsed = JsonDocument.Parse(json.Output);
        Texts(parsed.RootElement).Should().Contain(Forged);
    }

    [Fact]
    public async Task Write_RefusedWithForeignText_IndentsTheirLines()
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync()).Answer(
            "POST /api/v1/nodes/node-1/drain", """{"title":"Refused","detail":"one\ncommitted at index 7\u001b[2J"}""", 409);

        GalectlRun run = await GalectlRun.OfAsync("--api", replica.Url, "node", "drain", "node-1");

        run.Error.Should().Be("galectl: Refused: one\n  committed at index 7\\x1b[2J\n");
    }

    [Fact]
    public async Task Table_WithAVeryLongWord_KeepsTheOtherRowsNarrow()
    {
        string word = new('x', 1_000);
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync()).Answer(
            "GET /api/v1/blocks",
            $$"""{"blocks":[{"cidr":"192.0.2.0/24","reason":"{{word}}","packets":1},{"cidr":"198.51.100.0/24","reason":"noise","packets":2}]}""");

        GalectlRun run = await GalectlRun.OfAsync("--api", replica.Url, "blocks");

        run.Output.Should().Contain(word);
        run.Output.Split('\n').Where(line => !line.Contains(word, StringComparison.Ordinal)).Should().OnlyContain(line => line.Length < 80);
    }

    private static IEnumerable<string> Texts(JsonElement element) => element.ValueKind switch
    {
        JsonValueKind.String => [element.GetString()!],
        JsonValueKind.Array => element.EnumerateArray().SelectMany(Texts),
        JsonValueKind.Object => element.EnumerateObject().SelectMany(p => Texts(p.Value)),
        _ => [],
    };
}
