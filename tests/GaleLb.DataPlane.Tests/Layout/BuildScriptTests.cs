using GaleLb.DataPlane.Tests.Support;

namespace GaleLb.DataPlane.Tests.Layout;

/// <summary>Runs the scripts that build the packet programs on a small program of known size.</summary>
[Trait("Category", "Extended")]
public sealed class BuildScriptTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("gale-bpf-").FullName;

    public BuildScriptTests()
    {
        foreach (string script in (string[])["build.sh", "clang.sh", "limits.awk"])
            File.Copy(Path.Combine(Clang.BpfDirectory, script), Path.Combine(_directory, script));
    }

    private string Compiled => Path.Combine(_directory, "out/chain.bpf.o");

    [Theory]
    [InlineData(new[] { 256, 256 }, "512 of 512 bytes of stack, 2 of 8 call frames")]
    [InlineData(new[] { 8, 8, 8, 8, 8, 8, 8, 8 }, "256 of 512 bytes of stack, 8 of 8 call frames")]
    public void Build_ChainAtALimit_IsAccepted(int[] frames, string usage)
    {
        WriteChain(frames);

        Build().Should().Be((0, $"chain.bpf.o: {usage}\n"));
        File.Exists(Compiled).Should().BeTrue();
    }

    [Theory]
    [InlineData(new[] { 264, 240 }, "needs 544 bytes of stack, and Linux 5.10 and 6.1 allow 512: f0 288 > f1 256")]
    [InlineData(new[] { 8, 8, 8, 8, 8, 8, 8, 8, 8 }, "has 9 frames, and Linux allows 8: f0 > f1 > f2 > f3 > f4 > f5 > f6 > f7 > f8")]
    public void Build_ChainAboveALimit_FailsAndLeavesNoObject(int[] frames, string message)
    {
        WriteChain(frames);

        (int code, string output) = Build();

        code.Should().Be(1);
        output.Should().Contain($"chain.bpf.o: a call chain {message}\n");
        File.Exists(Compiled).Should().BeFalse();
    }

    [Theory]
    [InlineData("__atomic_fetch_add(p, 1, __ATOMIC_RELAXED); return 0;", 0, "32 of 512 bytes")]
    [InlineData("return __sync_fetch_and_add(p, 1);", 1, "f has an atomic instruction that Linux 5.10 lacks")]
    public void Build_AtomicInstruction_IsAcceptedOnlyWithoutFetch(string body, int expected, string message)
    {
        File.WriteAllText(Path.Combine(_directory, "chain.bpf.c"), $"long f(long *p) {{ {body} }}\n");

        (int code, string output) = Build();

        code.Should().Be(expected);
        output.Should().StartWith($"chain.bpf.o: {message}");
    }

    [Fact]
    public void Build_Fence_IsAnInstructionOnlyForArm64()
    {
        byte[] atomicFetchAdd = [0, 0, 1, 0, 0, 0];
        File.WriteAllText(
            Path.Combine(_directory, "chain.bpf.c"),
            $"#include \"{Clang.BpfDirectory}/maps/atomic.h\"\nvoid f(void) {{ memory_fence(); }}\n");

        foreach ((string architecture, int fences) in new[] { ("x64", 0), ("arm64", 1) })
        {
            Build(architecture: architecture).Code.Should().Be(0);
            // The code follows the 64 bytes of the ELF header, and ends with the instruction "exit".
            File.ReadAllBytes(Path.Combine(_directory, "out/chain.bpf.o"))[64..].Chunk(8).TakeWhile(code => code[0] != 0x95)
                .Count(code => code[0] == 0xc3 && code.AsSpan(2).SequenceEqual(atomicFetchAdd)).Should().Be(fences);
        }
    }

    [Fact]
    public void Build_UnchangedSource_IsCompiledAgainOnlyByAnotherCompiler()
    {
        WriteChain([8]);
        Build().Output.Should().NotBeEmpty();

        Build().Should().Be((0, ""));
        Build(CompilerOfVersion(18)).Output.Should().StartWith("chain.bpf.o: 32 of 512");
    }

    [Fact]
    public void Build_CompilerThatIsTooOld_IsNamed()
    {
        WriteChain([8]);
        string old = CompilerOfVersion(17);

        Build(old).Should().Be((1, $"bpf/clang.sh: CLANG={old}: expected the name or the path of clang 18 or newer\n"));
    }

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    private (int Code, string Output) Build(string compiler = "", string architecture = "x64") =>
        Shell.TryRun("env", $"CLANG={compiler}", "sh", Path.Combine(_directory, "build.sh"), Path.Combine(_directory, "out"), architecture);

    /// <summary>Wraps the installed compiler in a script that reports another version.</summary>
    private string CompilerOfVersion(int major)
    {
        string path = Path.Combine(_directory, "wrapper");
        string script = $"""
            #!/bin/sh
            [ "$1" != --version ] || exec echo "clang version {major}.0.0"
            exec "$(CLANG= sh {_directory}/clang.sh)" "$@"
            """;
        Shell.RunWithInput(script, "sh", "-c", "cat >\"$0\" && chmod +x \"$0\"", path);
        return path;
    }

    /// <summary>Writes functions that call each other, with so many bytes of stack each. Static and global ones alternate.</summary>
    private void WriteChain(int[] frames)
    {
        List<string> lines = [];
        for (int n = frames.Length - 1; n >= 0; n--)
        {
            string linkage = n % 2 == 1 ? "static" : "";
            string section = n == 0 ? "__attribute__((section(\"xdp\")))" : "";
            string rest = n + 1 < frames.Length ? $"f{n + 1}()" : "0";
            lines.Add($$"""
                {{linkage}} {{section}} __attribute__((noinline)) long f{{n}}(void)
                {
                    long own[{{frames[n] / 8}}];
                    asm volatile("" : : "r"(own) : "memory");
                    return {{rest}} + own[0];
                }
                """);
        }

        File.WriteAllLines(Path.Combine(_directory, "chain.bpf.c"), lines);
    }
}
