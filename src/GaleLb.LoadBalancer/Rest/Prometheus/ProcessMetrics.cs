using System.Diagnostics;
using System.Globalization;
using System.Reflection;
using System.Text;

namespace GaleLb.LoadBalancer.Rest.Prometheus;

/// <summary>
/// Metrics of the process, with the names that Prometheus client libraries (process_*) and OpenTelemetry (dotnet_gc_*) use.
/// </summary>
internal static class ProcessMetrics
{
    private static readonly string[] Generations = ["gen0", "gen1", "gen2", "loh", "poh"];

    private static readonly double StartTime = ReadStartTime();

    public static void Write(StringBuilder text)
    {
        string[] version =
            typeof(ProcessMetrics).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()!.InformationalVersion.Split('+', 2);
        Metrics.Header(text, "galelb_build_info", "gauge", "Always 1; version and commit of this gale-lb.");
        Metrics.Sample(
            text, "galelb_build_info",
            $"version=\"{Metrics.Escape(version[0])}\",revision=\"{Metrics.Escape(version.ElementAtOrDefault(1) ?? "")}\"", 1);

        Metrics.Counter(
            text, "process_cpu_seconds_total", "CPU time used by gale-lb, in user and kernel mode.",
            Environment.CpuUsage.TotalTime.TotalSeconds);
        Metrics.Gauge(text, "process_start_time_seconds", "When gale-lb was started; Unix time.", StartTime);
        ReadFromProc(text);
        GarbageCollection(text);
    }

    private static void ReadFromProc(StringBuilder text)
    {
        string[] pages = File.ReadAllText("/proc/self/statm").Split(' ');
        int descriptors = Directory.EnumerateFileSystemEntries("/proc/self/fd").Count();
        string limit = File.ReadLines("/proc/self/limits").Single(line => line.StartsWith("Max open files", StringComparison.Ordinal));
        Metrics.Gauge(text, "process_virtual_memory_bytes", "Address space of the process.", Bytes(pages[0]));
        Metrics.Gauge(text, "process_resident_memory_bytes", "Physical memory that the process uses.", Bytes(pages[1]));
        Metrics.Gauge(text, "process_open_fds", "Open file descriptors.", descriptors);
        Metrics.Gauge(
            text, "process_max_fds", "File descriptors that may be open at once.",
            int.Parse(limit.Split(' ', StringSplitOptions.RemoveEmptyEntries)[3], CultureInfo.InvariantCulture));
    }

    private static void GarbageCollection(StringBuilder text)
    {
        const string Collections = "dotnet_gc_collections_total", HeapSize = "dotnet_gc_last_collection_heap_size_bytes";
        Metrics.Header(text, Collections, "counter", "Garbage collections by the oldest generation that they collected.");
        for (int generation = 0; generation <= GC.MaxGeneration; generation++)
        {
            // The runtime counts a collection of one generation also for all younger ones.
            int older = generation == GC.MaxGeneration ? 0 : GC.CollectionCount(generation + 1);
            Metrics.Sample(text, Collections, Generation(generation), GC.CollectionCount(generation) - older);
        }
        Metrics.Counter(
            text, "dotnet_gc_pause_time_seconds_total", "Time for which garbage collections paused the process.",
            GC.GetTotalPauseDuration().TotalSeconds);
        Metrics.Counter(
            text, "dotnet_gc_heap_total_allocated_bytes_total", "Bytes allocated on the managed heap.", GC.GetTotalAllocatedBytes());

        GCMemoryInfo last = GC.GetGCMemoryInfo(GCKind.Any);
        Metrics.Gauge(
            text, "dotnet_gc_last_collection_memory_committed_size_bytes", "Memory committed to the managed heap at the last collection.",
            last.TotalCommittedBytes);
        Metrics.Header(text, HeapSize, "gauge", "Size of the managed heap after the last collection, fragmentation included.");
        for (int generation = 0; generation < Generations.Length; generation++)
            Metrics.Sample(text, HeapSize, Generation(generation), last.GenerationInfo[generation].SizeAfterBytes);
    }

    private static string Generation(int generation) => $"gc_heap_generation=\"{Generations[generation]}\"";

    private static long Bytes(string pages) => long.Parse(pages, CultureInfo.InvariantCulture) * Environment.SystemPageSize;

    private static double ReadStartTime()
    {
        using Process process = Process.GetCurrentProcess();
        return new DateTimeOffset(process.StartTime).ToUnixTimeMilliseconds() / 1000.0;
    }
}
