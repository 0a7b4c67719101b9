using System.Globalization;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;

namespace GaleLb.Bpf.Tests.Bare;

/// <summary>
/// The checks that e2e/kernels/guest.sh runs in each kernel that it boots: that all programs load, how much the verifier has to process,
/// and the tests of this assembly.
/// </summary>
internal static class KernelChecks
{
    /// <summary>
    /// The test classes whose results can depend on the kernel. The other classes send many more packets through the same programs, which
    /// would take half an hour in an emulated machine.
    /// </summary>
    private static readonly Type[] Classes =
    [
        typeof(PacketCaseTestsInXdp), typeof(PacketCaseTestsInTc), typeof(PacketCaseTestsHeaderless), typeof(ExplainTests),
        typeof(TraceTestsInXdp), typeof(TraceTestsInTc), typeof(UnwrapTests), typeof(FragmentTestsInXdp), typeof(FragmentTestsInTc),
        typeof(ChecksumCompleteTestsInXdp), typeof(ChecksumCompleteTestsInTc), typeof(LoopTestsInXdp), typeof(LoopTestsInTc),
        typeof(RecordTestsInXdp), typeof(DirectRecordTests),
    ];

    /// <summary>Each object once.</summary>
    private static readonly Variant[] Objects =
    [
        new("galelb", "", new GaleOptions()),
        new("galelb_trace", "", new GaleOptions()),
        new("galelb_tc", ", flows copied", new GaleOptions { CopyFlows = 1 }),
        new("galelb_tc_trace", ", headerless private interface", new GaleOptions { PrivateHeaderless = 1 }),
        new("flow_migration", "", null),
        new("flow_copies", "", null),
        new("redirect_errors", "", null),
        new("galenode", "", null),
    ];

    /// <summary>Further options, with which the verifier follows other paths.</summary>
    private static readonly Variant[] OtherOptions =
    [
        new("galelb_trace", ", explain", new GaleOptions { Explain = 1 }),
        new("galelb_tc", "", new GaleOptions()),
        new("galelb", ", several public interfaces", new GaleOptions { SeveralPublic = 1 }),
        new("galelb_tc", ", several public interfaces", new GaleOptions { SeveralPublic = 1 }),
        new("galelb_tc", ", headerless private interface", new GaleOptions { PrivateHeaderless = 1 }),
        new("galelb_tc_trace", "", new GaleOptions()),
        new("galelb_tc_trace", ", explain", new GaleOptions { Explain = 1 }),
    ];

    /// <summary>Prints a line for each result. Returns 1 if a check failed.</summary>
    public static int Run() => Print(report =>
    {
        foreach (Variant variant in Objects.Concat(OtherOptions))
            report(Load("load", variant, EmbeddedObject.Open));
        BareRunner runner = new(report);
        foreach (Type type in Classes)
            runner.Run(type);
    });

    /// <summary>Like <see cref="Run"/>, but only loads, and takes the objects that bpf/build.sh has written to directories.</summary>
    public static int LoadFrom(string[] directories) => Print(report =>
    {
        foreach (string directory in directories)
        {
            BpfObject Open(string name) => BpfObject.Open(File.ReadAllBytes(Path.Combine(directory, $"{name}.bpf.o")), name);
            foreach (Variant variant in Objects)
                report(Load($"{new DirectoryInfo(directory).Name}: load", variant, Open));
        }
    });

    private static int Print(Action<Action<CheckResult>> checks)
    {
        bool failed = false;
        checks(result =>
        {
            failed |= result.Failed > 0;
            Console.WriteLine(result);
        });
        return failed ? 1 : 0;
    }

    private static CheckResult Load(string label, Variant variant, Func<string, BpfObject> open)
    {
        string name = $"{label} {variant.Name}{variant.Detail}";
        try
        {
            using BpfObject loading = open(variant.Name);
            if (variant.Options is { } set)
            {
                set.CoarseClock = BpfObject.HasHelper(BpfFunction.KtimeGetCoarseNs) ? 1u : 0u;
                loading.SetSection(GaleObject.Options, set);
            }

            IEnumerable<string> walked = LoadCounting(loading).Select(w => $"{w.Key} {w.Value:N0} instructions");
            return new CheckResult($"{name}: {string.Join(", ", walked)}", loading.Programs.Count, 0, 0);
        }
        catch (BpfException e)
        {
            return CheckResult.Fail(name, e);
        }
    }

    /// <summary>
    /// Loads an object and returns for each program how many instructions the verifier processed. The kernel's limit is one
    /// million.
    /// </summary>
    /// <exception cref="BpfException">The message contains libbpf's log.</exception>
    public static Dictionary<string, int> LoadCounting(BpfObject obj)
    {
        const uint Statistics = 4;
        for (nint p = LibBpf.bpf_object__next_program(obj.Handle, 0); p != 0; p = LibBpf.bpf_object__next_program(obj.Handle, p))
            BpfException.ThrowIfNegative(LibBpf.bpf_program__set_log_level(p, Statistics), "ask for the verifier's statistics");
        using LibBpfLog.Scope log = LibBpfLog.Begin(debug: true);
        int result = LibBpf.bpf_object__load(obj.Handle);
        int lastProgram = log.Text.LastIndexOf("-- BEGIN PROG LOAD LOG --", StringComparison.Ordinal);
        if (result < 0)
            throw BpfException.Create("load BPF object", -result, log.Text[Math.Max(0, lastProgram)..]);
        Dictionary<string, int> counts = [];
        string program = "";
        foreach (string line in log.Text.Split('\n'))
        {
            if (line.EndsWith("-- BEGIN PROG LOAD LOG --", StringComparison.Ordinal))
                program = line.Split('\'')[1];
            else if (line.StartsWith("processed ", StringComparison.Ordinal))
                counts[program] = int.Parse(line.Split(' ')[1], CultureInfo.InvariantCulture);
        }

        return counts;
    }

    private sealed record Variant(string Name, string Detail, GaleOptions? Options);
}
