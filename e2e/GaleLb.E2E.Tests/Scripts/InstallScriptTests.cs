using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Scripts;

/// <summary>Tests how build.sh finds and installs its tools.</summary>
public sealed class InstallScriptTests() : ScriptTests(nameof(InstallScriptTests))
{
    private const string Parts = """
        set -euo pipefail
        root=$PWD logs=.build verb=demo DOTNET_ROOT=$PWD/home
        for part in common install; do source eng/build/$part.sh; done
        """;

    [Theory]
    [InlineData("10.0.100", "10.0.1", 0)]
    [InlineData("11.0.100", "10.0.1", 1)]
    [InlineData("11.0.100", "11.0.0", 1)]
    [InlineData("10.0.401", "11.0.0", 1)]
    [InlineData("9.0.100", "10.0.1", 1)]
    public async Task Deps_WithThisSdk_NeedsSdkAndRuntimeTen(string sdk, string runtime, int status)
    {
        await WriteScriptAsync("tools/dotnet", $"[ $1 = --list-sdks ] && echo {sdk} || echo Microsoft.AspNetCore.App {runtime}");

        (await RunAsync("source eng/build/install.sh; has_dotnet")).Should().Be(new CommandResult(status, "", ""));
    }

    [Fact]
    public async Task Deps_WhenTheSdkCannotBeDownloaded_SaysHowToSupplyIt()
    {
        await WriteScriptAsync("vendor", "echo \"asked for $1 $2\"; exit 1");

        var result = await RunAsync("""
            set -e
            root=$PWD logs=.build rid=linux-x64
            for part in common install; do source eng/build/$part.sh; done
            apt-cache() { :; }
            apt-get() { :; }
            curl() { cp vendor "$5"; }
            install_dotnet
            """);

        result.ExitCode.Should().Be(1);
        result.Errors.Should().Contain("asked for --version 10.0.").And.Contain("Unpack dotnet-sdk-10.0.");
    }

    [Theory]
    [InlineData("10", "10", "/tools/dotnet")]
    [InlineData("8", "10", "/home/dotnet")]
    [InlineData("11", "8", "/.build/dotnet/dotnet")]
    public async Task Build_WithSeveralSdks_PrefersThoseOfTheUser(string inPath, string atHome, string used)
    {
        foreach (var (place, version) in new[] { ("tools", inPath), ("home", atHome), (".build/dotnet", "10") })
        {
            await WriteScriptAsync($"{place}/dotnet", $"echo {version}.0.100; echo Microsoft.AspNetCore.App {version}.0.0");
        }

        (await RunAsync($"{Parts}; use_dotnet; command -v dotnet")).Output.Should().EndWith($"{used}\n");
    }

    [RootTheory]
    [InlineData("none", "exit 127", 0, "all present")]
    [InlineData("tc", "exit 127", 1, "try again:\n    tc (Debian has it in iproute2)\n")]
    [InlineData("tc", "case $* in update) exit 100 ;; install*iproute2) touch installed ;; esac", 0, "not all package lists")]
    [InlineData("tc", "[ $1 != install ]", 1, "deps-install.log")]
    [InlineData("clang", "exit 0", 1, "in another way, and try again:\n    clang 18 or newer\n")]
    public async Task Deps_WithThisApt_InstallsOrListsTheMissingTool(string missing, string apt, int status, string says)
    {
        await WriteScriptAsync("tools/apt-get", apt);
        await WriteScriptAsync("tools/apt-cache", "");

        var result = await RunAsync($$"""
            {{Parts}}
            has_dotnet() { :; }
            has_tool() { [[ $1 != {{missing}} || -e installed ]]; }
            install_deps demo
            """);

        result.ExitCode.Should().Be(status, "{0}", result);
        result.ToString().Should().Contain(says);
    }
}
