using System.Runtime.InteropServices;
using GaleLb.Bpf.Tests.Bare;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;

namespace GaleLb.Bpf.Tests;

/// <summary>Keeps the programs quick to load. See "Time to load" in bpf/README.md.</summary>
public sealed partial class VerifierTests
{
    /// <summary>One pass of the verifier processes an instruction 1.2 times on average.</summary>
    [JoiningVerifierTheory]
    [InlineData("galelb", GaleObject.XdpPublic)]
    [InlineData("galelb_tc", GaleObject.TcPublic)]
    public void Load_ProgramsOfBothSides_AreVerifiedInOnePass(string name, string publicSide)
    {
        using BpfObject obj = EmbeddedObject.Open(name);

        Dictionary<string, int> processed = KernelChecks.LoadCounting(obj);

        foreach (string program in (string[])[publicSide, GaleObject.TcPrivate])
        {
            int length = (int)bpf_program__insn_cnt(LibBpf.bpf_object__find_program_by_name(obj.Handle, program));
            processed[program].Should().BeLessThan(length * 7 / 4, "{0} has {1} instructions", program, length);
        }
    }

    [LibraryImport("libbpf.so.1")]
    private static partial nuint bpf_program__insn_cnt(nint program);

    [AttributeUsage(AttributeTargets.Method)]
    private sealed class JoiningVerifierTheoryAttribute : TheoryAttribute
    {
        public JoiningVerifierTheoryAttribute() =>
            Skip = Environment.OSVersion.Version < new Version(7, 3) ? "needs the verifier of Linux 7.3" : new RootFactAttribute().Skip;
    }
}
