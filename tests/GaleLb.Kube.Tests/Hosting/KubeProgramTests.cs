using GaleLb.Kube.Hosting;

namespace GaleLb.Kube.Tests.Hosting;

public sealed class KubeProgramTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("galelb-kube-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData("--check", "kubeconfig = 'config'", 0, "warning: with insecure-skip-tls-verify*/prod.toml: ok\n")]
    [InlineData("--check-config", "kubeconfig = 'gone'", 0, "*/prod.toml: ok\n")]
    [InlineData("--check", "kubeconfig = 'gone'", 2, "gale-kube: */gone: cannot be read*")]
    [InlineData("--check", "kubeconfig = 'config'\ncontext = 'y'", 2, "gale-kube: */config:2:11: contexts: no context is named \"y\"*")]
    [InlineData("--check", "kubeconfig = 'config'\ntoken_file = 'gone'", 2, "gale-kube: token_file: */gone cannot be read*")]
    [InlineData("--check", "kubeconfig = 'config'\napi = 'https://lb'\nca_file = 'config'", 2, "gale-kube: ca_file: *no certificate\n")]
    [InlineData("--check-config", "", 0, "*/prod.toml: ok\n")]
    [InlineData("--version", "", 0, "gale-kube 0.*")]
    public async Task RunAsync_OptionThatDoesNotServe_PrintsItsResult(string option, string keys, int exitCode, string printed)
    {
        string file = Path.Combine(_folder, "prod.toml");
        await File.WriteAllTextAsync(file, $"pools = ['public']\n{keys}");
        await File.WriteAllTextAsync(
            Path.Combine(_folder, "config"),
            """
            current-context: x
            contexts: [{name: x, context: {cluster: c, user: u}}]
            clusters: [{name: c, cluster: {server: "https://k8s", insecure-skip-tls-verify: true}}]
            users: [{name: u, user: {token: t}}]
            """);
        await using StringWriter output = new();

        (await KubeProgram.RunAsync(["--config", file, option], output, output, new ManualTime())).Should().Be(exitCode);

        output.ToString().Should().Match(printed);
    }
}
