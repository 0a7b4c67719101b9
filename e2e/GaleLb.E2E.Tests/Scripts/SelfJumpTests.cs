using System.Runtime.InteropServices;

namespace GaleLb.E2E.Tests.Scripts;

/// <summary>Tests the check of release builds for the epilogs that the runtime of .NET does not recognize.</summary>
public sealed class SelfJumpTests
{
    [X64Theory]
    [InlineData("push %rbp; pop %rbp; jmp Search", 1, "Search\nprogram: 1 methods jump to their own start")]
    [InlineData("push %r15; .fill 200,1,0x90; pop %r15; jmp Search", 1, "Search\n")]
    [InlineData("push %rax; add $8,%rsp; jmp Search", 1, "Search\n")]
    [InlineData("push %rbp; lea 8(%rbp),%rsp; jmp Search", 1, "Search\n")]
    [InlineData("push %rbp; pop %rbp; jmp Other", 0, "")]
    [InlineData("push %rbp; 1: pop %rbp; jmp 1b", 0, "")]
    [InlineData("mov 0x58(%rdi),%rdi; jmp Search", 0, "")]
    [InlineData("add $8,%rdi; jmp Search", 0, "")]
    [InlineData("ret", 1, "program: no managed method was found", "__other")]
    public async Task Check_MethodWithTheseInstructions_FailsOnlyForSuchAnEpilog(
        string instructions, int status, string says, string section = "__managedcode")
    {
        var directory = Repository.Scratch(nameof(SelfJumpTests));
        string code = Path.Combine(directory, "code.o"), symbols = Path.Combine(directory, "symbols");
        var program = Path.Combine(directory, "program");
        var source = $".section {section},\"ax\"\n.globl Other\nOther: ret\nSearch: {instructions}\n";
        var compiler = (await Command.SucceedAsync(Path.Combine(Repository.Root, "bpf", "clang.sh"))).Trim();
        (await Command.RunWithInputAsync(
            Eventually.Patience, source, compiler, "--target=x86_64-linux-gnu", "-c", "-x", "assembler", "-o", code, "-"))
            .ExitCode.Should().Be(0);
        await Command.SucceedAsync("x86_64-linux-gnu-ld", "--entry=Other", "-o", symbols, code);
        await Command.SucceedAsync("x86_64-linux-gnu-objcopy", "--strip-all", symbols, program);

        var result = await Command.RunAsync(Path.Combine(Repository.Root, "eng", "build", "self-jumps.sh"), program, symbols);

        result.ExitCode.Should().Be(status, "{0}", result);
        result.Output.Should().MatchRegex(status == 0 ? "^$" : $"^{says}");
    }

    private sealed class X64TheoryAttribute : TheoryAttribute
    {
        public X64TheoryAttribute() => Skip = RuntimeInformation.OSArchitecture == Architecture.X64 ? null : "needs the binutils of x86-64";
    }
}
