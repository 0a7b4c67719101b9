using System.Diagnostics;

namespace GaleLb.Cli.Tests.Import;

/// <summary>Included files that are symbolic links, as in the directories that enable parts of nginx.conf.</summary>
[Trait("Category", "Extended")]
public sealed class IncludedLinkTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("galelb-links-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData("missing")]
    [InlineData("link")]
    public async Task Import_LinkLeadsToNoFile_MustBeResolved(string target)
    {
        await WriteFilesAsync(target);

        GalectlRun run = await GalectlRun.OfAsync("import", "--strict", $"{_folder}/nginx.conf");

        run.ExitCode.Should().Be(1);
        run.Error.Should().Contain($"nginx.conf:1: must be resolved: include {_folder}/link: its content is missing");
    }

    [Fact]
    public async Task Import_LinkLeadsToADevice_DoesNotReadIt()
    {
        await WriteFilesAsync("/dev/zero");

        (await GalectlRun.OfAsync("import", $"{_folder}/nginx.conf")).ExitCode.Should().Be(0);
    }

    /// <summary>Uses a process, because all tests share one working directory.</summary>
    [Fact]
    public async Task Import_RelativeLinkInTheWorkingDirectory_IsFollowed()
    {
        await WriteFilesAsync("clients");
        ProcessStartInfo start = new("dotnet", [Path.Combine(AppContext.BaseDirectory, "galectl.dll"), "import", "nginx.conf"])
        {
            WorkingDirectory = _folder,
            UseShellExecute = false,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };

        using Process galectl = Process.Start(start)!;
        string output = await galectl.StandardOutput.ReadToEndAsync();
        await galectl.WaitForExitAsync();

        output.Should().Contain("allow = [\"10.1.0.1/32\"]");
    }

    private async Task WriteFilesAsync(string target)
    {
        await File.WriteAllTextAsync($"{_folder}/nginx.conf", "stream { server { listen 1; include link; proxy_pass 10.0.0.1:2; } }");
        await File.WriteAllTextAsync($"{_folder}/clients", "allow 10.1.0.1; deny all;");
        File.CreateSymbolicLink($"{_folder}/link", target);
    }
}
