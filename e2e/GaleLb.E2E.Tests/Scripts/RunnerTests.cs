using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Scripts;

/// <summary>Tests that the runners fail when what they check is broken. A copy of the scripts gets stand-ins for what they call.</summary>
public sealed class RunnerTests() : ScriptTests(nameof(RunnerTests))
{
    [Theory]
    [InlineData("report passed; report skipped", 0, "1 passed, 0 failed, 1 skipped")]
    [InlineData("report passed; report failed", 1, "1 passed, 1 failed, 0 skipped")]
    [InlineData("report skipped", 1, "all tests were skipped")]
    [InlineData(":", 1, "no test matches")]
    [InlineData("report passed; report started", 1, "before this test did")]
    [InlineData("report passed; exit 134", 1, "the run ended with status 134")]
    [InlineData("report passed; report nonsense", 1, "has failed before this project ended")]
    [InlineData("sleep 600", 1, "nothing has happened", "0")]
    public async Task Test_WithAFilter_PassesOnlyIfATestPassedAndAllEnded(string tests, int status, string says, string minutes = "10")
    {
        await WriteScriptAsync("tools/dotnet", $$"""
            report() { printf '{"what":"%s","name":"T","method":"C.T","text":""}\n' "$1" >>"$GALE_TEST_REPORTS/GaleLb.X.Tests"; }
            [ "$1" = test ] || exit 0
            {{tests}}
            """);

        var result = await RunAsync(
            $"mkdir -p src proto e2e bench bpf tests/GaleLb.X.Tests; GALE_HANG_TIMEOUT={minutes} ./build.sh test X --filter T");

        result.ExitCode.Should().Be(status, "{0}", result);
        result.ToString().Should().Contain(says);
    }

    [Theory]
    [InlineData("", 0, "6 passed, 0 failed")]
    [InlineData("", 1, "5 passed, 1 failed")]
    [InlineData("--all", 1, "5 passed, 1 failed")]
    [InlineData("--rest", 1, "5 passed, 0 failed")]
    [InlineData("X", 1, "5 passed, 0 failed")]
    public async Task Test_WithTheseArguments_CountsTheDemoOnlyInAWholeRun(string arguments, int demoStatus, string totals)
    {
        await WriteScriptAsync("e2e/demo.sh", $"exit {demoStatus}");

        var result = await RunAsync($$"""
            mkdir tests/GaleLb.X.Tests
            printf '%s() { :; }\n' install_all install_deps build_all build_tests may_forward >>eng/build/package.sh
            echo 'run_tests() { passed=5; }' >>eng/build/package.sh
            ./build.sh test {{arguments}}
            """);

        result.Output.Should().EndWith($"{totals}, 0 skipped\n", "{0}", result);
    }

    [Theory]
    [InlineData("test Decisions", "State Simulation")]
    [InlineData("test LoadBalancer import", "LoadBalancer Cli")]
    [InlineData("test Cli Import", "Cli")]
    [InlineData("paused Api", "Cli LoadBalancer")]
    [InlineData("coverage Api", "Cli LoadBalancer")]
    public async Task Verb_WithTheNameOfALibrary_RunsTheProjectsThatTestIt(string arguments, string projects)
    {
        var result = await RunWithProjectsAsync(arguments);

        result.Output.Split('\n', ' ').Where(word => word.StartsWith("tests/GaleLb.", StringComparison.Ordinal))
            .Should().Equal(projects.Split(' ').Select(name => $"tests/GaleLb.{name}.Tests"), "{0}", result);
    }

    [Theory]
    [InlineData("test State Stale", "Stale")]
    [InlineData("paused Stale State", "Stale")]
    [InlineData("coverage State Stale", "Stale")]
    [InlineData("coverage State Architecture", "Architecture")]
    [InlineData("nightly --list demo Stale", "Stale")]
    public async Task Verb_WithOneUnknownName_NamesItAndRunsNothing(string arguments, string name)
    {
        var result = await RunWithProjectsAsync(arguments);

        (result.ExitCode, result.Output).Should().Be((2, ""), "{0}", result);
        result.Errors.Should().Contain(name);
    }

    [RootTheory]
    [InlineData("test", ":", 0, "4 passed, 0 failed, 2 skipped")]
    [InlineData("", ":", 0, "8 passed, 0 failed, 4 skipped")]
    [InlineData("test", "[ $# = 2 ] || exit 2", 1, "2 passed, 1 failed, 1 skipped")]
    [InlineData("test", "echo 1 passed, 3 failed, 0 skipped; exit 1", 1, "2 passed, 6 failed, 0 skipped")]
    public async Task Ci_WithThisBuildScript_RunsBothPartsAndAddsUpTheirTotals(string commands, string script, int status, string totals)
    {
        await WriteScriptAsync("build.sh", $"echo \"called $*\"; {script}; echo 2 passed, 0 failed, 1 skipped");

        var result = await RunAsync($".ci/run {commands}");

        result.ExitCode.Should().Be(status, "{0}", result);
        result.Output.Should().ContainAll("called test\n", "called test --rest").And.EndWith($"\n{totals}\n");
    }

    [Theory]
    [InlineData("true", 0, "2 passed, 0 failed")]
    [InlineData("false", 1, "1 passed, 1 failed")]
    [InlineData("no-such-linter", 1, "there is no no-such-linter")]
    public async Task Lint_WithThisLinter_PassesOnlyIfItHasRunWithoutAFinding(string linter, int status, string says)
    {
        var result = await RunAsync($"""
            root=$PWD logs=logs stamps=stamps
            for part in common totals install lint; do source eng/build/$part.sh; done
            passed=1
            check_files {linter} label build.sh {linter} echo build.sh
            totals
            """);

        result.ExitCode.Should().Be(status, "{0}", result);
        result.Output.Should().Contain(says);
    }

    [Fact]
    public async Task LintOfPlaybooks_WithoutItsTools_Fails()
    {
        var result = await RunAsync("mkdir tools; ln -s /usr/bin/dirname tools; PATH=$PWD/tools /bin/bash ansible/lint.sh");

        result.ExitCode.Should().Be(1);
        result.Output.Should().Contain("failed: ansible-lint is not installed");
    }

    [RootTheory]
    [InlineData("trap 'exit 0' TERM; echo Left running; idle", 0, "1 passed, 0 failed, 0 skipped")]
    [InlineData("trap 'exit 3' TERM; echo Left running; idle", 1, "exit code 3")]
    [InlineData("trap 'exit 0' TERM; idle", 1, "it still ran", "0.005")]
    [InlineData("echo 5 passed, 0 failed, 7 skipped", 0, "1 passed, 0 failed, 7 skipped")]
    [InlineData("echo >>docs/HACKING.md", 1, "it changed files")]
    public async Task Nightly_WithThisDemo_PassesOnlyIfItHasEndedWell(string demo, int status, string says, string minutes = "4")
    {
        await WriteScriptAsync("build.sh", $"idle() {{ for _ in $(seq 3000); do sleep 0.1; done; }}\n{demo}");
        await WriteScriptAsync("tools/git", "cat docs/HACKING.md");

        var result = await RunAsync($"""
            mkdir -p docs
            echo '## Test suites' >docs/HACKING.md
            printf '%s\n' 'Try `sudo ./build.sh example`.' '| `sudo ./build.sh demo [X]` | `./build.sh other` |' >>docs/HACKING.md
            GALE_NIGHTLY_MINUTES={minutes} tests/scripts/nightly.py
            """);

        result.ExitCode.Should().Be(status, "{0}", result);
        result.Output.Should().Contain(says);
    }

    [Theory]
    [InlineData("sh build.sh")]
    [InlineData("mkdir other; ln -s ../build.sh other/link; other/link")]
    [InlineData($"cd ..; CDPATH=. {nameof(RunnerTests)}/build.sh")]
    public async Task Help_HoweverTheScriptIsCalled_IsPrinted(string call) =>
        (await RunAsync($"{call} help")).Output.Should().StartWith("usage:");

    [Theory]
    [InlineData("2.4", 0)]
    [InlineData("2.34", 0)]
    [InlineData("2.35", 1)]
    public async Task Build_WithASymbolOfThisGlibc_PassesOnlyIfRhel9HasIt(string version, int status)
    {
        await WriteScriptAsync("tools/readelf", $"echo '  7: 0000000000000000  0 FUNC  GLOBAL DEFAULT  UND hypot@GLIBC_{version} (3)'");

        var result = await RunAsync("for part in common compile; do source eng/build/$part.sh; done; check_portable gale-lb");

        result.ExitCode.Should().Be(status, "{0}", result);
    }

    [RootFact]
    public async Task HandBack_AfterSudo_LeavesOutTheFilesOfTestHosts()
    {
        var result = await RunAsync(
            "mkdir -p .build/hosts/root; chown 4321 .; SUDO_UID=4321 ./build.sh help >help; stat -c %u help .build/hosts/root");

        result.Output.Should().Be("4321\n0\n");
    }

    /// <summary>Runs build.sh with empty test projects. It prints those that it would run.</summary>
    private async Task<CommandResult> RunWithProjectsAsync(string arguments)
    {
        await WriteScriptAsync("tests/scripts/conditions.py", "echo \"$@\"");
        return await RunAsync($$"""
            mkdir -p docs tests/GaleLb.{Architecture,Cli,LoadBalancer,Node,State}.Tests
            printf '%s\n' '## Test suites' '| `sudo ./build.sh demo` | |' >docs/HACKING.md
            printf '%s() { :; }\n' build_bpf build_tests may_forward >>eng/build/package.sh
            echo 'run_tests() { echo "$@"; passed=1; }' >>eng/build/package.sh
            ./build.sh {{arguments}}
            """);
    }
}
