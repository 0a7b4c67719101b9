using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using GaleLb.Configuration.Options;
using GaleLb.Kube.Connecting;
using GaleLb.Kube.Tests.Support;

namespace GaleLb.Kube.Tests.Connecting;

public sealed class KubeconfigTests : IDisposable
{
    private const string Server = "server: https://127.0.0.1:1";
    private readonly string _folder = Directory.CreateTempSubdirectory("galelb-kubeconfig-").FullName;

    public KubeconfigTests() => Write("ca.crt", TestAuthority.Root.ExportCertificatePem());

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData("\n", "utf-8")]
    [InlineData("\r\n", "utf-16")]
    public async Task Load_AsKubeadmAndK3sWriteIt_ShowsTheCertificate(string newline, string encoding)
    {
        await using ScriptedApiServer server = await ScriptedApiServer.StartAsync();
        using X509Certificate2 own = TestAuthority.Issue("admin", TestAuthority.Root);
        string text = $$"""
            apiVersion: v1
            clusters:
            - cluster:
                certificate-authority-data: {{Base64(TestAuthority.Root.ExportCertificatePem())}}
                server: {{server.Address.GetLeftPart(UriPartial.Authority)}}
              name: kubernetes
            contexts:
            - context:
                cluster: kubernetes
                user: kubernetes-admin
              name: kubernetes-admin@kubernetes
            current-context: kubernetes-admin@kubernetes
            kind: Config
            preferences: {}
            users:
            - name: kubernetes-admin
              user:
                client-certificate-data: {{Base64(own.ExportCertificatePem() + "\n" + TestAuthority.Root.ExportCertificatePem())}}
                client-key-data: {{Base64(own.GetECDsaPrivateKey()!.ExportECPrivateKeyPem())}}
            """;
        string path = Path.Combine(_folder, "config");
        await File.WriteAllTextAsync(path, text.ReplaceLineEndings(newline), Encoding.GetEncoding(encoding));

        ApiExchange seen = await RequestAsync(server, Kubeconfig.Load(path, null));

        (seen.Client, seen.Authorization).Should().Be(("CN=admin", ""));
    }

    [Fact]
    public async Task Load_RelativeFilesAndAPrefix_UsesThemAndReadsTheTokenAgain()
    {
        await using ScriptedApiServer server = await ScriptedApiServer.StartAsync();
        using X509Certificate2 own = TestAuthority.Issue("admin", TestAuthority.Root);
        Write("own.crt", own.ExportCertificatePem());
        Write("own.key", own.GetECDsaPrivateKey()!.ExportPkcs8PrivateKeyPem());
        Write("token", "first\n");
        ServerAccess access = Load(
            $"server: '{server.Address}k8s/c-1', certificate-authority: ca.crt",
            "tokenFile: token, token: unused, client-certificate: own.crt, client-key: ./own.key");

        ApiExchange first = await RequestAsync(server, access);
        Write("token", "second");
        ApiExchange second = await RequestAsync(server, access);
        Write("token", "");

        first.Line.Should().StartWith("GET /k8s/c-1/version ");
        (first.Client, first.Authorization, second.Authorization).Should().Be(("CN=admin", "Bearer first", "Bearer second"));
        (await FailureAsync(access)).Should().Contain("token contains no token");
    }

    [Theory]
    [InlineData("certificate-authority: ca.crt, tls-server-name: kubernetes.default", null)]
    [InlineData("certificate-authority: ca.crt, tls-server-name: 192.0.2.1", null)]
    [InlineData("insecure-skip-tls-verify: true", null)]
    [InlineData("certificate-authority: ca.crt", "(CN=server) is not valid for this address")]
    [InlineData("certificate-authority: ca.crt, tls-server-name: other", "is not valid for this address")]
    [InlineData("insecure-skip-tls-verify: false", "set the authority with certificate-authority in")]
    public async Task Load_ServerWithAnotherName_IsTrustedAsTheFileSays(string trust, string? failure)
    {
        await using ScriptedApiServer server =
            await ScriptedApiServer.StartAsync(TestAuthority.Issue("server", TestAuthority.Root, address: "192.0.2.1"));
        ServerAccess access = Load($"server: '{server.Address}', {trust}", "token: t");

        if (failure is null)
            (await RequestAsync(server, access)).Authorization.Should().Be("Bearer t");
        else
            (await FailureAsync(access)).Should().Contain(failure);
    }

    [Fact]
    public async Task Client_CertificateAndThenItsKeyAreRenewed_ShowsItOnceBothFit()
    {
        await using ScriptedApiServer server = await ScriptedApiServer.StartAsync();
        using X509Certificate2 old = TestAuthority.Issue("old", TestAuthority.Root), next = TestAuthority.Issue("new", TestAuthority.Root);
        Write("own.crt", old.ExportCertificatePem());
        Write("own.key", old.GetECDsaPrivateKey()!.ExportPkcs8PrivateKeyPem());
        using HttpClient http = Load(
            $"server: '{server.Address}', certificate-authority: ca.crt", "client-certificate: own.crt, client-key: own.key")
            .CreateClient();
        await RequestAsync(server, http);

        Write("own.crt", next.ExportCertificatePem());
        (await RequestAsync(server, http)).Client.Should().Be("CN=old");
        Write("own.key", next.GetECDsaPrivateKey()!.ExportPkcs8PrivateKeyPem());
        (await RequestAsync(server, http)).Client.Should().Be("CN=new");
    }

    [Fact]
    public async Task Client_KubeconfigIsReplaced_TakesOnlyATokenForTheSameServer()
    {
        await using ScriptedApiServer server = await ScriptedApiServer.StartAsync();
        string cluster = $"server: '{server.Address}', certificate-authority: ca.crt";
        using HttpClient http = Load(cluster, "token: first").CreateClient();
        await RequestAsync(server, http);

        Load(cluster, "token: second");
        (await RequestAsync(server, http)).Authorization.Should().Be("Bearer second");
        File.Delete(Path.Combine(_folder, "config"));
        (await RequestAsync(server, http)).Authorization.Should().Be("Bearer second");
        Load($"server: '{server.Address}other', certificate-authority: ca.crt", "token: third");
        (await RequestAsync(server, http)).Authorization.Should().Be("Bearer second");
        (await Assert.ThrowsAsync<HttpRequestException>(() => RequestAsync(server, http, 401))).Message.Should().Contain("needs a restart");
    }

    [Fact]
    public async Task Load_IntermediateAuthorityWithoutItsRoot_TrustsOnlyWhatItSigned()
    {
        using X509Certificate2 trusted = TestAuthority.Issue("kubernetes", TestAuthority.Root, isAuthority: true);
        using X509Certificate2 namesake = TestAuthority.Issue("kubernetes", TestAuthority.Root, isAuthority: true);
        Write("ca.crt", trusted.ExportCertificatePem());
        await using ScriptedApiServer right = await ScriptedApiServer.StartAsync(TestAuthority.Issue("server", trusted));
        await using ScriptedApiServer wrong = await ScriptedApiServer.StartAsync(TestAuthority.Issue("server", namesake));

        await RequestAsync(right, Load($"server: '{right.Address}', certificate-authority: ca.crt", "token: t"));

        (await FailureAsync(Load($"server: '{wrong.Address}', certificate-authority: ca.crt", "token: t")))
            .Should().Contain("is not signed by the authority in");
    }

    [Fact]
    public void Load_JsonWithANamedContext_IgnoresTheOthers()
    {
        string path = Write(
            "config",
            """
            {"current-context": "cloud", "clusters": [{"name": "b", "cluster": {"server": "https://b", "proxy-url": "socks5://p:1080"}}],
             "contexts": [{"name": "cloud", "context": {"cluster": "a", "user": "a"}}, {"name": "own", "context": {"cluster": "b", "user": "b"}}],
             "users": [{"name": "a", "user": {"exec": {"command": "aws"}}}, {"name": "b", "user": {"token": "t", "exec": null}}]}
            """);

        ServerAccess access = Kubeconfig.Load(path, "own");

        (access.Address, access.Proxy, access.Token!()).Should().Be((new Uri("https://b/"), new Uri("socks5://p:1080/"), "t"));
        FluentActions.Invoking(() => Kubeconfig.Load(path, "onw")).Should().Throw<InvalidDataException>()
            .WithMessage("*contexts: no context is named \"onw\"; expected one of cloud, own");
    }

    [Fact]
    public void Load_ServerWithoutTls_GetsNoToken() => Load("server: http://127.0.0.1:8001", "token: t").Token.Should().BeNull();

    [Theory]
    [InlineData(Server, "exec: {command: aws}", "4:*: exec: is not supported; expected token*")]
    [InlineData(Server, "auth-provider: {name: oidc}", "4:*: auth-provider: is not supported*")]
    [InlineData(Server, "username: a, password: secret", "4:*: username: is not supported*")]
    [InlineData(Server, "token: secret, as: root", "4:*: as: is not supported*")]
    [InlineData(Server, "token: ''", "4:*: user: has no credentials*")]
    [InlineData(Server, "token: secret two", "4:*: token: contains characters*")]
    [InlineData(Server, "token: [secret]", "4:*: token: is a list or a mapping*")]
    [InlineData(Server, "tokenFile: gone", "4:*: tokenFile: */gone cannot be read*")]
    [InlineData(Server, "client-certificate: ca.crt", "4:*: client-key: is missing*")]
    [InlineData(Server, "client-certificate: ca.crt, client-key: ca.crt", "4:*: client-key: */ca.crt cannot be used*")]
    [InlineData(Server + ", certificate-authority-data: DATA+OMITTED", "token: secret", "3:*: certificate-authority-data: *no certificate")]
    [InlineData(Server + ", certificate-authority-data: '!'", "token: secret", "3:*: certificate-authority-data: is not Base64*")]
    [InlineData(Server + ", certificate-authority: ca.crt, insecure-skip-tls-verify: yes", "token: secret", "3:*cannot be combined*")]
    [InlineData(Server + ", insecure-skip-tls-verify: maybe", "token: secret", "3:*expected true or false")]
    [InlineData(Server + ", tls-server-name: a b", "token: secret", "3:*: tls-server-name: expected a host name*")]
    [InlineData("server: 'k8s:6443'", "token: secret", "3:*: server: is no URL*")]
    [InlineData("", "token: secret", "3:*: server: is missing*")]
    [InlineData(Server, "token: secret, token: b", "4:*: is not valid YAML: Duplicate key*")]
    [InlineData(Server, "token: \"secret", "*is not valid YAML*")]
    [InlineData("server: 'https://['", "token: secret", "3:*: server: is no URL*")]
    [InlineData(Server + ", proxy-url: 'ftp://a:secret@p'", "token: secret", "3:*: proxy-url: is no URL*")]
    [InlineData(Server, "token: ~", "4:*: user: has no credentials*")]
    public void Load_WrongEntry_NamesLineAndKeyButNoSecret(string cluster, string user, string error) =>
        FluentActions.Invoking(() => Load(cluster, user)).Should().Throw<InvalidDataException>().WithMessage($"{_folder}/config:{error}")
            .Which.Message.Should().NotContain("secret");

    [Theory]
    [InlineData("", "*has no keys*")]
    [InlineData("a: [b\nc: d", "*is not valid YAML*")]
    [InlineData("current-context: \"\"\ncontexts: null", "*current-context: is missing*")]
    [InlineData("current-context: a\ncontexts: [a]", "*contexts: expected a list of items*")]
    [InlineData("current-context: a\ncontexts: [{name: a}, {name: a}]", "*a second context is named*")]
    [InlineData("[a]", "*has no keys; expected a kubeconfig*")]
    [InlineData("current-context: a", "*contexts: no context is named \"a\"")]
    [InlineData("current-context: a\ncontexts: [{name: a}]", "*context: has no keys; expected the settings of the context \"a\"")]
    [InlineData("current-context: a\ncontexts: [{name: a, context: {user: u}}]", "*cluster: is missing; expected the name of a cluster")]
    public void Load_NoKubeconfig_SaysSo(string text, string error) =>
        FluentActions.Invoking(() => Kubeconfig.Load(Write("config", text), null)).Should().Throw<InvalidDataException>()
            .WithMessage(error);

    [Fact]
    public async Task OfReplica_TokenWithItsRoleAndAnAuthority_ReachesTheApi()
    {
        await using ScriptedApiServer server = await ScriptedApiServer.StartAsync();
        KubeOptions options = new()
        {
            Api = server.Address,
            TokenFile = Write("token", "# prod\ngroup:prod pools:a,b t\n"),
            CaFile = Path.Combine(_folder, "ca.crt"),
        };

        ApiExchange seen = await RequestAsync(server, ServerAccess.OfReplica(options));

        (seen.Line, seen.Authorization).Should().Be(("GET /api/v1/version HTTP/1.1", "Bearer t"));
    }

    [Fact]
    public async Task OfReplica_WithAClusterKey_SendsItsPresentLocalToken()
    {
        await using ScriptedApiServer server = await ScriptedApiServer.StartAsync(hasTls: false);
        ServerAccess access = ServerAccess.OfReplica(new() { Api = server.Address });
        access.LocalTokens.Should().NotBeNull();
        await File.WriteAllTextAsync(GaleLb.Platform.Credentials.LocalToken.PathOf(_folder, server.Address.Port), "local");

        (await RequestAsync(server, access with { LocalTokens = _folder })).Authorization.Should().Be("Bearer local");
    }

    [Fact]
    public void OfReplica_TokenOfAClusterKey_NeedsTlsBeyondLoopback()
    {
        KubeOptions options = new() { TokenFile = Path.Combine(_folder, "token") };
        File.WriteAllText(options.TokenFile, GaleLb.Platform.Credentials.ClusterToken.Create("a", TestAuthority.Root));

        ServerAccess.OfReplica(options).Token.Should().NotBeNull();
        options.Invoking(o => ServerAccess.OfReplica(o with { Api = new("http://192.0.2.1:5555") }))
            .Should().Throw<InvalidDataException>().WithMessage("*not sent without TLS*");
    }

    [Fact]
    public async Task OfReplica_WithoutATokenFile_SendsNoToken()
    {
        await using ScriptedApiServer server = await ScriptedApiServer.StartAsync();
        KubeOptions options = new() { Api = server.Address, CaFile = Path.Combine(_folder, "ca.crt") };

        (await RequestAsync(server, ServerAccess.OfReplica(options))).Authorization.Should().BeEmpty();
    }

    [Fact]
    public async Task Load_ServerNameThatIsAnIpv6Address_IsTrusted()
    {
        await using ScriptedApiServer server =
            await ScriptedApiServer.StartAsync(TestAuthority.Issue("server", TestAuthority.Root, address: "fd00::1"));
        ServerAccess access = Load($"server: '{server.Address}', certificate-authority: ca.crt, tls-server-name: 'fd00::1'", "token: t");

        (await RequestAsync(server, access)).Authorization.Should().Be("Bearer t");
    }

    [Fact]
    public async Task Request_ThatItsCallerCancels_IsNoFailureOfTheServer()
    {
        await using ScriptedApiServer server = await ScriptedApiServer.StartAsync();
        using HttpClient http = server.CreateClient();
        using CancellationTokenSource stop = new();
        Task answer = http.GetStringAsync("version", stop.Token);
        await server.NextAsync("version");

        await stop.CancelAsync();

        OperationCanceledException error = await Assert.ThrowsAnyAsync<OperationCanceledException>(() => answer);
        error.ToString().Should().NotContain("no answer to the attempt to connect");
    }

    [Fact]
    public async Task Request_FaultOfTheProgram_IsNoFailureOfTheServer()
    {
        await using ScriptedApiServer server = await ScriptedApiServer.StartAsync();
        using HttpClient http = new ServerAccess(server.Address, new()) { Token = () => throw new NotSupportedException() }.CreateClient();

        await Assert.ThrowsAsync<NotSupportedException>(() => http.GetStringAsync("version"));
    }

    [Fact]
    public async Task Request_ProxyWithAPassword_GetsItWithoutEscapes()
    {
        using TcpListener proxy = new(IPAddress.Loopback, 0);
        proxy.Start();
        Task<string> failure = FailureAsync(
            Load($"server: 'https://{proxy.LocalEndpoint}', proxy-url: 'socks5://a%40b:c%2F:d@{proxy.LocalEndpoint}'", "token: t"));
        using TcpClient client = await proxy.AcceptTcpClientAsync().WaitAsync(ScriptedApiServer.Limit);
        byte[] greeting = new byte[4], login = new byte[10], wantsPassword = [5, 2], refusal = [1, 1];

        await client.GetStream().ReadExactlyAsync(greeting);
        await client.GetStream().WriteAsync(wantsPassword);
        await client.GetStream().ReadExactlyAsync(login);
        await client.GetStream().WriteAsync(refusal);

        Encoding.ASCII.GetString(login).Should().Be("\u0001\u0003a@b\u0004c/:d");
        (await failure).Should().Contain("SOCKS").And.NotContain("c/:d").And.NotContain("c%2F");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Request_ExpiredCertificateOfTheTrustedAuthority_IsRefused(bool isIntermediate)
    {
        using X509Certificate2 authority = TestAuthority.Issue("kubernetes", isIntermediate ? TestAuthority.Root : null, isAuthority: true);
        Write("ca.crt", authority.ExportCertificatePem());
        await using ScriptedApiServer server = await ScriptedApiServer.StartAsync(TestAuthority.Issue("server", authority, hoursLeft: -12));

        (await FailureAsync(Load($"server: '{server.Address}', certificate-authority: ca.crt", "token: t")))
            .Should().Contain("TLS failed: the server's certificate is only valid from");
    }

    [Theory]
    [InlineData("true Yes y ON", true)]
    [InlineData("False no n off null ~", false)]
    public void Load_WordsOfYamlForAFlag_DecideWhetherTheServerIsVerified(string words, bool isUnverified) =>
        words.Split(' ').Select(word => Load($"{Server}, insecure-skip-tls-verify: {word}", "token: t").IsUnverified)
            .Should().AllBeEquivalentTo(isUnverified);

    [Fact]
    public void Load_NullInQuotes_IsText() => Load(Server, "token: 'null'").Token!().Should().Be("null");

    [Fact]
    public void OfReplica_WithoutTls_ReadsNoAuthority() =>
        ServerAccess.OfReplica(new() { Api = new Uri("http://127.0.0.1:1"), CaFile = Path.Combine(_folder, "gone") })
            .Address.Should().Be(new Uri("http://127.0.0.1:1/api/v1/"));

    private static string Base64(string text) => Convert.ToBase64String(Encoding.UTF8.GetBytes(text));

    private static async Task<ApiExchange> RequestAsync(ScriptedApiServer server, ServerAccess access)
    {
        using HttpClient http = access.CreateClient();
        return await RequestAsync(server, http);
    }

    private static async Task<ApiExchange> RequestAsync(ScriptedApiServer server, HttpClient http, int status = 200)
    {
        Task<string> answer = http.GetStringAsync("version");
        Task<ApiExchange> request = server.NextAsync("version");
        await await Task.WhenAny(answer, request);
        (await request).Answer(status, "");
        await answer;
        return await request;
    }

    private static async Task<string> FailureAsync(ServerAccess access)
    {
        using HttpClient http = access.CreateClient();
        Task answer = http.GetStringAsync("version").WaitAsync(ScriptedApiServer.Limit);
        return (await Assert.ThrowsAsync<HttpRequestException>(() => answer)).Message;
    }

    private ServerAccess Load(string cluster, string user) => Kubeconfig.Load(
        Write(
            "config",
            $$"""
            current-context: x
            contexts: [{name: x, context: {cluster: c, user: u} }]
            clusters: [{name: c, cluster: { {{cluster}} } }]
            users: [{name: u, user: { {{user}} } }]
            """),
        null);

    private string Write(string name, string text)
    {
        File.WriteAllText(Path.Combine(_folder, name), text);
        return Path.Combine(_folder, name);
    }
}
