namespace GaleLb.Cli.Tests;

/// <summary>Tests the commands that find a client which floods a service, and show what its block drops.</summary>
public sealed class AbusiveClientTests
{
    private const string Blocks = """
        {"applied_index":9,"total":1,"counted_by":[{"address":"10.0.0.1:9090"},{"address":"10.0.0.2:9090","missing":"does not answer"}],
         "blocks":[{"cidr":"203.0.113.9/32","reason":"flood","ms_left":600000,"until":"2026-01-02T03:04:05+00:00","packets":0,"bytes":0,
                    "cluster_packets":32,"cluster_bytes":2048,"index":8}]}
        """;

    [Fact]
    public async Task Top_OnlyShortConnections_NamesTheirClient()
    {
        const string top = """
            {"recent":{"connections":5000,"clients":[{"name":"203.0.113.9","connections":4000}],
                       "services":[{"name":"web","connections":5000}]}}
            """;

        (await GalectlRun.WithAnswerAsync("conntrack --top", "GET connections/top", top)).Lines.Should().Equal(
            "no open connections", "CLIENT RECENT SHARE", "203.0.113.9 4000 80.00 %", "SERVICE RECENT SHARE", "web 5000 100.00 %",
            "recent connections, ended or half-open: 5000");
    }

    [Fact]
    public async Task Blocks_InAPipe_KeepTheirColumnsAndCountAllReplicas()
    {
        GalectlRun run = await GalectlRun.WithAnswerAsync("blocks", "GET blocks", Blocks);

        run.Lines.Should().Equal(
            "applied index 9", "total 1", "blocks", "CIDR REASON TIME LEFT UNTIL PACKETS BYTES INDEX",
            "203.0.113.9/32 flood 10m 2026-01-02T03:04:05+00:00 32 2048 8");
        run.Error.Should().Be("without replica 10.0.0.2:9090, which does not answer\n");
    }

    [Fact]
    public async Task Blocks_OnATerminal_HaveUnits() =>
        (await GalectlRun.OnATerminalAsync("blocks", "blocks", Blocks, columns: 80)).Lines.Should().Equal(
            "CIDR TIME LEFT PACKETS BYTES REASON", "203.0.113.9/32 10m 32 2.0 KiB flood",
            "without replica 10.0.0.2:9090, which does not answer");
}
