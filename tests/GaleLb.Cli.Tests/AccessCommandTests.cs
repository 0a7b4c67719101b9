using GaleLb.Executable;

namespace GaleLb.Cli.Tests;

public sealed class AccessCommandTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("galelb-key-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task Key_IsSecretAndNeverOverwritten()
    {
        string path = $"{_folder}/new/cluster.key";
        GalectlRun created = await GalectlRun.OfAsync("key", "create", path);

        (await GalectlRun.OfAsync("key", "create", path)).Error.Should().Contain("is not overwritten");

        GalectlRun shown = await GalectlRun.OfAsync("key", "show", path);
        created.Output.Should().Contain(shown.Lines[0]);
        shown.Output.Should().Contain("BEGIN CERTIFICATE").And.NotContain("PRIVATE");
        new FileInfo(path).UnixFileMode.Should().Be(UnixFileMode.UserRead | UnixFileMode.UserWrite);
    }

    [Theory]
    [InlineData(true, 0, "")]
    [InlineData(false, 0, "is not signed by the authority in the token")]
    [InlineData(true, 9, "the token is damaged")]
    public async Task Token_IsSentOnlyToAReplicaOfItsKey(bool isSameKey, int cut, string error)
    {
        ClusterKey key = new(ClusterKey.Create());
        await using ReplicaDouble replica = await ReplicaDouble.StartAsync((isSameKey ? key : new(ClusterKey.Create())).Issue([]));
        replica.Answer("GET /api/v1/tokens", """{"tokens":[{"name":"web","role":"node","key":"k","nodes":3}]}""");
        await File.WriteAllTextAsync($"{_folder}/token", ClusterToken.Create("a", key.Authority)[..^cut]);

        GalectlRun run = await GalectlRun.OfAsync("--api", replica.Url, "--token-file", $"{_folder}/token", "tokens");

        (run.Output + run.Error).Should().Match(error.Length == 0 ? "*web*k*3*node*" : $"*{error}*");
        replica.Received.Should().HaveCount(error.Length == 0 ? 1 : 0);
    }

    [Fact]
    public async Task Token_OnLoopback_NeedsNoTls()
    {
        await using ReplicaDouble replica = await ReplicaDouble.StartAsync();
        replica.Answer("GET /api/v1/tokens", """{"tokens":[]}""");
        await File.WriteAllTextAsync($"{_folder}/token", ClusterToken.Create("a", new ClusterKey(ClusterKey.Create()).Authority));

        GalectlRun run = await GalectlRun.OfAsync("--api", replica.Url, "--token-file", $"{_folder}/token", "tokens");

        run.Output.Should().StartWith("no tokens");
    }

    [Fact]
    public void Token_DamagedAtItsBeginning_DoesNotPassForOneOfAFile()
    {
        string token = ClusterToken.Create("a", new ClusterKey(ClusterKey.Create()).Authority);

        foreach (string damaged in (string[])[$"\"{token}\"", token[1..], $"Bearer {token}"])
            damaged.Invoking(text => ClusterToken.AuthorityOf(text, "file")).Should().Throw<InvalidDataException>();
        ClusterToken.AuthorityOf("of.a.file", "file").Should().BeNull();
    }

    [Fact]
    public async Task Create_OnAReplica_SendsTheLocalTokenAndPrintsOnlyTheNewOne()
    {
        await using ReplicaDouble replica = await ReplicaDouble.StartAsync();
        replica.Answer("POST /api/v1/tokens?wait=applied&timeout=2s", """{"token":"new"}""");
        (await RunAsync("local")).Error.Should().Contain("gale-admin");
        await File.WriteAllTextAsync(LocalToken.PathOf(_folder, new Uri(replica.Url).Port), "secret");

        (await RunAsync("local")).Output.Should().Be("secret\n");
        (await RunAsync("create", "a", "group:shop", "pools:p")).Output.Should().Be("new\n");
        (await RunAsync("revoke", "../a")).ExitCode.Should().Be(2);

        replica.Received.Select(request => (request.Authorization, request.Body))
            .Should().Equal(("Bearer secret", """{"name":"a","role":"group:shop pools:p"}"""));

        Task<GalectlRun> RunAsync(params string[] words) => GalectlRun.OfAsync(
            new Dictionary<string, string> { ["GALE_RUNTIME_DIRECTORY"] = _folder }, false, ["--api", replica.Url, "tokens", .. words]);
    }
}
