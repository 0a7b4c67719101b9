using System.Security.Cryptography.X509Certificates;
using GaleLb.Kube.Connecting;
using GaleLb.Kube.Tests.Support;

namespace GaleLb.Kube.Tests.Connecting;

public sealed class ServiceAccountTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("galelb-account-").FullName;

    public ServiceAccountTests()
    {
        Write("ca.crt", TestAuthority.Root.ExportCertificatePem());
        Write("token", "first");
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task Load_RenewedToken_SendsTheNewOne()
    {
        await using ScriptedApiServer server = await ScriptedApiServer.StartAsync();
        using HttpClient http = Load("127.0.0.1", $"{server.Address.Port}").CreateClient();
        Write("token", "second");

        Task<string> answer = http.GetStringAsync("version");
        ApiExchange request = await server.NextAsync("version");
        request.Answer(200, "");
        await answer;

        request.Authorization.Should().Be("Bearer second");
    }

    [Fact]
    public async Task Load_ServerOfAnotherAuthority_IsNotTrusted()
    {
        await using ScriptedApiServer server = await ScriptedApiServer.StartAsync();
        using X509Certificate2 other = TestAuthority.Issue("other", null, isAuthority: true);
        Write("ca.crt", other.ExportCertificatePem());
        using HttpClient http = Load("127.0.0.1", $"{server.Address.Port}").CreateClient();

        await http.Awaiting(h => h.GetStringAsync("version").WaitAsync(ScriptedApiServer.Limit))
            .Should().ThrowAsync<HttpRequestException>().WithMessage("*TLS failed*");
    }

    [Theory]
    [InlineData("10.96.0.1", "443", "https://10.96.0.1/")]
    [InlineData("fd00::1", "6443", "https://[fd00::1]:6443/")]
    [InlineData("localhost", "7445", "https://localhost:7445/")]
    public void Load_HostAndPort_GivesTheAddress(string host, string port, string address) =>
        Load(host, port).Address.Should().Be(new Uri(address));

    [Theory]
    [InlineData(null, null, "kubeconfig: is missing;*this is no pod*")]
    [InlineData("https://a", "443", "KUBERNETES_SERVICE_HOST: is \"https://a\"; expected*")]
    [InlineData("a", "0", "KUBERNETES_SERVICE_PORT: is \"0\"; expected*")]
    [InlineData("a", null, "KUBERNETES_SERVICE_PORT: is \"\"; expected*")]
    public void Load_WrongEnvironment_NamesTheVariable(string? host, string? port, string message) =>
        FluentActions.Invoking(() => Load(host, port)).Should().Throw<InvalidDataException>().WithMessage(message);

    [Theory]
    [InlineData("token")]
    [InlineData("ca.crt")]
    public void Load_MissingFile_NamesIt(string name)
    {
        File.Delete(Path.Combine(_folder, name));

        FluentActions.Invoking(() => Load("a", "443")).Should().Throw<InvalidDataException>()
            .WithMessage($"the pod's service account: */{name} cannot be*");
    }

    private ServerAccess Load(string? host, string? port) =>
        ServiceAccount.Load(name => name == "KUBERNETES_SERVICE_HOST" ? host : port, _folder);

    private void Write(string name, string text) => File.WriteAllText(Path.Combine(_folder, name), text);
}
