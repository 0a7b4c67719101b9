using System.Diagnostics;
using System.Net;

namespace GaleLb.Bench.Raft;

/// <summary>
/// The environment of the benchmark: the namespaces of e2e/topology.sh (three for replicas, one node's for the clients), and one disk.
/// </summary>
internal sealed record Site(string Root, string Prefix, string Data)
{
    public const int Replicas = 3;

    /// <summary>Whether etcd is installed.</summary>
    public bool HasEtcd { get; init; } = true;

    /// <summary>The directory with another build of gale-lb, which takes the place of etcd; null if there is none.</summary>
    public string? Against { get; init; }

    /// <summary>Whether gale-lb has a cluster key, and other products have TLS.</summary>
    public bool HasKey { get; init; } = string.IsNullOrEmpty(Environment.GetEnvironmentVariable("GALE_BENCH_NO_KEY"));

    public string Scheme => HasKey ? "https" : "http";

    public static IPAddress Address(int replica) => IPAddress.Parse($"10.98.2.{replica}");

    /// <summary>Starts a program in a replica's namespace. Its output goes to a file beside its data.</summary>
    public Process Start(int replica, string log, IEnumerable<string> command, params (string Name, string Value)[] environment)
    {
        ProcessStartInfo start = new(
            "/bin/sh",
            ["-c", "exec nsenter --net=\"$0\" \"$@\" >>\"$LOG\" 2>&1 </dev/null", $"/run/netns/{Prefix}lb-{replica}", .. command]);
        start.Environment["LOG"] = log;
        foreach ((string name, string value) in environment)
            start.Environment[name] = value;
        return Process.Start(start)!;
    }

    /// <summary>Runs a command and returns its output.</summary>
    /// <exception cref="InvalidOperationException">The command failed.</exception>
    public static string Run(string file, params IEnumerable<string> arguments)
    {
        using Process process = Process.Start(
            new ProcessStartInfo(file, arguments) { UseShellExecute = false, RedirectStandardOutput = true })!;
        string output = process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        return process.ExitCode == 0
            ? output
            : throw new InvalidOperationException($"{file} {string.Join(' ', arguments)}: exit code {process.ExitCode}");
    }
}
