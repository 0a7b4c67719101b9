namespace GaleLb.Cli.Tests;

/// <summary>Tests what a terminal of 80 columns shows, and that pipes keep their format.</summary>
public sealed class TerminalTests
{
    private const string One = "9f2c41d07be3a815", Two = "e4b294e72bc12d03";
    private const string Sentence = "This sentence is so long that no terminal of eighty columns can show all of its words in one line.";

    private const string Status = $$"""
        {"replica":{"id":"{{One}}","address":"10.0.0.1:9090"},
         "health":{"state":"ok","summary":"{{Sentence}}","findings":[
           {"code":"replica_drained","severity":"note","message":"{{Sentence}} To put it back: galectl cluster undrain {{Two}}",
            "mentions":{"commands":["galectl cluster undrain {{Two}}"],"replica_ids":["{{Two}}"]} }]},
         "raft":{"role":"leader","leader_contact":true} }
        """;

    private const string Cluster = $$"""
        {"leader":"{{One}}","digests_agree":true,"members":[
          {"id":"{{One}}","address":"10.0.0.1:9090","role":"leader","reachable":true},
          {"id":"{{Two}}","address":"10.0.0.2:9090","role":"voter","obstacle":"{{Sentence}}"}]}
        """;

    private const string Addresses = $$"""
        {"addresses":[
          {"address":"10.0.0.50","holder":"{{One}}","holder_address":"10.0.0.1:9090","epoch":7,"next":"{{Two}}","services":["web"]},
          {"address":"10.0.0.52","holder":"{{One}}","holder_address":"10.0.0.1:9090","epoch":8,"source_of":"{{Two}}"},
          {"address":"10.0.0.60","floating":"vpn","checks":[{"replica":"10.0.0.1:9090","result":"fails","detail":"{{Sentence}}"}]},
          {"address":"10.9.0.1","services":["routed"]}]}
        """;

    [Theory]
    [InlineData("status", "addresses 10.0.0.1:9090 holds 10.0.0.50")]
    [InlineData("status", "no replica holds 10.0.0.60")]
    [InlineData("top --count 1", "10.0.0.1:9090 holds 10.0.0.50")]
    [InlineData("health", "galectl cluster undrain 10.0.0.2")]
    [InlineData("addresses", "10.0.0.50 10.0.0.1 moving to 10.0.0.2 - web")]
    [InlineData("addresses", "10.0.0.52 10.0.0.1 - - source of 10.0.0.2")]
    [InlineData("cluster", "10.0.0.2:9090 voter no - -")]
    public async Task View_OnATerminal_FitsWithWholeWordsAndWithoutIds(string command, string expected)
    {
        GalectlRun run = await RunAsync(command, 80);

        run.Lines.Should().Contain(expected);
        run.Output.Split('\n').Should().OnlyContain(line => line.Length <= 80);
        string.Join(' ', run.Lines).Should().Contain(Sentence).And.NotContain(One).And.NotContain(Two);
    }

    [Theory]
    [InlineData("status")]
    [InlineData("health")]
    [InlineData("addresses")]
    [InlineData("cluster")]
    public async Task View_InAPipeOrWide_HasIds(string command)
    {
        (await RunAsync(command, columns: null)).Output.Should().Contain(Two).And.Contain(Sentence).And.NotContain(" holds ");
        (await RunAsync($"{command} -o wide", 80)).Output.Should().Contain(Two);
    }

    [Fact]
    public async Task Addresses_TooLongForATable_AreListed()
    {
        const string address = "2001:db8:1111:2222:3333:4444:5555:6666";

        GalectlRun run = await RunAsync("addresses", 80, body => body.Replace("10.0.0.50", address, StringComparison.Ordinal));

        run.Lines.Take(2).Should().Equal($"ADDRESS {address}", "HOLDER 10.0.0.1");
        run.Output.Split('\n').Should().OnlyContain(line => line.Length <= 80);
    }

    [Theory]
    [InlineData("cluster transfer", "unchanged", "unchanged", "10.0.0.2:9090 follows 10.0.0.1\n")]
    [InlineData("cluster transfer", "10.0.0.2:9090", "10.0.0.1:9091", "10.0.0.1:9091 follows 10.0.0.1:9090\n")]
    [InlineData("cluster transfer", Cluster, "broken", "follows " + One)]
    [InlineData("status", Addresses, "broken", "the holders are unknown")]
    [InlineData("status", "true", "false", "last known: 10.0.0.1:9090 holds")]
    public async Task Replicas_WithOtherAnswers_AreNamedAsFarAsKnown(string command, string usual, string other, string expected) =>
        (await RunAsync(command, 80, body => body.Replace(usual, other, StringComparison.Ordinal))).Output.Should().Contain(expected);

    [Fact]
    public async Task Status_AddressesNeedALeader_SaysSoInOneLine()
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync())
            .Answer("GET /api/v1/status", Status.Replace("true", "false", StringComparison.Ordinal))
            .Refuse("GET /api/v1/addresses?consistency=local", 503, "No leader", "A long explanation.");
        using StringWriter output = new(), error = new();
        GalectlEnvironment environment = GalectlRun.EnvironmentOf(new Dictionary<string, string>(), false, output, error);

        GalectlRun run = await GalectlRun.OfAsync(environment with { Columns = 80 }, ["--api", replica.Url, "status"]);

        run.Output.Should().Contain("the holders are unknown without a leader").And.NotContain("A long explanation");
    }

    [Theory]
    [InlineData("galectl backup lost.backup --directory /var/lib/gale-lb/former && galectl restore lost.backup --force --dry-run")]
    [InlineData("/var/lib/gale-lb/" + One)]
    public async Task Health_WithACommandOrPath_ShowsItUnchangedInOneLine(string text)
    {
        GalectlRun run = await RunAsync(
            "health", 30, body => body.Replace($"galectl cluster undrain {Two}", text, StringComparison.Ordinal));

        run.Output.Should().Contain(text).And.NotContain(Sentence);
    }

    [Theory]
    [InlineData(80, "10.0.0.2")]
    [InlineData(null, Two)]
    public async Task Cluster_WithASuccessor_AdvisesTheAddressOnlyOnATerminal(int? columns, string name)
    {
        const string refused = $$"""
            "refused":[{"id":"d4","reason":"a member has its address; run: galectl cluster replace {{Two}}"}],
            "mentions":{"commands":["galectl cluster replace {{Two}}"],"replica_ids":["{{Two}}"]},"members":
            """;

        GalectlRun run = await RunAsync("cluster", columns, body => body.Replace("\"members\":", refused, StringComparison.Ordinal));

        run.Output.Should().Contain($"galectl cluster replace {name}\n");
    }

    [Theory]
    [InlineData("cluster", 80)]
    [InlineData("cluster", null)]
    [InlineData("cluster -o wide", 80)]
    [InlineData("top --count 1", 80)]
    public async Task Replicas_WithNumbersOfDifferentLengths_AreSortedByValue(string command, int? columns)
    {
        GalectlRun run = await RunAsync(command, columns, body => body != Cluster ? body : body
            .Replace("10.0.0.1:", "10.0.0.10:", StringComparison.Ordinal).Replace("10.0.0.2:", "10.0.0.9:", StringComparison.Ordinal));

        run.Output.Should().Match("*10.0.0.9:9090*10.0.0.10:9090*");
    }

    [Fact]
    public async Task Cluster_WithWaitingReplicas_SortsThemByValue()
    {
        const string waiting = """
            "waiting":[{"id":"c3","address":"10.0.0.10:9090","reason":"new"},
                       {"id":"d4","address":"10.0.0.9:9090","reason":"new"}],"members":
            """;

        GalectlRun run = await RunAsync("cluster", 80, body => body.Replace("\"members\":", waiting, StringComparison.Ordinal));

        run.Output.Should().Match("*10.0.0.9:9090*10.0.0.10:9090*");
    }

    private static async Task<GalectlRun> RunAsync(string command, int? columns, Func<string, string>? change = null)
    {
        const string transferred = $$"""
            {"index":9,"outcome":"transferred","detail":"{{Two}} at 10.0.0.2:9090 follows {{One}}",
             "mentions":{"replica_ids":["{{Two}}","{{One}}"]} }
            """;
        change ??= body => body;
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync())
            .Answer("GET /api/v1/status", change(Status)).Answer("GET /api/v1/cluster", change(Cluster))
            .Answer("GET /api/v1/addresses", change(Addresses)).Answer("GET /api/v1/addresses?consistency=local", change(Addresses))
            .Answer("GET /api/v1/nodes?consistency=local", "{}").Answer("GET /api/v1/services?consistency=local", Recorded.Services)
            .Answer("POST /api/v1/cluster/transfer-leadership", change(transferred));
        using StringWriter output = new(), error = new();
        GalectlEnvironment environment = GalectlRun.EnvironmentOf(new Dictionary<string, string>(), false, output, error);

        GalectlRun run = await GalectlRun.OfAsync(environment with { Columns = columns }, ["--api", replica.Url, .. command.Split(' ')]);

        run.ExitCode.Should().Be(0, "{0}", run.Error);
        return run;
    }
}
