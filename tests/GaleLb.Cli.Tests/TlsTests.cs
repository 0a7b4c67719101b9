using System.Security.Cryptography.X509Certificates;

namespace GaleLb.Cli.Tests;

/// <summary>Tests HTTPS in galectl: which certificates it trusts, which one it sends, and the error messages.</summary>
public sealed class TlsTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("galelb-tls-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData("order")]
    [InlineData("group:shop pools:public nodes:10.0.5.0/24,fd00::/64 allow:local")]
    public async Task Status_ByHttps_ShowsItsCertificateAndTheToken(string role)
    {
        string ca = await AuthorityAsync("own");
        await using ReplicaDouble replica = await ReplicaAsync(ca, "--ip", "127.0.0.1");
        await RunAsync("certs", "issue", ca, "operator");
        string token = Path.Combine(_folder, "token");
        await File.WriteAllTextAsync(token, $"{role} secret\n");

        GalectlRun run = await GalectlRun.OfAsync(
            "--api", replica.Url, "--ca", $"{ca}/ca.pem", "--cert", $"{ca}/operator.pem", "--key", $"{ca}/operator-key.pem", "--token-file",
            token, "status");

        run.ExitCode.Should().Be(0, run.Error);
        replica.Url.Should().StartWith("https://");
        replica.Caller.Should().Be("CN=operator");
        replica.Received.Should().ContainSingle().Which.Authorization.Should().Be("Bearer secret");
    }

    [Fact]
    public async Task Status_FilesFromEnvironment_AreUsed()
    {
        string ca = await AuthorityAsync("own");
        await using ReplicaDouble replica = await ReplicaAsync(ca, "--ip", "127.0.0.1");
        await RunAsync("certs", "issue", ca, "operator");
        Dictionary<string, string> variables = new(StringComparer.Ordinal)
        {
            ["GALECTL_CA"] = $"{ca}/ca.pem",
            ["GALECTL_CERT"] = $"{ca}/operator.pem",
            ["GALECTL_KEY"] = $"{ca}/operator-key.pem",
        };

        GalectlRun run = await GalectlRun.OfAsync(variables, false, "--api", replica.Url, "status");

        run.ExitCode.Should().Be(0, run.Error);
        replica.Caller.Should().Be("CN=operator");
    }

    [Fact]
    public async Task Status_ReplicaOfAnotherAuthority_SaysSoAndSendsNothing()
    {
        string own = await AuthorityAsync("own"), foreign = await AuthorityAsync("foreign");
        await using ReplicaDouble replica = await ReplicaAsync(foreign, "--ip", "127.0.0.1");

        GalectlRun run = await GalectlRun.OfAsync("--api", replica.Url, "--ca", $"{own}/ca.pem", "status");

        run.ExitCode.Should().Be(1);
        run.Error.Should().Contain($"the server's certificate is not signed by the authority in {own}/ca.pem");
        replica.Received.Should().BeEmpty();
    }

    [Fact]
    public async Task Status_WithoutCa_SaysHowToNameOne()
    {
        string ca = await AuthorityAsync("own");
        await using ReplicaDouble replica = await ReplicaAsync(ca, "--ip", "127.0.0.1");

        GalectlRun run = await GalectlRun.OfAsync("--api", replica.Url, "status");

        run.ExitCode.Should().Be(1);
        run.Error.Should().Contain("--ca FILE");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Status_CertificatesWithAnUnknownIssuer_FetchesNothing(bool withCa)
    {
        using CertificatesWithUrls urls = new(withIntermediate: false);
        string[] ca = withCa ? ["--ca", urls.RootPath] : [];

        GalectlRun run = await GalectlRun.OfAsync(
            ["--api", $"https://{urls.Serve("{}")}", .. ca, "--cert", urls.CertificatePath, "--key", urls.KeyPath, "status"]);

        run.Error.Should().Contain("the server's certificate is not signed by");
        urls.Fetches.Should().Be(0);
    }

    [Fact]
    public async Task Status_ReplicaWithAnotherName_SaysSo()
    {
        string ca = await AuthorityAsync("own");
        await using ReplicaDouble replica = await ReplicaAsync(ca, "--dns", "lb-9.test");

        GalectlRun run = await GalectlRun.OfAsync("--api", replica.Url, "--ca", $"{ca}/ca.pem", "status");

        run.ExitCode.Should().Be(1);
        run.Error.Should().Contain("CN=replica").And.Contain("not valid for this address");
    }

    [Theory]
    [InlineData("--ca", "--ca", "/nonexistent.pem")]
    [InlineData("--cert and --key", "--cert", "/nonexistent.pem")]
    [InlineData("--cert", "--cert", "/nonexistent.pem", "--key", "/nonexistent-key.pem")]
    public async Task Status_UnusableFile_IsBadUsageAndNamed(string what, params string[] args)
    {
        GalectlRun run = await GalectlRun.OfAsync(["--api", "https://127.0.0.1:1", .. args, "status"]);

        run.ExitCode.Should().Be(2);
        run.Error.Should().StartWith($"galectl: {what}");
    }

    [Theory]
    [InlineData("not a key")]
    [InlineData(null)]
    public async Task Status_KeyIsNotThatOfTheCertificate_IsBadUsageAndNamed(string? content)
    {
        string ca = await AuthorityAsync("own"), key = Path.Combine(_folder, "key.pem");
        await RunAsync("certs", "issue", ca, "operator");
        await File.WriteAllTextAsync(key, content ?? await File.ReadAllTextAsync($"{ca}/ca-key.pem"));
        using ClosedPort closed = new();

        GalectlRun run = await GalectlRun.OfAsync("--api", closed.Url, "--cert", $"{ca}/operator.pem", "--key", key, "status");

        run.ExitCode.Should().Be(2);
        run.Error.Should().StartWith($"galectl: --key: {key} cannot be used");
    }

    [Fact]
    public async Task Report_ByHttps_SendsNothingInPlainTextToOthers()
    {
        string ca = await AuthorityAsync("own");
        await using ReplicaDouble first = await ReplicaAsync(ca, "--ip", "127.0.0.1"), second = await ReplicaDouble.StartAsync();
        string other = new Uri(second.Url).Authority;
        first.Answer("GET /metrics", "galelb_ready 1\n")
            .Answer("GET /api/v1/cluster", $$"""{"members":[{"id":"1","api_address":"{{other}}"}]}""");

        GalectlRun run = await GalectlRun.OfAsync("--api", first.Url, "--ca", $"{ca}/ca.pem", "report", $"{_folder}/report.json");

        run.Error.Should().Contain($"status of https://{other}");
        second.Received.Should().BeEmpty();
    }

    private async Task<string> AuthorityAsync(string name)
    {
        string directory = Path.Combine(_folder, name);
        await RunAsync("certs", "init", directory);
        return directory;
    }

    private static async Task<ReplicaDouble> ReplicaAsync(string ca, params string[] names)
    {
        await RunAsync(["certs", "issue", ca, "replica", .. names]);
        X509Certificate2 certificate = X509Certificate2.CreateFromPemFile($"{ca}/replica.pem", $"{ca}/replica-key.pem");
        return (await ReplicaDouble.StartAsync(certificate)).Answer("GET /api/v1/status", Recorded.Status);
    }

    private static async Task RunAsync(params string[] args)
    {
        GalectlRun run = await GalectlRun.OfAsync(args);
        run.ExitCode.Should().Be(0, run.Error);
    }
}
