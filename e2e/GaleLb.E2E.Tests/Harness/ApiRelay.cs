using System.Collections.Immutable;
using System.Diagnostics;

namespace GaleLb.E2E.Tests.Harness;

/// <summary>Runs e2e/demo/api_relay.py, which makes the replicas' REST API available outside their namespaces, as in the demo.</summary>
public sealed class ApiRelay : IDisposable
{
    private readonly Process _process;

    private ApiRelay(Process process, Uri url)
    {
        _process = process;
        Url = url;
    }

    public Uri Url { get; }

    /// <param name="replicas">The replicas in the order in which they are tried.</param>
    public static async Task<ApiRelay> StartAsync(params ImmutableArray<int> replicas)
    {
        var process = Process.Start(new ProcessStartInfo(
            Repository.Script("demo/api_relay.py"), ["127.0.0.1:0", .. replicas.Select(replica => Topology.Replica(replica).Name)])
        {
            UseShellExecute = false,
            RedirectStandardOutput = true,
        })!;
        var url = await process.StandardOutput.ReadLineAsync().WaitAsync(Eventually.Patience);
        return new(process, new Uri(url ?? throw new InvalidOperationException("api_relay.py ended at once.")));
    }

    public void Dispose()
    {
        _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
    }
}
