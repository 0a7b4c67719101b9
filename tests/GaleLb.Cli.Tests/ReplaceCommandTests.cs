namespace GaleLb.Cli.Tests;

/// <summary>
/// Tests <c>galectl cluster replace</c>, which sends two write requests. It sends the first one only if a replica is waiting to be
/// admitted.
/// </summary>
public sealed class ReplaceCommandTests
{
    private const string Gone = """{"index":43,"outcome":"committed","detail":"a1 at 10.0.0.1:9090 is no longer a member"}""";
    private const string Learns = """{"index":44,"outcome":"committed","detail":"d4 was added, and votes once it has received the log"}""";

    [Theory]
    [InlineData("a1")]
    [InlineData("10.0.0.1")]
    [InlineData("10.0.0.1:9090")]
    public async Task Replace_WhoseAddressAnotherReplicaHas_RemovesAndAdmits(string name)
    {
        await using ReplicaDouble replica = (await StartAsync("refused", "10.0.0.1:9090"))
            .Answer("DELETE /api/v1/cluster/members/a1", Gone).Answer("POST /api/v1/cluster/members", Learns);

        GalectlRun run = await GalectlRun.OfAsync("--api", replica.Url, "cluster", "replace", name);

        run.Error.Should().BeEmpty();
        run.ExitCode.Should().Be(0);
        run.Lines.Should().Equal(
            "committed at index 43: a1 at 10.0.0.1:9090 is no longer a member",
            "committed at index 44: d4 was added, and votes once it has received the log");
        replica.Received.Select(r => $"{r.Method} {r.PathAndQuery} {r.Body}".TrimEnd()).Should().Equal(
            "GET /api/v1/cluster", "DELETE /api/v1/cluster/members/a1", """POST /api/v1/cluster/members {"address":"10.0.0.1:9090"}""");
    }

    /// <summary>With the same idempotency key, the second request would be rejected, and the cluster would lack one member.</summary>
    [Fact]
    public async Task Replace_UnderAKey_GivesEachRequestItsOwn()
    {
        await using ReplicaDouble replica = (await StartAsync("refused", "10.0.0.1:9090"))
            .Answer("DELETE /api/v1/cluster/members/a1", Gone).Answer("POST /api/v1/cluster/members", Learns);

        (await GalectlRun.OfAsync("--api", replica.Url, "cluster", "replace", "a1", "--idempotency-key", "K")).ExitCode.Should().Be(0);

        replica.Received.Select(r => r.IdempotencyKey).Should().Equal(null, "K-remove", "K-add");
    }

    /// <summary>
    /// Members do not accept connections from an unlisted address, so they cannot report whether a replica is waiting there.
    /// </summary>
    [Fact]
    public async Task Replace_AtAnotherAddress_AsksWhoIsThereBeforeItRemoves()
    {
        await using ReplicaDouble replica = (await StartAsync("refused", "10.0.0.5:9090"))
            .Answer("POST /api/v1/cluster/members?dry_run=true", """{"dry_run":true,"outcome":"would_commit","applied_index":42}""")
            .Answer("DELETE /api/v1/cluster/members/a1", Gone).Answer("POST /api/v1/cluster/members", Learns);

        (await GalectlRun.OfAsync("--api", replica.Url, "cluster", "replace", "a1", "10.0.0.9:9090")).ExitCode.Should().Be(0);

        replica.Received.Select(r => r.Method).Should().Equal("GET", "POST", "DELETE", "POST");
        replica.Received[^1].Body.Should().Be("""{"address":"10.0.0.9:9090"}""");
    }

    [Fact]
    public async Task Replace_AtAnotherAddressWhereNobodyIs_RemovesNobody()
    {
        await using ReplicaDouble replica = (await StartAsync("refused", "10.0.0.5:9090"))
            .Refuse(
                "POST /api/v1/cluster/members?dry_run=true", 409, "Conflict", "the replica at 10.0.0.9:9090 cannot be added: Unavailable");

        GalectlRun run = await GalectlRun.OfAsync("--api", replica.Url, "cluster", "replace", "a1", "10.0.0.9:9090");

        run.ExitCode.Should().Be(1);
        run.Error.Should().Contain("the replica at 10.0.0.9:9090 cannot be added");
        replica.Received.Should().HaveCount(2);
    }

    [Fact]
    public async Task Replace_ByTheIdOfAMemberThatStillCountsAsReachable_RemovesAndAdmits()
    {
        await using ReplicaDouble replica = (await StartAsync("refused", "10.0.0.2:9090"))
            .Answer("DELETE /api/v1/cluster/members/b2", Gone).Answer("POST /api/v1/cluster/members", Learns);

        (await GalectlRun.OfAsync("--api", replica.Url, "cluster", "replace", "b2")).ExitCode.Should().Be(0);

        replica.Received.Should().HaveCount(3);
    }

    [Fact]
    public async Task Replace_WhileNobodyWaitsThere_RemovesNobody()
    {
        await using ReplicaDouble replica = await StartAsync("waiting", "10.0.0.9:9090");

        GalectlRun run = await GalectlRun.OfAsync("--api", replica.Url, "cluster", "replace", "a1");

        run.ExitCode.Should().Be(1);
        run.Error.Should().Contain("no empty replica waits at 10.0.0.1:9090: start one there with an empty data_directory");
        replica.Received.Should().ContainSingle();
    }

    [Theory]
    [InlineData("10.0.0.2", "needs no replacement")]
    [InlineData("10.0.0.2:9090 --force", "needs no replacement")]
    [InlineData("10.0.0.2 10.0.0.2:9090 --force", "needs no replacement")]
    [InlineData("10.0.0.1 --force", "unless the member is already replaced")]
    [InlineData("10.0.0.3 --force", "galectl cluster add")]
    public async Task Replace_RepeatedByAddress_RemovesNobody(string arguments, string error)
    {
        await using ReplicaDouble replica = await StartAsync("refused", "10.0.0.2:9090");

        GalectlRun run = await GalectlRun.OfAsync(["--api", replica.Url, "cluster", "replace", .. arguments.Split(' ')]);

        run.ExitCode.Should().Be(1);
        run.Error.Should().Contain(error).And.NotContain("--force");
        replica.Received.Should().ContainSingle();
    }

    [Fact]
    public async Task Replace_OfNoMember_SaysHowToAdmit()
    {
        await using ReplicaDouble replica = await StartAsync("waiting", "10.0.0.9:9090");

        GalectlRun run = await GalectlRun.OfAsync("--api", replica.Url, "cluster", "replace", "c3", "10.0.0.9:9090");

        run.ExitCode.Should().Be(1);
        run.Error.Should().Contain("no member has the id c3").And.Contain("galectl cluster add");
        replica.Received.Should().ContainSingle();
    }

    [Fact]
    public async Task Replace_DryRun_AdmitsNobody()
    {
        await using ReplicaDouble replica = (await StartAsync("refused", "10.0.0.1:9090")).Answer(
            "DELETE /api/v1/cluster/members/a1?dry_run=true",
            """{"dry_run":true,"outcome":"would_commit","applied_index":42,"detail":"a1 at 10.0.0.1:9090 would no longer be a member","services":[]}""");

        GalectlRun run = await GalectlRun.OfAsync("--api", replica.Url, "cluster", "replace", "a1", "--dry-run");

        run.ExitCode.Should().Be(0);
        replica.Received.Should().HaveCount(2);
    }

    [Fact]
    public async Task Replace_NotAdmittedAfterTheRemoval_SaysHowToGoOn()
    {
        await using ReplicaDouble replica = (await StartAsync("refused", "10.0.0.1:9090"))
            .Answer("DELETE /api/v1/cluster/members/a1", Gone)
            .Refuse("POST /api/v1/cluster/members", 409, "Conflict", "another membership change is in progress");

        GalectlRun run = await GalectlRun.OfAsync("--api", replica.Url, "cluster", "replace", "a1");

        run.ExitCode.Should().Be(1);
        run.Error.Should().Contain("member a1 was removed, but 10.0.0.1:9090 was not added")
            .And.Contain("another membership change").And.Contain("galectl cluster add 10.0.0.1:9090");
    }

    /// <summary>The dry run of the admission succeeds at this address, because a member already has it.</summary>
    [Fact]
    public async Task Replace_AtAnotherMembersAddress_RemovesNobody()
    {
        await using ReplicaDouble replica = await StartAsync("waiting", "10.0.0.9:9090");

        GalectlRun run = await GalectlRun.OfAsync("--api", replica.Url, "cluster", "replace", "a1", "10.0.0.2:9090");

        run.ExitCode.Should().Be(1);
        run.Error.Should().Contain("the address 10.0.0.2:9090 belongs to member b2; nothing was removed");
        replica.Received.Should().ContainSingle();
    }

    [Theory]
    [InlineData("""{"id":"a1","address":"10.0.0.1:9090"}""")]
    [InlineData("""{"id":"b2","address":"10.0.0.2:9090"}""")]
    public async Task Replace_OnlyTheMemberItselfOrAReplicaElsewhereIsRefused_RemovesNobody(string refused)
    {
        GalectlRun run = await GalectlRun.WithAnswerAsync(
            "cluster replace a1", "GET cluster", $$"""{"members":[{"id":"a1","address":"10.0.0.1:9090"}],"refused":[{{refused}}]}""");

        run.Error.Should().StartWith("galectl: no empty replica waits at 10.0.0.1:9090");
    }

    /// <summary>
    /// Starts a cluster of a1 at 10.0.0.1 and b2 at 10.0.0.2. A third replica, d4, waits for admission or is rejected at the given address.
    /// </summary>
    private static async Task<ReplicaDouble> StartAsync(string listed, string address) => (await ReplicaDouble.StartAsync()).Answer(
        "GET /api/v1/cluster",
        $$"""
        {"cluster_id":"1","leader":"b2","term":3,"members":[
          {"id":"a1","address":"10.0.0.1:9090","role":"voter","reachable":false},{"id":"b2","address":"10.0.0.2:9090","role":"voter","reachable":true}],
         "{{listed}}":[{"id":"d4","address":"{{address}}","reason":"","differences":[]}],"digests_agree":true}
        """);
}
