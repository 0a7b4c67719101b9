using System.Security.Cryptography.X509Certificates;
using GaleLb.Platform.Credentials;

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

    [Fact]
    public async Task Certificates_ThatClientsSee_BeginIn1970()
    {
        string path = $"{_folder}/cluster.key", content = ClusterKey.Create();
        await File.WriteAllTextAsync(path, content);
        ClusterKey key = new(content);

        using X509Certificate2 shown = X509Certificate2.CreateFromPem((await GalectlRun.OfAsync("key", "show", path)).Output);
        using X509Certificate2 issued = key.Issue([]);

        shown.NotBefore.ToUniversalTime().Should().Be(DateTime.UnixEpoch);
        issued.NotBefore.ToUniversalTime().Should().Be(DateTime.UnixEpoch);
        (await File.ReadAllTextAsync(path)).Should().Be(content);
        using X509Chain chain = new() { ChainPolicy = OfflineChainPolicy.Trusting([shown]) };
        chain.Build(issued).Should().BeTrue();
    }

    [Fact]
    public async Task Show_EachCopyOfANewKey_PrintsTheAuthority()
    {
        string content = ClusterKey.Create(), one = Write("one.key", content), copy = Write("copy.key", content.ReplaceLineEndings("\r\n"));

        string shown = await ShowAsync(one);

        (await ShowAsync(one), await ShowAsync(copy)).Should().Be((shown, shown));
        X509Certificate2.CreateFromPem(shown).Thumbprint.Should().Be(new ClusterKey(content).Authority.Thumbprint);
    }

    [Fact]
    public async Task Show_KeyOfARelease_PrintsTheAuthorityInItsFile()
    {
        string content = await File.ReadAllTextAsync(ReleasedData.PathOf("test-only.key"));
        ClusterKey key = new(content);
        // The certificates of another key do not count.
        string path = Write("cluster.key", content + ClusterKey.Create());

        GalectlRun run = await GalectlRun.OfAsync("key", "show", path);

        (run.ExitCode, run.Output).Should().Be((0, $"cluster key {key.Id}\n{key.Authority.ExportCertificatePem()}\n"));
        run.Error.Should().Match("note: *1969*galectl key upgrade\n");
    }

    [Fact]
    public async Task Upgrade_KeyOfARelease_AddsOneCertificateAndKeepsTheKey()
    {
        string content = (await File.ReadAllTextAsync(ReleasedData.PathOf("test-only.key"))).TrimEnd();
        string path = Write("cluster.key", content);
        ClusterKey before = new(content);

        (await GalectlRun.OfAsync("key", "upgrade", path)).Output.Should().Contain($"{before.Id} now has its public certificate");
        string shown = await ShowAsync(path), upgraded = await File.ReadAllTextAsync(path);
        (await GalectlRun.OfAsync("key", "upgrade", path)).Output.Should().Contain("nothing to change");

        (await ShowAsync(path), await File.ReadAllTextAsync(path)).Should().Be((shown, upgraded));
        ClusterKey after = new(upgraded);
        after.Authority.Thumbprint.Should().Be(before.Authority.Thumbprint);
        after.DigestOf("reader", "a").Should().Be(before.DigestOf("reader", "a"));
        using X509Certificate2 authority = X509Certificate2.CreateFromPem(shown);
        authority.NotBefore.ToUniversalTime().Should().Be(DateTime.UnixEpoch);
        authority.SerialNumber.Should().NotBe(before.Authority.SerialNumber);
        using X509Chain chain = new() { ChainPolicy = OfflineChainPolicy.Trusting([authority]) };
        chain.Build(before.Issue([])).Should().BeTrue();
    }

    [Fact]
    public async Task Show_DamagedPublicCertificate_FailsAlthoughAReplicaWouldStart()
    {
        string path = Write("cluster.key", $"{ClusterKey.Create()}\n-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n");

        GalectlRun run = await GalectlRun.OfAsync("key", "show", path);

        run.Error.Should().StartWith($"galectl: {path}: a certificate after the first one is damaged");
        (run.ExitCode, ClusterKey.Read(path).Id.Length).Should().Be((1, 16));
    }

    [Fact]
    public async Task Show_MissingFile_SaysThatItTakesOne() =>
        (await GalectlRun.OfAsync("key", "show", $"{_folder}/none")).Error.Should().Contain("key show FILE").And.NotContain("key create");

    [Fact]
    public async Task Token_InPlaceOfItsFile_IsNotPrinted()
    {
        foreach (string token in new[] { ClusterToken.Create("a", new ClusterKey(ClusterKey.Create()).Authority), "c2VjcmV0/c2VjcmV0==" })
        {
            GalectlRun run = await GalectlRun.OfAsync("--token-file", token, "tokens");

            run.Error.Should().Contain("its name may be a token").And.NotContain(token[..16]);
        }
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

    private static async Task<string> ShowAsync(string path)
    {
        GalectlRun run = await GalectlRun.OfAsync("key", "show", path);
        (run.ExitCode, run.Error).Should().Be((0, ""));
        return run.Output;
    }

    private string Write(string name, string content)
    {
        string path = Path.Combine(_folder, name);
        File.WriteAllText(path, content);
        return path;
    }
}
