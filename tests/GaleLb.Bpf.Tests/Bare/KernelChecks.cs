using System.Globalization;
using GaleLb.DataPlane;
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
        typeof(ChecksumCompleteTestsInXdp), typeof(ChecksumCompleteTestsInTc),
    ];

    /// <summary>Prints a line for each result. Returns 1 if a check failed.</summary>
    public static int Run()
    {
        bool failed = false;
        BareRunner runner = new(Report);
        Load("galelb", () => GaleObject.Open(PublicHook.Xdp), new GaleOptions());
        Load("galelb_trace, explain", () => GaleObject.OpenTraced(PublicHook.Xdp), new GaleOptions { Explain = 1 });
        Load("galelb_trace", () => GaleObject.OpenTraced(PublicHook.Xdp), new GaleOptions());
        Load("galelb_tc", () => GaleObject.Open(PublicHook.Tc), new GaleOptions());
        Load("galelb_tc_trace, explain", () => GaleObject.OpenTraced(PublicHook.Tc), new GaleOptions { Explain = 1 });
        Load("galelb_tc_trace", () => GaleObject.OpenTraced(PublicHook.Tc), new GaleOptions());
        Load("galelb_tc, headerless private interface", () => GaleObject.Open(PublicHook.Tc), new GaleOptions { PrivateHeaderless = 1 });
        Load(
            "galelb_tc_trace, headerless private interface", () => GaleObject.OpenTraced(PublicHook.Tc),
            new GaleOptions { PrivateHeaderless = 1 });
        Load("flow_migration", GaleObject.OpenMove, null);
        Load("galelb_tc, flows copied", () => GaleObject.Open(PublicHook.Tc), new GaleOptions { CopyFlows = 1 });
        Load("flow_copies", GaleObject.OpenCopies, null);
        Load("redirect_errors", GaleObject.OpenErrors, null);
        Load("galenode", GaleNodeObject.Open, null);
        foreach (Type type in Classes)
            runner.Run(type);
        return failed ? 1 : 0;

        void Report(CheckResult result)
        {
            failed |= result.Failed > 0;
            Console.WriteLine(result);
        }

        void Load(string name, Func<BpfObject> open, GaleOptions? options)
        {
            try
            {
                using BpfObject loading = open();
                if (options is { } set)
                {
                    set.CoarseClock = BpfObject.HasHelper(BpfFunction.KtimeGetCoarseNs) ? 1u : 0u;
                    loading.SetSection(".rodata.options", set);
                }

                Dictionary<string, int> walked = LoadCounting(loading);
                Report(
                    new CheckResult(
                        $"load {name}: {string.Join(", ", walked.Select(w => $"{w.Key} {w.Value:N0} instructions"))}",
                        loading.Programs.Count, 0, 0));
            }
            catch (BpfException e)
            {
                Report(CheckResult.Fail($"load {name}", e));
            }
        }
    }

    /// <summary>
    /// Loads an object and returns for each program how many instructions the verifier processed. The kernel's limit is one
    /// million.
    /// </summary>
    /// <exception cref="BpfException">The message contains libbpf's log.</exception>
    private static Dictionary<string, int> LoadCounting(BpfObject obj)
    {
        const uint Statistics = 4;
        for (nint p = LibBpf.bpf_object__next_program(obj.Handle, 0); p != 0; p = LibBpf.bpf_object__next_program(obj.Handle, p))
            BpfException.ThrowIfNegative(LibBpf.bpf_program__set_log_level(p, Statistics), "ask for the verifier's statistics");
        using LibBpfLog.Scope log = LibBpfLog.Begin(debug: true);
        int result = LibBpf.bpf_object__load(obj.Handle);
        if (result < 0)
            throw BpfException.Create("load BPF object", -result, log.Text);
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
}
