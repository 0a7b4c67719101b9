using GaleLb.Architecture.Tests;
using GaleLb.LoadBalancer.Hosting;

namespace GaleLb.LoadBalancer.Tests.Hosting;

public sealed class CommandLineTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("galelb-command-line-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Theory]
    [InlineData("--config {0} --check-config")]
    [InlineData("--config={0} --check-config")]
    [InlineData("--check-config --config {0}")]
    [InlineData("--config missing --config {0} --check-config --check-config")]
    [InlineData("--config {0} --detach --check-config")]
    public async Task RunAsync_CheckConfigOfAGoodFile_IsOkAndNamesAMissingInterface(string arguments)
    {
        // A response file would be another meaning of "@".
        string file = Path.Combine(_directory, "@lb.toml");
        string sample = Repository.Read("configs/lb.toml").Replace("eth0", "lo", StringComparison.Ordinal);
        await File.WriteAllTextAsync(file, sample.Replace("eth1", "gale-none", StringComparison.Ordinal));

        (int code, string output, string errors) = await RunAsync(string.Format(arguments, file));

        (code, output).Should().Be((0, $"{file}: ok\n"));
        errors.TrimEnd().Split('\n').Should().ContainSingle()
            .Which.Should().Match("warning: *_public = \"gale-none\": this machine has no *");
    }

    [Theory]
    [InlineData("ip = '127.0.0.1'", "lo", "^$")]
    [InlineData("ip = '127.0.0.1', role = 'witness'", "gale-none", "^$")]
    [InlineData("ip = '192.0.2.1'", "lo", "^warning: .*: load_balancer_quorum.addresses: none of .* belongs to this machine")]
    public async Task RunAsync_CheckConfig_WarnsOfWhatWouldPreventTheStart(string entry, string publicInterface, string warning)
    {
        string file = Path.Combine(_directory, "lb.toml");
        await File.WriteAllTextAsync(file, $$"""
            private_interface.net_interface_private = "lo"
            public_interface.net_interface_public = "{{publicInterface}}"
            [load_balancer_quorum]
            addresses = [{ {{entry}}, port = 9090 }, { ip = "192.0.2.2", port = 9090 }, { ip = "192.0.2.3", port = 9090 }]
            """);

        (int code, _, string errors) = await RunAsync($"--config {file} --check-config");

        code.Should().Be(0, errors);
        errors.Should().MatchRegex(warning);
    }

    [Theory]
    [InlineData("present", "balancer", 0)]
    [InlineData("Winter2027", "balancer", 2)]
    [InlineData("Winter2027", "witness", 0)]
    public async Task RunAsync_CheckConfig_WarnsOfMissingPasswordFilesWithoutTheirNames(string name, string role, int warnings)
    {
        string file = Path.Combine(_directory, "lb.toml");
        string check = $"check = {{ type = 'postgresql', port = 5432, user = 'lb', password_file = '{name}' }}";
        await File.WriteAllTextAsync(Path.Combine(_directory, "present"), "password\n");
        await File.WriteAllTextAsync(file, $$"""
            private_interface.net_interface_private = "lo"
            public_interface = { net_interface_public = "lo", failover = "arp" }
            security.secrets_directory = "{{_directory}}"
            [load_balancer_quorum]
            role = "{{role}}"
            addresses = [{ ip = "127.0.0.1", port = 9090 }, { ip = "10.0.0.2", port = 9090 }, { ip = "10.0.0.3", port = 9090 }]
            [[services]]
            name = "db"
            addresses = ["192.0.2.8"]
            port = 5432
            {{check}}
            [[floating]]
            name = "primary"
            addresses = ["192.0.2.9"]
            {{check}}
            """);

        (int code, string output, string errors) = await RunAsync($"--config {file} --check-config");

        (code, output).Should().Be((0, $"{file}: ok\n"), errors);
        string[] owners = ["services.db", "floating.primary"];
        errors.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => line.Split(',')[0]).Should().Equal(
            owners[..warnings].Select(owner => $"warning: {file}: {owner}.check: password_file {_directory}/… is missing"));
    }

    [Theory]
    [InlineData("", "--config")]
    [InlineData("--config", "--config")]
    [InlineData("--config=", "--config")]
    [InlineData("--config a frobnicate", "frobnicate")]
    [InlineData("--config a --restore b --detach", "--restore is a step of its own")]
    [InlineData("--config a --require-checks", "--require-checks is an option of --reload")]
    [InlineData("--config a --restore b --reload", "--restore is a step of its own")]
    public async Task RunAsync_BadUsage_IsTwoAndNamesTheOption(string arguments, string message)
    {
        (int code, string output, string errors) = await RunAsync(arguments);

        (code, output).Should().Be((2, ""));
        errors.Should().StartWith("gale-lb: ").And.Contain(message).And.EndWith("Try: gale-lb --help\n");
    }

    [Fact]
    public async Task RunAsync_BadFile_IsTwoWithThePositionOfTheError()
    {
        string file = Path.Combine(_directory, "lb.toml");
        await File.WriteAllTextAsync(file, "[public_interface]\nport = \"none\"\n");

        (int code, string output, string errors) = await RunAsync($"--config {file}");

        (code, output).Should().Be((2, ""));
        errors.Should().Contain($"{file}:2:");
    }

    [Theory]
    [InlineData("--version", "gale-lb 0.")]
    [InlineData("--config missing --version", "gale-lb 0.")]
    [InlineData("--help", "--detach")]
    [InlineData("-h", "--detach")]
    public async Task RunAsync_AboutTheProgram_PrintsItWithoutAFile(string arguments, string expected)
    {
        (int code, string output, string errors) = await RunAsync(arguments);

        (code, errors).Should().Be((0, ""));
        output.Should().Contain(expected);
    }

    private static async Task<(int Code, string Output, string Errors)> RunAsync(string arguments)
    {
        await using StringWriter output = new(), errors = new();
        int code = await CommandLine.RunAsync(
            arguments.Split(' ', StringSplitOptions.RemoveEmptyEntries), output, errors, new ManualTime());
        return (code, output.ToString(), errors.ToString());
    }
}
