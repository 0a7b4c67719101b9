namespace GaleLb.Cli.Tests;

public sealed class AddressMoveCommandTests : IAsyncLifetime
{
    private const string Move = "PUT /api/v1/addresses/203.0.113.10/holder", Read = "GET /api/v1/addresses";
    private const string Committed = """{"index":43,"outcome":"committed"}""";

    private ReplicaDouble _replica = null!;

    public async Task InitializeAsync() => _replica = (await ReplicaDouble.StartAsync()).Answer(Move, Committed);

    public async Task DisposeAsync() => await _replica.DisposeAsync();

    [Theory]
    [InlineData("203.0.113.10", "10.0.0.2")]
    [InlineData("203.0.113.10", "10.0.0.2:9090")]
    [InlineData("2001:db8::10", "0000000000000012")]
    public async Task Move_ThroughAnElection_WaitsUntilTheReplicaHoldsTheAddress(string address, string replica)
    {
        string path = $"/api/v1/addresses/{address}/holder";
        _replica.Answer($"PUT {path}", Committed).Answer(Read, Held(by: 1, next: 2, address)).Refuse(Read, 503, "No leader", "")
            .Answer(Read, $$"""{"addresses":[{"address":"{{address}}"}]}""").Answer(Read, Held(by: 2, address: address));

        GalectlRun run = await GalectlRun.WithoutPausesAsync("--api", _replica.Url, "addresses", "move", address, replica);

        (run.ExitCode, run.Error).Should().Be((0, ""));
        run.Lines.Should().Equal("committed at index 43", $"{replica} holds {address}");
        _replica.Received.Should().HaveCount(5)
            .And.StartWith(new ReceivedRequest("PUT", path, $$"""{"replica":"{{replica}}"}""", null, "key-1", null));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task Move_ThatEndsAtAnotherReplica_FailsAndNamesIt(int holder)
    {
        _replica.Answer(Read, Held(by: 1, next: 2)).Answer(Read, Held(by: holder));

        GalectlRun run = await MoveAsync();

        run.ExitCode.Should().Be(1);
        run.Error.Should().Contain($"10.0.0.{holder}:9090 holds 203.0.113.10, because 10.0.0.2 did not take it");
    }

    [Theory]
    [InlineData(2, 0, "10.0.0.2 holds 203.0.113.10")]
    [InlineData(3, 1, "10.0.0.3:9090 holds 203.0.113.10, because 10.0.0.2 did not take it")]
    public async Task Move_AssignedButNotTaken_WaitsForTheReplicaThatTakesIt(int taker, int code, string text)
    {
        _replica.Answer(Read, Held(by: 2, isTaken: false)).Answer(Read, Held(by: taker));

        GalectlRun run = await MoveAsync();

        run.ExitCode.Should().Be(code);
        (run.Output + run.Error).Should().Contain(text);
        _replica.Received.Should().HaveCount(3);
    }

    [Fact]
    public async Task Move_ThatDoesNotEnd_GivesUpAndSaysHowToWithdrawIt()
    {
        _replica.Answer(Read, Held(by: 1, next: 2));

        GalectlRun run = await MoveAsync("--within", "2s");

        run.ExitCode.Should().Be(1);
        run.Error.Should().Contain("gave up after 2s").And.Contain("galectl addresses move 203.0.113.10 10.0.0.1:9090");
    }

    [Fact]
    public async Task Move_OfAnAddressThatIsRemovedMeanwhile_Fails()
    {
        _replica.Answer(Read, """{"addresses":[]}""");

        (await MoveAsync()).Error.Should().Contain("203.0.113.10 is no longer an address that moves");
    }

    [Fact]
    public async Task Move_AsJson_PrintsOnlyTheAnswer()
    {
        _replica.Answer(Read, Held(by: 2));

        GalectlRun run = await MoveAsync("-o", "json");

        System.Text.Json.Nodes.JsonNode.Parse(run.Output)!.ToJsonString().Should().Be(Committed);
    }

    [Fact]
    public async Task Move_DryRun_DoesNotWait()
    {
        _replica.Answer($"{Move}?dry_run=true", """{"dry_run":true}""");

        (await MoveAsync("--dry-run")).ExitCode.Should().Be(0);

        _replica.Received.Should().ContainSingle();
    }

    [Fact]
    public async Task Move_WithABadLimit_SendsNothing()
    {
        (await MoveAsync("--within", "soon")).ExitCode.Should().Be(2);

        _replica.Received.Should().BeEmpty();
    }

    private static string Held(int by, int? next = null, string address = "203.0.113.10", bool isTaken = true) => $$"""
        {"addresses":[{"address":"{{address}}","holder":"000000000000001{{by}}","holder_address":"10.0.0.{{by}}:9090",
        "is_taken":{{(isTaken ? "true" : "false")}},"next":{{(next is null ? "null" : $"\"000000000000001{next}\"")}}}]}
        """;

    private Task<GalectlRun> MoveAsync(params string[] options) =>
        GalectlRun.WithoutPausesAsync(["--api", _replica.Url, "addresses", "move", "203.0.113.10", "10.0.0.2", .. options]);
}
